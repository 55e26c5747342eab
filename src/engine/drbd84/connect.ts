/**
 * Connecting without a two-phase commit (wire-protocol.md 7.9). Each side sends sizes, UUIDs and state of all volumes unasked, and
 * decides by itself. DRBD 8.4 connects volume by volume; we collect the results and commit them together.
 */
import { isSuccess, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { isOrBecomesAnyTarget } from '../facts/derived';
import { hasOwnData } from '../facts/node-data';
import { isChangingUuid } from '../facts/own-uuids';
import { superblockOf } from '../model/meta-data';
import { type Connection, type PeerDevice } from '../model/objects';
import { giveUp, type HandlerResult, refuseForNow } from '../model/packet-handler';
import { noteRefusal } from '../model/refusals';
import { type StagedPeerState, stagedState } from '../model/session';
import { raiseDisk } from '../state/raise-disk';
import { changeState } from '../state/transaction';
import { beginHandshake } from '../twopc/exchange';
import { takeStaged } from '../twopc/remote-edit';
import { setCurrentUuid } from '../uuid/stored-uuids';
import { createUuidForDisklessPrimary } from './diskless-primary';
import { resyncLeftoverBits } from './offer-resync';
import { beginSession, connectAgain, pauseUntilTask, peerRoleOf } from './session';

/** Milliseconds between two checks whether a new current UUID has been stored. */
const LOOK_AGAIN = 5;

/** Called after authentication, when P_PROTOCOL has been sent. */
export function beginConnecting(connection: Connection): void {
  const { resource, link } = connection;
  const { streams } = link;
  beginSession(connection);
  const readOn = pauseUntilTask(connection);
  const announce = (): void => {
    if (streams.isOver) return;
    if (isChangingUuid(resource)) return void resource.after(LOOK_AGAIN, announce);
    beginHandshake(connection);
    if (connection.peerDevices.length === 0) commitConnect(connection);
    readOn();
  };
  announce();
}

/** Volumes without a result stay Off: the peer does not have them. */
export function commitConnect(connection: Connection): HandlerResult {
  const { resource, peerDevices } = connection;
  const outdated = peerDevices.filter(({ device }) => device.now.disk === DiskState.Outdated);
  const code = changeState(resource, { tag: 'connected', verbose: true }, () => {
    connection.next.cstate = ConnectionState.Connected;
    connection.next.peerRole = peerRoleOf(connection);
    for (const peerDevice of peerDevices) {
      const staged = stagedState(peerDevice.session);
      if (staged) applyVolume(peerDevice, staged);
    }
  });
  if (code === StateCode.PrimaryReader) {
    noteRefusal(connection, { kind: 'held-open' });
    return connectAgain(connection, 'The peer is Primary, and a device is open here');
  }
  if (code === StateCode.TwoPrimaries) return giveUp(connection, { kind: 'two-primaries' });
  if (!isSuccess(code)) return refuseForNow(connection, { kind: 'state-refused', code });
  resource.host.actions.handshakeCommitted(connection);
  peerDevices.forEach(createUuidForDisklessPrimary);
  peerDevices.forEach(notePrimaryInUuid);
  for (const peerDevice of peerDevices) resyncLeftoverBits(peerDevice, outdated.includes(peerDevice));
  return 'ok';
}

/** The peer's packet shows that it is connected: commits the connect, and then handles the packet again. */
export function connectFirst(connection: Connection): HandlerResult {
  const result = commitConnect(connection);
  return result === 'ok' ? 'again' : result;
}

/** Within a transaction. */
export function applyVolume({ next, device }: PeerDevice, staged: StagedPeerState): void {
  const { repl, pdsk } = staged;
  takeStaged(next, staged);
  // No third disk could be newer, and the peer treats ours as UpToDate from now on.
  const isDoubted = device.next.disk === DiskState.Outdated || device.next.disk === DiskState.Consistent;
  if (isDoubted && !isOrBecomesAnyTarget(repl) && pdsk >= DiskState.Inconsistent)
    raiseDisk(device, 'equal-peer');
}

/** After a split brain, the lowest bit of each side's bitmap UUID tells who was Primary before it (`discard-younger-primary`). */
export function notePrimaryInUuid({ device, resource }: PeerDevice): void {
  if (!resource.isPrimary || !hasOwnData(device)) return;
  const { currentUuid } = superblockOf(device);
  if (currentUuid !== UUID_JUST_CREATED) setCurrentUuid(device, currentUuid);
}
