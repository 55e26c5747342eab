/** Attach a disk (engine.md 9.1): open and check, take over its meta-data, agree with the connected peers. */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import { type ControlReply } from '../../contract/requests';
import { DiskState, diskStateName } from '../../contract/states';
import { trackedSlot } from '../../metadata/bookmark';
import { type PeerSlot09, type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag, UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { handleDiskError } from '../data/disk/disk-errors';
import { type AttachOrder, openBackingFor, trySuspendActivityLog } from '../data/disk/attach-disk';
import { resyncAfterNegotiation } from '../data/resync/new-storage';
import { drainWrites } from '../data/writes/drain-writes';
import { recomputeWriteOrdering } from '../data/writes/receive-epochs';
import { type BackingDevice } from '../disk/backing-device';
import { absentNodes } from '../disk/superblock-writer';
import { holdsOlderData } from '../facts/data-trust';
import { hasUpToDatePeerDisk } from '../facts/derived';
import { determineSize, sizeOfPeers } from '../facts/device-size';
import { holdsAllCompleted } from '../facts/node-data';
import { adoptDisk, beginAttach, endAttach, noteDiskClosed } from '../model/device-disk';
import { reportsUuid, sameUuid, withoutPrimaryBit } from '../model/lineage';
import { outOfSyncBits, setAllSlots, setSlot, slotOf } from '../model/meta-data';
import { hex16, logLine } from '../model/object-log';
import { type Device } from '../model/objects';
import { forgetRefusal, noteDiskRefusal } from '../model/refusals';
import { committedDevice } from '../model/state-change';
import { type ClusterChange } from '../model/twopc-state';
import { wakeStateWaiters, whenState } from '../model/waiters';
import { hasNode, nodeBit } from '../node-mask';
import { diskOptions } from '../options';
import { type ErrnoCode } from '../ports';
import { forgetFormerConnections } from '../reactions/finish-link';
import { adoptDagtag } from '../send/transfer-log';
import { setSize } from '../size/persist-size';
import { loadQuorum } from '../state/members';
import { afterDeferred, setState } from '../state/transaction';
import { diskChange } from '../twopc/cluster-change';
import { changeClusterWide } from '../twopc/coordinator';
import { loadLastWrites, reviewCrash } from '../uuid/last-writes';
import { noteAttached, noteOwnDiskUuid } from '../uuid/note-node-data';
import { pushHistory, setCurrentUuid } from '../uuid/stored-uuids';
import { noteRelabelled, takeBackOnAttach } from '../uuid/unused-uuids';
import { type Answer, OK, refuse, refuseWith } from './answer';
import { noteUnseenDisk, whenVotersHaveSeenDisk } from './await-voters';
import { allocateBitmapSlots } from './bitmap-slots';
import { isAttaching } from './stored-result';
import { tellUnusedDisk } from './unused-disk';
import { whyNotAdmitted } from '../handshake/restored-disk';
import { identifyDisk } from '../uuid/disk-record';
import { noticeLostVote } from '../uuid/store-vote';

const NOBODY_TO_DISCARD_FOR =
  "--discard-my-data needs a connected peer that is UpToDate. Without one, attach the disk as usual, and then run 'drbdadm connect --discard-my-data'.";

export function attach(device: Device, request: AttachOrder, tell: Answer): void {
  if (device.now.disk > DiskState.Diskless || device.backing !== undefined || device.attaching)
    return tell(refuse(ErrorCode.DiskConfigured));
  if (request.discardMyData === true && !hasUpToDatePeerDisk(device))
    return tell(refuse(StateCode.NeedConnection, NOBODY_TO_DISCARD_FOR));
  forgetRefusal(device);
  const answer: Answer = (reply) => {
    const { code, infoTexts } = reply;
    // A disk error during the attach is the cause, and stays the reason.
    if (!isSuccess(code) && device.refusal === undefined)
      noteDiskRefusal(device, { kind: 'attach-refused', code, text: infoTexts.join(' ') });
    tell(reply);
  };
  beginAttach(device, diskOptions(request.options));
  openBackingFor(device, request, {
    onAttachFailed: (failure) => fail(device, refuseWith(failure), answer),
    onBackingOpened: (backing) => {
      // Writes in flight without this disk must have reached the peers before the UUIDs are compared.
      const goOn = drainWrites(device, () =>
        takeOver(device, backing, (reply) => {
          goOn();
          answer(reply);
        }),
      );
    },
  });
}

function fail(device: Device, refusal: ControlReply, answer: Answer): void {
  endAttach(device, 'failed');
  wakeStateWaiters(device.resource);
  answer(refusal);
}

function abandon(device: Device, backing: BackingDevice, refusal: ControlReply, answer: Answer): void {
  const done = (): void => fail(device, refusal, answer);
  // The meta-data could not be written either, and the disk is detaching already.
  if (backing.leaving) return whenState(device.resource, () => device.backing === undefined, done);
  setState(device, { disk: DiskState.Diskless }, { hard: true });
  // A meta-data write, as after the loss of a peer, may be in flight.
  backing.whenIdle(() =>
    backing.close(() => {
      noteDiskClosed(device);
      done();
    }),
  );
}

function takeOver(device: Device, backing: BackingDevice, answer: Answer): void {
  const { resource } = device;
  const giveUp = (code: number, ...info: string[]): void =>
    abandon(device, backing, refuse(code, ...info), answer);
  if (device.forceDetach) return giveUp(StateCode.IsDiskless, 'The disk was detached by force meanwhile.');
  // We have agreed to a resize while this disk was not attached.
  if (resource.twopc.remote?.resize?.volume === device.vnr || backing.maxSectors < device.size)
    return giveUp(StateCode.InTransientState, 'The device is being resized: attach again.');
  const code = setState(device, { disk: DiskState.Attaching }, { tag: 'attach', verbose: true });
  if (!isSuccess(code)) return giveUp(code);
  adoptDisk(device, backing);
  const refusal = adoptMetadata(device, backing);
  if (refusal !== undefined) return giveUp(refusal.code, ...refusal.infoTexts);
  logLine(device, 'info', `Maximum number of peer devices = ${backing.superblock.bmMaxPeers}`);
  recomputeWriteOrdering(resource);
  const size = determineSize(device, false, sizeOfPeers(device));
  const stored = backing.superblock.effectiveSize;
  if (size < stored && backing.superblock.flags & DeviceFlag.CONSISTENT) {
    const info =
      `To-be-attached device has last effective > current size, and is consistent\n` +
      `(${stored} > ${size} sectors). Refusing to attach.`;
    return giveUp(ErrorCode.ImplicitShrink, info);
  }
  takeBackOnAttach(device);
  takeBackCurrentDisk(device, backing);
  if (holdsOlderData(committedDevice(device), 'new')) {
    logLine(device, 'error', `Can only attach to data with current UUID=${hex16(device.exposedUuid)}`);
    return giveUp(ErrorCode.DataNotCurrent);
  }
  // Fresh meta-data with the UUID of a device that is in use need no out-of-sync bits up to that device's size.
  const known = stored > 0 ? stored : device.size;
  const ifUsable = (step: () => void) => (error: ErrnoCode) =>
    error !== 0 || backing.leaving ? giveUp(ErrorCode.MetaIo) : step();
  const recovered = ifUsable(() => {
    const why = whyNotAdmitted(device);
    if (why !== undefined) return giveUp(ErrorCode.DataNotCurrent, why);
    doubtUnsyncedBlocks(device, backing);
    negotiate(device, backing, tellUnusedDisk(device, backing, answer));
  });
  const loaded = ifUsable(() => {
    growBitmap(device, backing, known, size);
    if (setSize(device, size)) resource.host.deviceResized(device);
    afterRecovery(device, backing, recovered);
  });
  backing.loadBitmap(known > 0 ? Math.min(known, size) : size, loaded);
}

/**
 * Only the Primary's lost disk has its data, so that disk takes the UUID that was created meanwhile. A further new UUID is needed, since
 * peers that also have this one will miss the next writes.
 */
function takeBackCurrentDisk(device: Device, backing: BackingDevice): void {
  const { superblock } = backing;
  const { resource, exposedUuid } = device;
  if (!resource.isPrimary || hasUpToDatePeerDisk(device) || !holdsAllCompleted(device)) return;
  logLine(device, 'info', 'Nothing was written without this disk');
  const former = superblock.currentUuid;
  if (exposedUuid !== 0n && !sameUuid(exposedUuid, former)) {
    setCurrentUuid(device, exposedUuid);
    // A peer that was lost meanwhile may have a previous exposed UUID, so these enter the history too.
    for (const uuid of new Set([former, ...device.known.exposedUuidPredecessors])) pushHistory(device, uuid);
    noteRelabelled(device, former);
    // The attach may fail after the disk has stored it.
    noteOwnDiskUuid(device, exposedUuid);
  }
  superblock.flags = (superblock.flags | DeviceFlag.WAS_UP_TO_DATE) >>> 0;
  backing.markDirty();
  device.newUuid.need();
}

/** Blocks that are new since the size was last agreed count as different, unless they are known to be zeros (9.1). */
function growBitmap(device: Device, backing: BackingDevice, known: number, size: number): void {
  if (size <= known) return;
  const { superblock } = backing;
  const thin =
    (device.diskOptions?.rsDiscardGranularity ?? 0) > 0 &&
    superblock.peers.every((slot) => slot.bitmapUuid === 0n) &&
    superblock.historyUuids.every((uuid) => uuid === 0n);
  // Not if the device is in use: other disks have their own data in the new blocks.
  const zeroed =
    device.size === 0 &&
    device.diskOptions?.discardZeroesIfAligned === true &&
    superblock.currentUuid !== UUID_JUST_CREATED &&
    ((superblock.flags & DeviceFlag.WAS_UP_TO_DATE) !== 0 || thin);
  if (zeroed) logLine(device, 'info', 'was UpToDate, new region assumed zeroed');
  if (known > 0) {
    device.backing?.resizeBitmap(size, !zeroed);
    for (const peerDevice of device.peerDevices) resyncAfterNegotiation(peerDevice, !zeroed);
  } else if (!zeroed) setAllSlots(device);
}

/** The lowest bit of the current UUID says whether the node is Primary. */
function followRole(superblock: Superblock09, primary: boolean): void {
  if (superblock.currentUuid === UUID_JUST_CREATED) return;
  const bare = withoutPrimaryBit(superblock.currentUuid);
  superblock.currentUuid = primary ? bare | 1n : bare;
}

/** Flags, member set, dagtag and bitmap slots from the superblock. */
function adoptMetadata(device: Device, backing: BackingDevice): ControlReply | undefined {
  const { resource } = device;
  const { superblock } = backing;
  adoptDagtag(resource, superblock);
  const slots = allocateBitmapSlots(device);
  if (slots !== undefined) return slots;
  identifyDisk(device, backing.isRelabelled);
  noticeLostVote(device);
  followRole(superblock, resource.isPrimary);
  if (resource.members !== nodeBit(resource.nodeId)) {
    // Nodes that joined while the disk was detached are not in its meta-data.
    superblock.members = resource.members;
    superblock.peers.forEach((slot, node) => {
      if (hasNode(resource.members, node)) slot.flags &= ~PeerFlag.OUTDATED;
    });
    if (resource.usesQuorum) backing.markDirty();
  }
  doubtAbsentPeers(device, superblock);
  loadLastWrites(device, backing);
  forgetFormerConnections(resource);
  noteAttached(device, superblock);
  return undefined;
}

/**
 * A peer that was connected when this disk was last used, or has connected to this node since, may have been resynced and have quorum, so
 * it is a voter again (stricter than engine.md 3.1). So are those that had left, if a disk remained that may have made them UpToDate.
 */
function doubtAbsentPeers({ vote, resource }: Device, superblock: Superblock09): void {
  if (!resource.usesQuorum) return;
  const hasRemained = ({ bitmapIndex }: PeerSlot09, node: number): boolean =>
    bitmapIndex >= 0 && !hasNode(absentNodes(superblock), node);
  const doubtsAll =
    vote.doubtsAbsence || (resource.options.quorum !== 'all' && superblock.peers.some(hasRemained));
  for (const slot of superblock.peers)
    if (doubtsAll || (slot.flags & PeerFlag.CONNECTED) !== 0) slot.flags &= ~PeerFlag.OUTDATED;
  if (vote.doubtsAbsence) superblock.flags &= ~DeviceFlag.HAVE_QUORUM;
}

/**
 * A connected peer with our current UUID served all reads and writes while this disk was detached. Blocks in doubt, above all those of the
 * activity log, are resynced from that peer: the UUIDs alone would start no resync, and the bits would stay.
 */
function doubtUnsyncedBlocks(device: Device, backing: BackingDevice): void {
  const { currentUuid } = backing.superblock;
  const isHeld = device.peerDevices.some(
    (peer) =>
      peer.now.pdsk === DiskState.UpToDate && reportsUuid(peer, currentUuid) && outOfSyncBits(peer) > 0,
  );
  // A crashed Primary may be the only node that has the last writes to these blocks.
  backing.blocksInDoubt = isHeld && !device.crashedPrimary;
}

/**
 * Sets the bits that a crash or a FULL_SYNC flag requires before the disk may be used (engine.md 9.1). The flag is cleared in the meta-data
 * only after those bits are stored.
 */
function afterRecovery(device: Device, backing: BackingDevice, next: (error: ErrnoCode) => void): void {
  const { superblock } = backing;
  const { flags, peers, nodeId } = superblock;
  // A Secondary's bits for a third node were only in memory, too.
  const hasThird = peers.filter((slot, node) => node !== nodeId && slot.flags !== 0).length > 1;
  const hadBits = device.crashedPrimary || (hasThird && !backing.hasFormerBits);
  const hadNoLog = (flags & DeviceFlag.PRIMARY_IND) !== 0 && (flags & DeviceFlag.AL_DISABLED) !== 0;
  if (hadNoLog && !backing.hasFormerBits && trackedSlot(superblock) >= 0)
    setSlot(device, trackedSlot(superblock));
  if (hadBits && hadNoLog) {
    logLine(device, 'info', 'AL disabled at crash: all blocks out of sync (aka FullSync)');
    setAllSlots(device);
  }
  // Moving the meta-data was interrupted (move-meta-data.ts): no bit of the bitmap means anything.
  if (superblock.peers.every(demandsFullSync)) setAllSlots(device);
  const demanded = device.peerDevices.filter((peer) => demandsFullSync(slotOf(superblock, peer.peerNodeId)));
  for (const peerDevice of demanded) {
    logLine(peerDevice, 'info', 'Assuming that all blocks are out of sync (aka FullSync)');
    if (peerDevice.bitmapSlot >= 0) setSlot(device, peerDevice.bitmapSlot);
  }
  trySuspendActivityLog(device);
  if (demanded.length === 0) return next(0);
  backing.bitmapWriter.writeDirty((error) => {
    if (error !== 0) return next(error);
    for (const { peerNodeId } of demanded) slotOf(superblock, peerNodeId).flags &= ~PeerFlag.FULL_SYNC;
    backing.markDirty();
    next(0);
  });
}
const demandsFullSync = ({ flags }: PeerSlot09): boolean => (flags & PeerFlag.FULL_SYNC) !== 0;

/** Loading the bitmap can take long. Meanwhile a peer may have got quorum with our vote, or returned without knowing our unused UUID. */
const toNegotiating = (device: Device, { superblock }: BackingDevice): ClusterChange => ({
  ...diskChange(device, DiskState.Negotiating, 'attach'),
  edit: (phase) => {
    if (phase === 'prepare' && device.now.disk === DiskState.Attaching) takeBackOnAttach(device);
    doubtAbsentPeers(device, superblock);
    loadQuorum(device, superblock);
    noteUnseenDisk(device);
    device.next.disk = DiskState.Negotiating;
  },
});

function negotiate(device: Device, backing: BackingDevice, answer: Answer): void {
  const { resource } = device;
  const wasPrimary = (backing.superblock.flags & DeviceFlag.CRASHED_PRIMARY) !== 0;
  // One disk of a volume negotiates at a time.
  const mayNegotiate = (): boolean =>
    device.now.disk !== DiskState.Attaching ||
    device.peerDevices.every(({ now }) => now.pdsk !== DiskState.Negotiating);
  changeClusterWide(resource, toNegotiating(device, backing), (code, infoTexts) => {
    if (code === StateCode.InTransientState && !mayNegotiate())
      return whenState(resource, mayNegotiate, () => negotiate(device, backing, answer));
    endAttach(device, 'asked-peers');
    if (device.backing === undefined) return whenNegotiated(device, answer);
    if (!isSuccess(code)) {
      const info =
        code === StateCode.RefusedByPeer
          ? 'Probably this node is marked as intentional diskless on a peer'
          : infoTexts[0];
      return abandon(device, backing, refuseWith({ code, info }), answer);
    }
    // An error while the disk was Attaching has changed no state.
    if (backing.hasLostCache) handleDiskError(device, 'drbd_adm_attach', 'meta-data');
    else if (wasPrimary) reviewCrash(device, backing);
    whenNegotiated(device, answer);
  });
}

function whenNegotiated(device: Device, answer: Answer): void {
  const { resource, now } = device;
  const isDecided = (): boolean => !isAttaching(device) && now.disk !== DiskState.Detaching;
  whenState(resource, isDecided, () => {
    const { disk } = now;
    afterDeferred(resource, () => {
      if (disk > DiskState.Negotiating) {
        device.options = { ...device.options, intentionalDiskless: false };
        return whenVotersHaveSeenDisk(device, () => answer(OK));
      }
      const info = `attach negotiation ended in unexpected state ${diskStateName(disk)}`;
      answer(refuse(ErrorCode.DataNotCurrent, info));
    });
  });
}
