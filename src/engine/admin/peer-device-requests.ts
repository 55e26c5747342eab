/** Requests on peer devices (engine.md 9.4, 9.5, 9.7). */
import { ErrorCode, isSuccess, StateCode } from '../../contract/codes';
import {
  type ChangePeerDeviceOptions,
  type ControlReply,
  type GetTimeoutType,
  type InvalidateRemote,
  type PauseOrResumeSync,
  type Verify,
} from '../../contract/requests';
import { ConnectionState, DiskState, ReplicationState, TimeoutType } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { trySuspendActivityLog } from '../data/disk/attach-disk';
import { setVerifyRange, verifyOf } from '../data/verify/verify-run';
import { isConnected, isPausedSync } from '../facts/derived';
import { resyncDifferingBlocks } from '../facts/verify-choice';
import { changeWord } from '../model/change-words';
import { lookUpBitmapSlot } from '../model/device-disk';
import { setSlot, slotOf } from '../model/meta-data';
import { logLine } from '../model/object-log';
import { type PeerDevice, wantsBitmap } from '../model/objects';
import { type ClusterChange } from '../model/twopc-state';
import { hasNode, NO_NODES } from '../node-mask';
import { keptOptions, type PeerDeviceOptions, peerDeviceOptions } from '../options';
import { sendSyncParameters } from '../send/announce';
import { afterDeferred, changeState, setState } from '../state/transaction';
import { agreeOnResync } from '../twopc/agree-on-resync';
import { changeClusterWide } from '../twopc/coordinator';
import { freeSlot } from '../uuid/day-zero';
import { type Answer, invalid, OK, okOrRefuse, refuse } from './answer';
import { allocateBitmapSlots, STILL_ATTACHING } from './bitmap-slots';
import { whenStored } from './stored-result';

export function changePeerDeviceOptions(
  peerDevice: PeerDevice,
  request: ChangePeerDeviceOptions,
  answer: Answer,
): void {
  const options = peerDeviceOptions(request.options, keptOptions(request, peerDevice.options));
  const changesSlot = options.bitmap !== peerDevice.options.bitmap;
  const refusal = changeBitmap(peerDevice, options);
  if (refusal !== undefined) return answer(refusal);
  peerDevice.options = options;
  const { connection, now, device } = peerDevice;
  // A DRBD 8.4 peer adopts our rates.
  if (connection.capabilities.speaks84 && now.repl > ReplicationState.Off && device.backing)
    sendSyncParameters(peerDevice);
  whenStored(changesSlot ? [device] : [], answer)(OK);
}

/** A peer becomes intentionally diskless, or stops being so: it gives up or gets a bitmap slot (engine.md 9.7). */
function changeBitmap(peerDevice: PeerDevice, options: PeerDeviceOptions): ControlReply | undefined {
  const { device, now } = peerDevice;
  const { backing } = device;
  if (options.bitmap === peerDevice.options.bitmap || backing === undefined) return undefined;
  if (device.attaching) return STILL_ATTACHING;
  const slot = slotOf(backing.superblock, peerDevice.peerNodeId);
  if (!options.bitmap) {
    if (now.pdsk !== DiskState.Diskless && now.pdsk !== DiskState.DUnknown)
      return invalid('Can not drop the bitmap when both sides have a disk');
    if (slot.bitmapIndex < 0) return undefined;
    freeSlot(device, slot);
    lookUpBitmapSlot(peerDevice);
    slot.flags = (slot.flags & ~PeerFlag.HAVE_BITMAP) >>> 0;
  } else {
    const before = peerDevice.options;
    peerDevice.options = options;
    if (allocateBitmapSlots(device, [peerDevice]) !== undefined) {
      peerDevice.options = before;
      return invalid('No bitmap slot available in meta-data');
    }
    const text = `Former intentional diskless peer got bitmap slot ${peerDevice.bitmapSlot}`;
    logLine(peerDevice, 'info', text);
  }
  backing.markDirty();
  return undefined;
}

