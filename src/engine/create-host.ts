/** Puts the layers of an engine together. */
import { ConnectionState } from '../contract/states';
import { handshakeCommitted } from './connection/connect-transaction';
import { handlerTable } from './connection/handlers';
import { Receiver } from './connection/receiver';
import { dataConnectionHandlers, dataVolumeHandlers } from './data/packet-handlers';
import { awaitUuidConfirmation } from './data/writes/confirm-uuid';
import { createNeededUuid } from './uuid/create-needed-uuid';
import { goOnSoon, newCurrentUuidSettled, newUuidStored } from './data/writes/resume-requests';
import { restartAllWrites } from './data/writes/retained-writes';
import { drbd84Actions } from './drbd84/drbd84-actions';
import { handlerTable84 } from './drbd84/handlers';
import { Host } from './host';
import { type HostSettings, type Resource } from './model/objects';
import { type EnginePorts } from './ports';
import { afterCommit } from './reactions/after-commit';
import { finishChange } from './reactions/finish-actions';
import { changeState } from './state/transaction';
import { storeVote, voteProgressed } from './uuid/store-vote';
import { reportException } from './state/invariants';

/** A DRBD host without resources. Requests enter by `handleRequest` (admin/handle-request.ts). */
export function createHost(ports: EnginePorts, settings: HostSettings): Host {
  const host = new Host(
    ports,
    { onViolation: 'throw', ...settings },
    {
      drbd84: drbd84Actions,
      finishChange,
      afterCommit,
      isolate,
      onException: reportException,
      startReceiver: (connection) => receiver.start(connection),
      endAttempt: (connection) => receiver.endAttempt(connection),
      failConnection: (connection, reason) => receiver.fail(connection, reason),
      refuseConnection: (connection) => receiver.refuse(connection),
      giveUpConnection: (connection) => receiver.giveUp(connection),
      resumeReading: (connection) => {
        if (connection.link.resumeData()) receiver.readData(connection);
      },
      handshakeCommitted,
      requestsMayGoOn: goOnSoon,
      newCurrentUuidSettled,
      storeVote,
      voteProgressed,
      newUuidAnnounced: awaitUuidConfirmation,
      newUuidStored,
      createNeededUuid,
      restartAllWrites,
    },
  );
  const drbd9 = handlerTable({ connection: dataConnectionHandlers, volume: dataVolumeHandlers });
  const receiver: Receiver = new Receiver(host, drbd9, handlerTable84(drbd9));
  return host;
}

function isolate(resource: Resource): void {
  changeState(resource, { tag: 'invariant', hard: true }, () => {
    resource.next.suspUser = true;
    for (const { next } of resource.connections)
      if (next.cstate !== ConnectionState.StandAlone) next.cstate = ConnectionState.Disconnecting;
  });
}
