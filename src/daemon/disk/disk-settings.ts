/** How the daemon reaches its disks: the variable UDRBD_DISK_IO. */
import { ControlError } from '../../program/control-error';

/** `threads`: direct I/O without io_uring. `cached`: through the page cache, as on a file system without direct I/O. */
export type DiskIo = 'auto' | 'threads' | 'cached';
const CHOICES: readonly DiskIo[] = ['auto', 'threads', 'cached'];

/** Throws for a value that is none of the choices. */
export function readDiskIo(environment: NodeJS.ProcessEnv): DiskIo {
  const text = environment.UDRBD_DISK_IO || 'auto';
  const choice = CHOICES.find((one) => one === text);
  if (choice === undefined)
    throw new ControlError('not-permitted', `UDRBD_DISK_IO is '${text}': use auto, threads or cached`);
  return choice;
}
