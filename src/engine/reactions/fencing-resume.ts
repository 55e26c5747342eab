/** Fencing resource-and-stonith: when may I/O go on (engine.md 13.2, last paragraph)? */
import { DiskState, ReplicationState } from '../../control/contract/states';
import { type Connection } from '../model/objects';
import { withdrawNeededUuid } from '../state/need-new-uuid';
import { changeState } from '../state/transaction';
import { createNeededUuids } from '../uuid/create-needed-uuid';

export function resumeAfterFencing(connection: Connection): void {
  const { peerDevices, resource } = connection;
  if (peerDevices.length === 0) return;
  const clear = (): void => {
    changeState(resource, { tag: 'after-fencing', hard: true }, () => {
      connection.next.suspFencing = false;
    });
  };
  if (peerDevices.every(({ now }) => now.pdsk <= DiskState.Outdated)) {
    createNeededUuids(resource, clear);
  } else if (peerDevices.every(({ now }) => now.repl >= ReplicationState.Established)) {
    for (const { device, now } of peerDevices) {
      // A volume whose peer disk will not get the next write still needs its new UUID, although the peer is back.
      if (now.pdsk <= DiskState.Outdated) continue;
      withdrawNeededUuid(device);
      resource.host.actions.newCurrentUuidSettled(device);
    }
    clear();
  }
}
