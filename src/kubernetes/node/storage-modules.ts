/** The chart deletes Piraeus's module loader, which also loads these. The satellite has no /lib/modules, and cannot. */
import { errorMessage } from '../../program/system-error';
import { say } from '../node-facts';
import { run } from './service';

export const LOAD_STORAGE_MODULES = [
  'modprobe',
  '--all',
  // The daemon's own. Without systemd or udev nothing loads them on demand.
  ...['fuse', 'loop'],
  ...['dm_thin_pool', 'dm_snapshot', 'dm_crypt', 'dm_cache', 'dm_writecache', 'bcache'],
];

/** A missing module is no error: file pools and ZFS need none. */
export function loadStorageModules(): void {
  try {
    run(LOAD_STORAGE_MODULES);
  } catch (error) {
    say(
      `Warning: LINSTOR cannot use the features of LVM or LUKS whose modules are missing. ${errorMessage(error)}`,
    );
  }
}
