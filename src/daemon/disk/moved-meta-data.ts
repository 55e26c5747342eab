/** A resize that another node began moves our meta-data too, and no `drbdsetup check-resize` runs here. */
import { lastKnownDiskFile, rememberDisk } from '../../host-files/last-known-disk';
import { errorText } from '../../program/system-error';
import { type HostSettings } from '../../engine/model/objects';
import { type Log } from '../../engine/ports';

export const rememberMovedMetaData =
  (runDirectory: string, log: Log): NonNullable<HostSettings['onMetaDataMoved']> =>
  (minor, disk) => {
    const file = lastKnownDiskFile(runDirectory, minor);
    try {
      rememberDisk(file, disk.size, disk.path);
    } catch (error) {
      const advice = 'run `drbdadm check-resize` before the disk grows again';
      log.write(
        'warning',
        `drbd${minor}: cannot record the new size of ${disk.path} in ${file} (${errorText(error)}): ${advice}`,
      );
    }
  };
