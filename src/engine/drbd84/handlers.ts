/** What is done with each packet of a DRBD 8.4 peer. Writes, reads, resync and verify have the handlers of DRBD 9. */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { PROTOCOL_84_MAX } from '../../wire/features';
import { type PacketName, packetSpec } from '../../wire/packet-table';
import { type PacketOf } from '../../wire/packets';
import { plainName } from '../connection/agree';
import { receiveSyncParameters } from '../connection/handlers';
import { type BlockFields } from '../data/block-packets';
import { logLine } from '../model/object-log';
import { type PeerDevice } from '../model/objects';
import {
  type HandlerResult,
  type HandlerTable,
  onConnection,
  onVolume,
  peerFault,
  refuseForNow,
} from '../model/packet-handler';
import { answerRequest } from './answer-request';
import { receiveState } from './receive-state';
import { receiveUuids } from './receive-uuids';
import { receiveReply } from './request-change';
import { receiveSizes } from './resize';
import { receiveSyncUuid } from './sync-uuid';

/** The most that c-plan-ahead may be. */
const LONGEST_PLAN = 300;

/** DRBD 8.4 refuses another verify-alg, so connecting again would end the same way. */
function receiveAlgorithms(peerDevice: PeerDevice, packet: PacketOf<'P_SYNC_PARAM89'>): HandlerResult {
  const { connection } = peerDevice;
  const { verifyAlg } = connection.options;
  adoptRates(peerDevice, packet);
  const theirs = plainName(packet.verifyAlg);
  if (connection.now.cstate >= ConnectionState.Connected || theirs === verifyAlg)
    return receiveSyncParameters(peerDevice, packet);
  logLine(connection, 'error', `Different verify-alg settings. me="${verifyAlg}" peer="${theirs}"`);
  return refuseForNow(connection, { kind: 'setting', option: 'verify-alg' });
}

/** In DRBD 8.4 a rate that is changed on one node holds on both. */
function adoptRates(peerDevice: PeerDevice, { resyncRate, controller }: PacketOf<'P_SYNC_PARAM89'>): void {
  const { repl, pdsk } = peerDevice.now;
  if (repl === ReplicationState.Off || pdsk < DiskState.Inconsistent || resyncRate === 0) return;
  peerDevice.options = {
    ...peerDevice.options,
    resyncRate,
    ...(controller !== null && {
      cPlanAhead: Math.min(controller.planAhead, LONGEST_PLAN),
      cDelayTarget: controller.delayTarget,
      cFillTarget: controller.fillTarget,
      cMaxRate: controller.maxRate,
    }),
  };
}

function receiveEarlyParameters(peerDevice: PeerDevice, packet: PacketOf<'P_SYNC_PARAM'>): HandlerResult {
  const { capabilities, options } = peerDevice.connection;
  const verifyAlg = capabilities.verifies ? packet.verifyAlg : options.verifyAlg;
  const completed = { ...packet, verifyAlg, csumsAlg: options.csumsAlg, controller: null };
  return receiveAlgorithms(peerDevice, { ...completed, type: 'P_SYNC_PARAM89' });
}

/** Two Primaries wrote to one block at the same time. DRBD 8.4 would pick one write; as in DRBD 9, the connection ends. */
const concurrentWrites = (on: PeerDevice, { sector, size }: BlockFields): HandlerResult =>
  peerFault(on, 'concurrent-writes', `Concurrent writes detected by the peer: ${sector}s +${size}`, 'alert');

const connectionHandlers = [
  onConnection('P_STATE_CHG_REQ', answerRequest),
  onConnection('P_CONN_ST_CHG_REQ', answerRequest),
  onConnection('P_STATE_CHG_REPLY', receiveReply),
  onConnection('P_CONN_ST_CHG_REPLY', receiveReply),
  onConnection('P_DELAY_PROBE', () => 'ok'),
];

const volumeHandlers = [
  onVolume('P_SYNC_PARAM', receiveEarlyParameters),
  onVolume('P_SYNC_PARAM89', receiveAlgorithms),
  onVolume('P_SIZES', receiveSizes),
  onVolume('P_UUIDS', receiveUuids),
  onVolume('P_STATE', receiveState),
  onVolume('P_SYNC_UUID', receiveSyncUuid),
  onVolume('P_SUPERSEDED', concurrentWrites),
  onVolume('P_RETRY_WRITE', concurrentWrites),
];

/** `drbd9`: the table for a DRBD 9 peer. */
export function handlerTable84(drbd9: HandlerTable): HandlerTable {
  const isShared = ([name]: readonly [PacketName, unknown]): boolean =>
    name !== 'P_STATE' && packetSpec(name).since <= PROTOCOL_84_MAX;
  return {
    connection: new Map([...[...drbd9.connection].filter(isShared), ...connectionHandlers]),
    volume: new Map([...[...drbd9.volume].filter(isShared), ...volumeHandlers]),
  };
}
