/**
 * A disk does not rest below UpToDate beside a peer that is: its source was lost, given up or overtaken, or the peer has become good while
 * this disk was busy with another one. Peers offer a resync when they become stable (engine.md 5.11), but only once, and not within a
 * generation. So the disk asks itself, whatever has led there.
 */
import { DiskState, ReplicationState, Role } from '../../control/contract/states';
import { UUID_FLAG } from '../../wire/uuids110';
import { currentUuidOf, hasGoneOnFrom, hasReconcileHold, mayReturnToUpToDate } from '../facts/data-trust';
import { missesOnePrimary } from '../facts/far-primaries';
import { hasStableSource } from '../facts/stable-source';
import { sameUuid } from '../model/lineage';
import { type Device, type PeerDevice } from '../model/objects';
import { committedDevice, type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { sendUuids } from '../send/announce';
import { agreeOnResync } from '../twopc/agree-on-resync';
import { tryToGetResync } from './get-resync';
import { resyncAfterUnstable } from './resync-after-unstable';

/** For the others to offer one first. */
const PATIENCE_MILLISECONDS = 1000;
/** A disk that is whole may be raised without a resync, or be waiting for its turn (uuid/pass-on.ts): so many looks pass first. */
const LOOKS_OF_A_WHOLE_DISK = 10;

export function seekSource(device: Device, looks = 1): void {
  if (device.seeksSource || !isLeftAlone(committedDevice(device))) return;
  device.seeksSource = true;
  device.resource.host.ports.scheduler.after(PATIENCE_MILLISECONDS, {
    onTimer: () => {
      device.seeksSource = false;
      const node = committedDevice(device);
      if (!isLeftAlone(node)) return;
      const sources = node.peers.filter((peer) => isStableSource(node, peer)).map((peer) => peer.peerDevice);
      if (node.new.disk === DiskState.Inconsistent) {
        if (sources.length > 0) tryToGetResync(device);
      } else if (looks % LOOKS_OF_A_WHOLE_DISK === 0) catchUp(device, sources);
      // That one of them has become stable, or that the comparison was of no use, nobody tells us.
      seekSource(device, sources.length > 0 ? looks + 1 : 1);
    },
  });
}

/** Outdated or Consistent. A later generation is found by comparing; within ours the marks of both sides say what differs. */
function catchUp(device: Device, sources: readonly PeerDevice[]): void {
  if (hasReconcileHold(device)) return;
  const current = currentUuidOf(device);
  const ahead = sources.find((source) => hasGoneOnFrom(source, current));
  if (ahead !== undefined) {
    sendUuids(ahead, UUID_FLAG.RESYNC);
    resyncAfterUnstable(ahead, false);
    return;
  }
  if (device.resource.now.role === Role.Primary) return;
  const source = sources.find((peer) => isEqualButForMarks(peer));
  if (source === undefined) return;
  const stillWanted = (): boolean => isLeftAlone(committedDevice(device)) && isEqualButForMarks(source);
  agreeOnResync(source, ReplicationState.WFBitMapT, 'catch-up', () => undefined, stillWanted);
}
const isEqualButForMarks = ({ device, connection, now, uuids }: PeerDevice): boolean =>
  connection.capabilities.resyncsEqualUuids &&
  now.pdsk === DiskState.UpToDate &&
  uuids !== undefined &&
  sameUuid(uuids.currentUuid, currentUuidOf(device)) &&
  mayReturnToUpToDate(committedDevice(device), 'new');

const isLeftAlone = ({ device, new: { disk }, peers }: DeviceChange): boolean =>
  (disk === DiskState.Inconsistent || disk === DiskState.Outdated || disk === DiskState.Consistent) &&
  !device.resyncFailed &&
  peers.every(bringsNothing) &&
  peers.some(isSource);

/** A resync from here that is paused may be waiting for this very disk. */
const bringsNothing = ({ new: { repl } }: PeerDeviceChange): boolean =>
  repl <= ReplicationState.Established || repl === ReplicationState.PausedSyncS;
const isSource = ({ new: { repl, pdsk } }: PeerDeviceChange): boolean =>
  repl === ReplicationState.Established && pdsk === DiskState.UpToDate;
const isStableSource = (node: DeviceChange, peer: PeerDeviceChange): boolean =>
  isSource(peer) &&
  !missesOnePrimary(node.device.resource) &&
  (((peer.peerDevice.uuids?.flags ?? 0n) & UUID_FLAG.STABLE) !== 0n || hasStableSource(node, peer, 'new'));
