/** What the supervisor does for its worker: all that starts a program, looks at other processes, or may wait for the worker's own devices. */
import fs from 'node:fs';
import { runDirectoryPath } from '../../host-files/run-directory';
import { flushPageCache, writeBack } from '../block-device/device-use';
import { freeze, thaw } from '../block-device/file-system-freeze';
import { type Holder } from '../block-device/holders';
import {
  adoptFileSize,
  attachLoop,
  detachLoop,
  isLoopClaimed,
  setLoopBlockSize,
} from '../block-device/loop-device';
import { isReadOnly, type KernelDevice, setReadOnly } from '../block-device/kernel-device';
import { isUblkClaimed, removeUblk, tuneUblk } from '../block-device/ublk-device';
import { isShuttingDown, ShutdownUnmounts } from '../block-device/shutdown-unmounts';
import { whereConfigured } from '../handlers/container-handlers';
import { HandlerPrograms, ownHelper } from '../handlers/handler-programs';
import { ResidentTools } from '../process/resident-tools';
import { notify } from '../process/service-manager';
import { whyItDoesNotStart } from '../restart/trial-start';
import { openerSearch } from './opener-search';
import { FIRST_WORKER } from '../../host-files/worker-files';

/** `environment`: the worker's. */
export function createServices({ NOTIFY_SOCKET, ...environment }: NodeJS.ProcessEnv, worker: number) {
  const directory = runDirectoryPath(environment);
  const own = ownHelper(directory, environment);
  const handlers = new HandlerPrograms(environment.UDRBD_USERMODE_HELPER === undefined ? own : undefined);
  const hasResident = worker === FIRST_WORKER && own !== undefined && environment.UDRBD_RESIDENT !== 'no';
  const resident = hasResident ? new ResidentTools(own.launcher, directory, environment) : undefined;
  const unmounts = new ShutdownUnmounts();
  return {
    /** When it is answered, all that was sent before has been done. */
    nothing: (): void => undefined,
    runHandler: whereConfigured(directory, own, handlers),
    onCommandEnded: (): void => resident?.onCommandEnded(),
    notify: (text: string): void => notify(NOTIFY_SOCKET ?? '', text),
    whyItDoesNotStart: (command: readonly string[]) => whyItDoesNotStart(command, directory, environment),
    ...{
      attachLoop,
      detachLoop,
      setLoopBlockSize,
      adoptFileSize,
      isReadOnly,
      setReadOnly,
      tuneUblk,
      removeUblk,
    },
    isClaimed: (device: KernelDevice, blockSize: number): Promise<boolean> =>
      typeof device === 'number' ? isLoopClaimed(device, blockSize) : isUblkClaimed(device),
    /** Makes the kernel ask for the size of a FUSE file. */
    lookAtFile: async (file: string): Promise<void> => void (await fs.promises.stat(file)),
    ...{ flushPageCache, writeBack, thaw },
    freeze: (device: KernelDevice, mounts: readonly Holder[]) =>
      freeze(device, mounts, openerSearch.deviceOfMount),
    isShuttingDown,
    unmountAtShutdown: (devices: readonly KernelDevice[]) => unmounts.attempt(devices),
    ...openerSearch,
  };
}

type Local = ReturnType<typeof createServices>;
/** As the worker calls them. */
export type Services = {
  readonly [Name in keyof Local]: (
    ...args: Parameters<Local[Name]>
  ) => Promise<Awaited<ReturnType<Local[Name]>>>;
};
