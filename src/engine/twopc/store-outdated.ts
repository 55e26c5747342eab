/**
 * A disk that leaves as Outdated is no voter any more, and the Primary may go on alone at once. So under quorum it stores that before the
 * commit: after a power cut it would be UpToDate, and have a majority with a node that has left earlier.
 */
import { ConnectionState, DiskState } from '../../control/contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { changedField, type ChangeWord } from '../model/change-words';
import { markDirty, superblockOf, syncMetadata } from '../model/meta-data';
import { type Device, type Resource } from '../model/objects';
import { QUORUM_OFF } from '../options';
import { whenAll } from '../when-all';

const { WAS_UP_TO_DATE } = DeviceFlag;

const goodDisks = ({ devices, options }: Resource): Device[] =>
  devices.filter(({ now }) => options.quorum !== QUORUM_OFF && now.disk > DiskState.Outdated);

/** `own`: the field of the word that speaks of our disk. True: `stored` is called when that is over. */
export function storesOutdated(
  resource: Resource,
  word: ChangeWord,
  own: 'disk' | 'peerDisk',
  stored: () => void,
): boolean {
  if (
    changedField(word, 'conn') !== ConnectionState.Disconnecting ||
    changedField(word, own) !== DiskState.Outdated
  )
    return false;
  const due = goodDisks(resource).filter(
    ({ backing }) => ((backing?.superblockWriter.durable.flags ?? 0) & WAS_UP_TO_DATE) !== 0,
  );
  if (due.length > 0) whenAll(due, (device, done) => storeFlag(device, 0, done), stored);
  return due.length > 0;
}

/** A two-phase commit is over, and may have left the disks as they were. */
export function restoreUpToDate(resource: Resource): void {
  for (const device of goodDisks(resource))
    if ((superblockOf(device).flags & WAS_UP_TO_DATE) === 0) storeFlag(device, WAS_UP_TO_DATE);
}

function storeFlag(device: Device, flag: number, done?: () => void): void {
  const superblock = superblockOf(device);
  superblock.flags = ((superblock.flags & ~WAS_UP_TO_DATE) | flag) >>> 0;
  markDirty(device);
  syncMetadata(device, done);
}
