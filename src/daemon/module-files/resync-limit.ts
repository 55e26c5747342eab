/** Where the kernel module's parameter max_parallel_resyncs comes from: the environment, and a file of that name. */
import path from 'node:path';
import { ControlError } from '../../program/control-error';
import { errorMessage } from '../../program/system-error';
import { limitResyncs } from '../../engine/data/resync/parallel-resyncs';
import { type Host } from '../../engine/host';
import { type InputQueue } from '../network/input-queue';
import { serveParameter } from './parameter-file';

const isLimit = (text: string): boolean => /^\d+$/.test(text) && Number(text) < 2 ** 32;

/** `text` is UDRBD_MAX_PARALLEL_RESYNCS. */
export function readResyncLimit(text: string | undefined): number {
  if (!text) return 0;
  if (!isLimit(text))
    throw new ControlError('not-permitted', `UDRBD_MAX_PARALLEL_RESYNCS is not a number of devices: ${text}`);
  return Number(text);
}

/** Returns what takes the file away. The daemon can do without it. */
export async function serveResyncLimit(
  directory: string,
  host: Host,
  queue: InputQueue,
): Promise<(() => Promise<void>) | undefined> {
  const file = path.join(directory, 'max_parallel_resyncs');
  try {
    return await serveParameter(file, {
      read: () => String(host.resyncLimit.most),
      write: (text) => {
        if (isLimit(text)) queue.input(() => limitResyncs(host, Number(text)));
        return isLimit(text);
      },
    });
  } catch (error) {
    host.ports.log.write('warning', `drbdd cannot serve ${file}: ${errorMessage(error)}`);
    return undefined;
  }
}