export function invalidateRemote(peerDevice: PeerDevice, request: InvalidateRemote, answer: Answer): void {
  const { resource, device } = peerDevice;
  if (device.backing === undefined) return answer(refuse(ErrorCode.NoDisk));
  // drbdadm asks for every peer in turn, and stops at the first refusal.
  if (!wantsBitmap(peerDevice) && isConnected(peerDevice.connection))
    return answer(refuse(StateCode.NothingToDo));
  const repl = request.resetBitmap === false ? ReplicationState.WFBitMapS : ReplicationState.StartingSyncS;
  agreeOnResync(peerDevice, repl, 'invalidate-remote', (code, infoTexts) => {
    if (isSuccess(code) && request.resetBitmap === false) resyncDifferingBlocks(peerDevice);
    if (code !== StateCode.NeedConnection || !resource.isPrimary) return answer(refuse(code, ...infoTexts));
    // A third node would resync the peer by its own bitmap, not in full, and its report would then clear our out-of-sync bits.
    if (device.peerDevices.some((other) => other !== peerDevice && wantsBitmap(other)))
      return answer(refuse(code, 'Connect that peer first, or run invalidate there.'));
    const alone = changeState(resource, { tag: 'invalidate-remote', verbose: true }, () => {
      // The absent disk does not learn of this, so under quorum it has to stay a voter.
      if (!resource.usesQuorum) peerDevice.next.pdsk = DiskState.Inconsistent;
    });
    if (!isSuccess(alone)) return answer(refuse(alone));
    if (peerDevice.bitmapSlot >= 0) setSlot(device, peerDevice.bitmapSlot);
    trySuspendActivityLog(device);
    whenStored([device], answer)(refuse(StateCode.Success));
  });
}

export function pauseOrResumeSync(peerDevice: PeerDevice, request: PauseOrResumeSync, answer: Answer): void {
  const { now, resource } = peerDevice;
  const pause = request.command === 'pause-sync';
  if (pause === now.resyncSuspUser)
    return answer(refuse(pause ? ErrorCode.PauseIsSet : whyNotResumed(peerDevice)));
  const code = setState(peerDevice, { resyncSuspUser: pause }, { tag: request.command, verbose: true });
  afterDeferred(resource, () => answer(okOrRefuse(code)));
}
function whyNotResumed({ now }: PeerDevice): number {
  if (!isPausedSync(now.repl)) return ErrorCode.PauseIsClear;
  if (now.resyncSuspDependency) return ErrorCode.PausedByDependency;
  return now.resyncSuspPeer ? ErrorCode.PausedByPeer : ErrorCode.PauseIsClear;
}

export function verify(peerDevice: PeerDevice, request: Verify, answer: Answer): void {
  const { resource, device, connection } = peerDevice;
  if (connection.now.cstate !== ConnectionState.Connected) return answer(refuse(StateCode.NeedConnection));
  if (device.options.intentionalDiskless)
    return answer(refuse(StateCode.NoLocalDisk, 'This node is diskless. Run verify on a node with a disk.'));
  // drbdadm also names peers that are diskless by design. There is nothing to verify, and that is no error.
  if (wantsBitmap(peerDevice)) {
    if (device.now.disk < DiskState.Inconsistent) return answer(refuse(StateCode.NoLocalDisk));
    if (peerDevice.now.pdsk < DiskState.Inconsistent) return answer(refuse(StateCode.NoRemoteDisk));
  }
  const own = connection.options.verifyAlg;
  if (own !== connection.link.peerVerifyAlg && connection.link.up) {
    const text =
      `Online verify refused: local verify-alg "${own}" differs from peer verify-alg ` +
      `"${connection.link.peerVerifyAlg}"`;
    return answer(refuse(ErrorCode.VerifyAlgorithm, text));
  }
  const { verifyPosition, verifyStop } = peerDevice.io;
  const former = verifyOf(peerDevice);
  setVerifyRange(peerDevice, request.start, request.stop);
  const change: ClusterChange = {
    kind: 'change',
    options: { tag: 'verify', verbose: true },
    volume: device.vnr,
    target: connection,
    edit: () => void (peerDevice.next.repl = ReplicationState.VerifyS),
    word: () => changeWord({ conn: ReplicationState.VerifyS }),
  };
  changeClusterWide(resource, change, (code, infoTexts) => {
    // No verify has begun, so the next one continues where the last one ended.
    if (verifyOf(peerDevice) === former) setVerifyRange(peerDevice, verifyPosition, verifyStop);
    answer(refuse(code, ...infoTexts));
  });
}

export function getTimeoutType(peerDevice: PeerDevice, _request: GetTimeoutType, answer: Answer): void {
  const { device, resource, peerNodeId, now } = peerDevice;
  if (now.pdsk === DiskState.Outdated) return answer({ ...OK, timeoutType: TimeoutType.PeerOutdated });
  const wasDegraded =
    !resource.isPrimary && hasNode(device.backing?.absentBeforeAttach ?? NO_NODES, peerNodeId);
  answer({ ...OK, timeoutType: wasDegraded ? TimeoutType.Degraded : TimeoutType.Default });
}
