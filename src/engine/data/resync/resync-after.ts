/** resync-after: a device waits until another one has finished its resyncs (engine.md 12.7). */
import { ReplicationState } from '../../../contract/states';
import { type Device } from '../../model/objects';
import { changeState } from '../../state/transaction';
import { isToldToPause, reconsiderResyncLimit } from './parallel-resyncs';

const isBusy = ({ peerDevices }: Device): boolean =>
  peerDevices.some(
    ({ now }) =>
      (now.repl >= ReplicationState.SyncSource && now.repl <= ReplicationState.PausedSyncT) ||
      isToldToPause(now),
  );

const predecessorOf = ({ resource, diskOptions }: Device): Device | undefined =>
  resource.host.minors.get(diskOptions?.resyncAfter ?? -1);

/** Some device up the chain is busy. A cycle cannot be configured; a broken chain ends. */
function mustWait(device: Device): boolean {
  const seen = new Set<Device>([device]);
  for (let next = predecessorOf(device); next !== undefined && !seen.has(next); next = predecessorOf(next)) {
    if (isBusy(next)) return true;
    seen.add(next);
  }
  return false;
}

/** Looks at every device of the host that depends on another one. */
export function reconsiderResyncAfter({ resource: { host } }: Device): void {
  for (const device of host.minors.values()) {
    if (device.diskOptions === undefined) continue;
    const waits = mustWait(device);
    if (device.peerDevices.every(({ now }) => now.resyncSuspDependency === waits)) continue;
    host.ports.scheduler.soon({ run: () => setDependency(device) });
  }
  reconsiderResyncLimit(host);
}
function setDependency(device: Device): void {
  const waits = mustWait(device);
  changeState(device.resource, { hard: true, tag: 'resync-after' }, () => {
    for (const peerDevice of device.peerDevices) peerDevice.next.resyncSuspDependency = waits;
  });
}
