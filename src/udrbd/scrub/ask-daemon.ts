/** The command's end of the scrub line (control/scrub/scrub-line.ts). An order outlasts a reload or a crash of the daemon. */
import net from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { ControlClient } from '../../control/channel/client';
import { ControlError } from '../../control/channel/control-error';
import { LineReader } from '../../control/channel/line-reader';
import { trustedSocketExists } from '../../control/channel/run-directory';
import { endOf, type Stretch } from '../../control/scrub/findings';
import {
  LONGEST_LINE,
  type OldData,
  SAVED,
  scrubLinePath,
  type ScrubNews,
  type ScrubOrder,
} from '../../control/scrub/scrub-line';
import { SetupError } from '../setup-error';

/** Milliseconds. */
const [RETURN_PATIENCE, LOOK] = [30_000, 200];

/** What its methods throw ends the order. */
export interface Listener {
  onStretch(stretch: Stretch): void;
  onWaiting(reason: string): void;
  save(old: readonly OldData[]): void;
}

/** False if the connection has ended before the order. */
function converse(directory: string, order: ScrubOrder, listener: Listener): Promise<boolean> {
  const socket = net.connect(scrubLinePath(directory));
  return new Promise<boolean>((resolve, reject) => {
    const reader = new LineReader(LONGEST_LINE, (line) => {
      const news = JSON.parse(line) as ScrubNews;
      if (news.type === 'failed') throw new SetupError(news.reason);
      if (news.type === 'done') resolve(true);
      else if (news.type === 'stretch') listener.onStretch(news);
      else if (news.type === 'waiting') listener.onWaiting(news.reason);
      else {
        listener.save(news.old);
        socket.write(`${SAVED}\n`);
      }
    });
    socket.on('data', (chunk: Buffer) => {
      try {
        reader.push(chunk);
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(false));
    socket.write(`${JSON.stringify(order)}\n`);
  }).finally(() => socket.destroy());
}

/** The control socket answers when the resources are back. */
async function isServing(directory: string, resource: string): Promise<boolean> {
  try {
    const { client } = await ControlClient.open(directory);
    const found = await client.dump(resource).finally(() => client.close());
    return found.length > 0 && trustedSocketExists(directory, scrubLinePath(directory));
  } catch (error) {
    if (error instanceof ControlError) return false;
    throw error;
  }
}

export async function carryOut(directory: string, first: ScrubOrder, listener: Listener): Promise<void> {
  if (!trustedSocketExists(directory, scrubLinePath(directory)))
    throw new SetupError(
      "the running daemon is of an earlier release, or its socket was deleted: run 'drbdd --reload'",
    );
  let order = first;
  let deadline: number | undefined;
  const onStretch = (stretch: Stretch): void => {
    const reached = endOf(stretch);
    const ranges = order.ranges
      .filter((range) => endOf(range) > reached)
      .map((range) =>
        range.offset >= reached ? range : { offset: reached, length: endOf(range) - reached },
      );
    [order, deadline] = [{ ...order, ranges, awaited: stretch.compared }, undefined];
    listener.onStretch(stretch);
  };
  const tracking = {
    onStretch,
    onWaiting: listener.onWaiting.bind(listener),
    save: listener.save.bind(listener),
  };
  while (!(await converse(directory, order, tracking))) {
    listener.onWaiting('the daemon');
    deadline ??= performance.now() + RETURN_PATIENCE;
    do {
      if (performance.now() > deadline) throw new SetupError('the daemon has ended, and is not back');
      await pause(LOOK);
    } while (!(await isServing(directory, order.resource)));
  }
}
