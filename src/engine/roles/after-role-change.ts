/** What follows a committed change of our role, before the command returns (engine.md 8.1). */
import { ConnectionState } from '../../control/contract/states';
import { keepOwnData } from '../model/connect-options';
import { syncMetadata } from '../model/meta-data';
import { type Device, type Resource } from '../model/objects';
import { sendState, sendUuids } from '../send/announce';
import { withdrawNeededUuid } from '../state/need-new-uuid';
import { compareAtNextState } from '../twopc/exchange';
import { newCurrentUuid } from '../uuid/new-current-uuid';
import { whenAll } from '../when-all';

/**
 * `done` when PRIMARY_IND (and with force the new current UUID) is on stable storage and the peers were told: a crash
 * after the first write must find the activity log in force.
 */
export function afterPromotion(resource: Resource, forced: boolean, done: () => void): void {
  resource.connections.forEach(keepOwnData);
  const attached = (): Device[] => resource.devices.filter(({ backing }) => backing !== undefined);
  whenAll(forced ? attached() : [], createForcedUuid, () => {
    tellPeers(resource, forced);
    whenAll(attached(), syncMetadata, done);
  });
}

function createForcedUuid(device: Device, done: () => void): void {
  newCurrentUuid(device, true, () => {
    withdrawNeededUuid(device);
    device.resource.host.actions.newCurrentUuidSettled(device);
    done();
  });
}

/** Each connected peer gets our state of each volume; after a forced promotion the UUIDs first. */
export function tellPeers(resource: Resource, forced: boolean): void {
  for (const connection of resource.connections) {
    if (connection.now.cstate !== ConnectionState.Connected) continue;
    for (const peerDevice of connection.peerDevices) {
      if (forced) {
        sendUuids(peerDevice, 0n);
        compareAtNextState(peerDevice);
      }
      sendState(peerDevice);
    }
  }
}
