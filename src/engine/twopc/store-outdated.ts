/**
 * A disk that leaves as Outdated is no voter any more, and the Primary may go on alone at once. So under quorum it stores that before the
 * commit: after a power cut it would be UpToDate, and have a majority with a node that has left earlier.
 */
import { ConnectionState, DiskState } from '../../control/contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { neighbours } from '../facts/far-primaries';
import { changedField, type ChangeWord } from '../model/change-words';
import { markDirty, superblockOf, syncMetadata } from '../model/meta-data';
import { type Device, type Resource } from '../model/objects';
import { arePrimariesIncapable, type ClusterOutcome } from '../model/twopc-state';
import { complement, NO_NODES } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { changeState } from '../state/transaction';
import { whenAll } from '../when-all';

const { WAS_UP_TO_DATE } = DeviceFlag;

const goodDisks = ({ devices, usesQuorum }: Resource): Device[] =>
  devices.filter(({ now }) => usesQuorum && now.disk > DiskState.Outdated);

const hasStoredUpToDate = ({ backing }: Device): boolean =>
  ((backing?.superblockWriter.durable.flags ?? 0) & WAS_UP_TO_DATE) !== 0;

/** `own`: the field of the word that speaks of our disk. */
const leavesAsOutdated = (word: ChangeWord, own: 'disk' | 'peerDisk'): boolean =>
  changedField(word, 'conn') === ConnectionState.Disconnecting &&
  changedField(word, own) === DiskState.Outdated;

/** True: `stored` is called when that is over. */
export function storesOutdated(
  resource: Resource,
  word: ChangeWord,
  own: 'disk' | 'peerDisk',
  stored: () => void,
): boolean {
  if (!leavesAsOutdated(word, own)) return false;
  const due = goodDisks(resource).filter(hasStoredUpToDate);
  if (due.length > 0) whenAll(due, (device, done) => storeFlag(device, 0, done), stored);
  return due.length > 0;
}

/**
 * A far Primary takes the initiator of an empty change for Outdated. True: our disk has yet to store that. The change is tried again, so
 * that a disk which hangs keeps no other node's change waiting.
 */
export function outdatesFirst(resource: Resource, outcome: ClusterOutcome): boolean {
  const isFar = (outcome.primaryNodes & complement(neighbours(resource))) !== NO_NODES;
  if (!resource.usesQuorum || !isFar || arePrimariesIncapable(outcome)) return false;
  changeState(resource, { tag: 'lost-peer', verbose: true }, () =>
    noteFarPrimaries(resource, outcome.primaryNodes, false),
  );
  return resource.devices.some(
    (device) => device.now.disk === DiskState.Outdated && hasStoredUpToDate(device),
  );
}

/** We have agreed to that word, and its verdict is lost. The initiator may have committed it. */
export function assumeOutdated(resource: Resource, word: ChangeWord): void {
  if (!leavesAsOutdated(word, 'peerDisk')) return;
  changeState(resource, { tag: 'lost-peer', hard: true }, () => {
    for (const { next } of goodDisks(resource)) next.disk = DiskState.Outdated;
  });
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
