/**
 * A disk that leaves as Outdated stops being a voter, and the Primary may continue alone at once. So under quorum Outdated is stored before
 * the commit: otherwise the disk would be UpToDate after a power cut, and form a majority with a node that left earlier.
 */
import { ConnectionState, DiskState } from '../../contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { isDetached, isStale } from '../facts/data-trust';
import { distantNodes } from '../facts/far-primaries';
import { changedField, type ChangeWord } from '../model/change-words';
import { markDirty, superblockOf, syncMetadata } from '../model/meta-data';
import { type Device, type Resource } from '../model/objects';
import { arePrimariesIncapable, type ClusterOutcome } from '../model/twopc-state';
import { NO_NODES } from '../node-mask';
import { noteFarPrimaries } from '../state/note-far-primaries';
import { changeState } from '../state/transaction';
import { whenAll } from '../when-all';

const { WAS_UP_TO_DATE } = DeviceFlag;

const goodDisks = ({ devices, usesQuorum }: Resource): Device[] =>
  devices.filter(({ now }) => usesQuorum && now.disk > DiskState.Outdated);

const hasStoredUpToDate = ({ backing }: Device): boolean =>
  backing?.superblockWriter.mayHaveFlag(WAS_UP_TO_DATE) === true;

/** The disk is Outdated or Inconsistent, but would be UpToDate after a power cut. */
export const hasUnstoredOutdated = (device: Device): boolean =>
  device.resource.usesQuorum && isStale(device.now.disk) && hasStoredUpToDate(device);

/** `own`: the field of the state word that refers to our disk. */
const leavesAsOutdated = (word: ChangeWord, own: 'disk' | 'peerDisk'): boolean =>
  changedField(word, 'conn') === ConnectionState.Disconnecting &&
  changedField(word, own) === DiskState.Outdated;

/** From our vote until the verdict, no other state change may store our disks as UpToDate. */
export const agreesToBeOutdated = ({ usesQuorum, twopc: { remote } }: Resource): boolean =>
  usesQuorum &&
  remote?.affected !== undefined &&
  remote.answered === 'P_TWOPC_YES' &&
  leavesAsOutdated(remote.packet, 'peerDisk');

/** The Primary has not heard yet that our disk is gone, which may return as UpToDate. */
export const hasNoDiskToOutdate = ({ usesQuorum, devices }: Resource, word: ChangeWord): boolean =>
  usesQuorum &&
  leavesAsOutdated(word, 'peerDisk') &&
  devices.some(({ now, options }) => isDetached(now.disk) && !options.intentionalDiskless);

/** True: Outdated has to be stored first, and `stored` is called afterwards. */
export function storesOutdated(
  resource: Resource,
  word: ChangeWord,
  own: 'disk' | 'peerDisk',
  stored: () => void,
): boolean {
  if (!leavesAsOutdated(word, own)) return false;
  // The flag in memory counts too: a write that is queued may store it before the commit.
  const due = goodDisks(resource).filter(
    (device) => hasStoredUpToDate(device) || (superblockOf(device).flags & WAS_UP_TO_DATE) !== 0,
  );
  if (due.length > 0) whenAll(due, (device, done) => storeFlag(device, 0, done), stored);
  return due.length > 0;
}

/**
 * A far Primary regards the initiator of an empty change as Outdated. True: our disk has yet to store that state. The change is then
 * aborted and retried, so that a hanging disk does not block other nodes' changes.
 */
export function outdatesFirst(resource: Resource, outcome: ClusterOutcome): boolean {
  if (!hasFarPrimary(resource, outcome)) return false;
  changeState(resource, { tag: 'lost-peer', verbose: true }, () =>
    noteFarPrimaries(resource, outcome.primaryNodes, false),
  );
  return resource.devices.some(hasUnstoredOutdated);
}

/** A detached disk cannot store Outdated, and may return as UpToDate. It stays a voter if the empty change is aborted. */
export const cannotBeOutdated = (resource: Resource, outcome: ClusterOutcome): boolean =>
  !resource.isPrimary &&
  hasFarPrimary(resource, outcome) &&
  resource.devices.some(
    ({ now, options }) => now.disk < DiskState.Inconsistent && !options.intentionalDiskless,
  );

const hasFarPrimary = (resource: Resource, outcome: ClusterOutcome): boolean =>
  resource.usesQuorum &&
  (outcome.primaryNodes & distantNodes(resource)) !== NO_NODES &&
  !arePrimariesIncapable(outcome);

/** We voted yes to this change and never got the verdict. The initiator may have committed it. */
export function assumeOutdated(resource: Resource, word: ChangeWord): void {
  if (!leavesAsOutdated(word, 'peerDisk')) return;
  changeState(resource, { tag: 'lost-peer', hard: true }, () => {
    for (const { next } of goodDisks(resource)) next.disk = DiskState.Outdated;
  });
}

/** After a two-phase commit that did not outdate the disks, stores them as UpToDate again. */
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
