/**
 * After a resync within a generation: a crashed Primary has won over us, say, and a peer that was in sync with us does not
 * know of it. Both are UpToDate at the same generation, so that no handshake will ever notice, but what we took is marked in our
 * bitmap: the peer gets it from us, as `invalidate-remote --reset-bitmap=no` would do.
 */
import { isSuccess, StateCode } from '../../control/contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { isOrBecomesSyncTarget } from '../facts/derived';
import { sameUuid } from '../model/lineage';
import { type PeerDevice } from '../model/objects';
import { announceNeighbour } from '../out-of-sync/peers-in-sync';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';
import { agreeOnResync } from '../twopc/agree-on-resync';

/** Whoever was the source may be in touch with the peer as well, and tell both of us that we are in sync. */
const PATIENCE_MILLISECONDS = 1000;
/** What peers once said that they owe us may be out of date, and three may owe each other in a ring: we do not wait for ever. */
const TURN = 3;

/** The peer is UpToDate as we are: does it have what we have? */
export function passOnLater(peerDevice: PeerDevice, waited = 0): void {
  if (!owes(peerDevice)) return;
  const { connection, device, resource, bitmapSlot } = peerDevice;
  const { life } = connection.io;
  const before = device.backing?.bitmap.count(bitmapSlot) ?? 0;
  peerDevice.passOnTimers++;
  resource.host.ports.scheduler.after(PATIENCE_MILLISECONDS, {
    onTimer: () => {
      peerDevice.passOnTimers--;
      if (life !== connection.io.life) return;
      if (!owes(peerDevice)) return raiseWithoutMarks(peerDevice);
      if (isAboutToGet(peerDevice)) return passOnLater(peerDevice, waited);
      // Announcements go on: they may make it needless.
      const fewer = (device.backing?.bitmap.count(bitmapSlot) ?? 0) < before;
      const turn = TURN * (1 + resource.nodeId);
      if (fewer || (waited < turn && (isPrimaryFirst(peerDevice) || isOwedFirst(peerDevice))))
        passOnLater(peerDevice, waited + 1);
      else passOn(peerDevice);
    },
  });
}

/** Somebody else is about to replace what we hold, or will be found not to. */
const isAboutToGet = ({ device }: PeerDevice): boolean =>
  device.peerDevices.some((other) => isOrBecomesSyncTarget(other.now.repl));

/** We are about to become a Primary's target. Two targets at a time would cost it its quorum. */
const isPrimaryFirst = (peerDevice: PeerDevice): boolean =>
  peerDevice.device.peerDevices.some(
    (other) => other !== peerDevice && other.connection.now.peerRole === Role.Primary && owes(other),
  );

/**
 * What we hold may be replaced first, and would have to be passed on again. Of two that owe each other something the one with the lower id
 * begins.
 */
function isOwedFirst({ device, resource, peerNodeId }: PeerDevice): boolean {
  return device.peerDevices.some(
    (other) =>
      other.peerNodeId !== peerNodeId &&
      other.now.repl === ReplicationState.Established &&
      other.now.pdsk === DiskState.UpToDate &&
      (other.uuids?.dirtyBits ?? 0) > 0 &&
      (other.peerNodeId < resource.nodeId || !owes(other) || other.marksCount === 'theirs'),
  );
}

function owes(peerDevice: PeerDevice): boolean {
  const { device, bitmapSlot } = peerDevice;
  return hasSettledGeneration(peerDevice) && (device.backing?.bitmap.count(bitmapSlot) ?? 0) > 0;
}

/** Nothing but the marks is between both. */
function hasSettledGeneration(peerDevice: PeerDevice): boolean {
  const { device, bitmapSlot, now, connection, uuids, marksCount } = peerDevice;
  const { backing } = device;
  if (backing === undefined || bitmapSlot < 0 || uuids === undefined || marksCount === 'not') return false;
  return (
    connection.now.cstate === ConnectionState.Connected &&
    connection.capabilities.resyncsEqualUuids &&
    canBeBroughtTogether(device.now.disk, now.pdsk, marksCount === 'ours') &&
    now.repl === ReplicationState.Established &&
    !peerDevice.reconcilePending &&
    sameUuid(backing.superblock.currentUuid, uuids.currentUuid)
  );
}
/** Both good, both not, or the one that is not is the one whose marks do not count. */
function canBeBroughtTogether(disk: DiskState, pdsk: DiskState, oursCount: boolean): boolean {
  const { Outdated, UpToDate } = DiskState;
  if (disk === pdsk) return disk === UpToDate || disk === Outdated;
  return oursCount ? disk === UpToDate && pdsk === Outdated : disk === Outdated && pdsk === UpToDate;
}

/** An Outdated disk had waited for what was marked, and somebody else has brought it. */
function raiseWithoutMarks(peerDevice: PeerDevice): void {
  const { device, bitmapSlot, resource, marksCount } = peerDevice;
  if (device.now.disk !== DiskState.Outdated || marksCount !== 'theirs' || !hasSettledGeneration(peerDevice))
    return;
  if (device.backing?.bitmap.count(bitmapSlot) !== 0) return;

  changeState(resource, { tag: 'pass-on', verbose: true }, () => {
    raiseDisk(device, 'equal-peer');
  });
}

/** A Primary has the data that count. */
function passOn(peerDevice: PeerDevice): void {
  const { WFBitMapS, WFBitMapT } = ReplicationState;
  const { resource, connection, marksCount } = peerDevice;
  const isTarget =
    connection.now.peerRole === Role.Primary ||
    (marksCount === 'theirs' && resource.now.role !== Role.Primary);
  const repl = isTarget ? WFBitMapT : WFBitMapS;
  const done = (code: number): void => {
    if (isSuccess(code)) return;
    if (code === StateCode.RefusedByPeer && owes(peerDevice)) peerDevice.isResyncRefused = true;
    passOnLater(peerDevice);
  };
  agreeOnResync(peerDevice, repl, 'pass-on', done, () => owes(peerDevice));
}

export function announceNeighbourAndPassOn(peerDevice: PeerDevice): void {
  announceNeighbour(peerDevice);
  passOnLater(peerDevice);
}
