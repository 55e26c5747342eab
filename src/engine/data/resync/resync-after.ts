/** resync-after: a device waits until another one has finished its resyncs (engine.md 12.7). */
import { type ResyncClaim, type ResyncsElsewhere } from '../../../contract/between-workers';
import { ReplicationState } from '../../../contract/states';
import { type Device, type HostState } from '../../model/objects';
import { changeState } from '../../state/transaction';
import { isToldToPause, reconsiderResyncLimit, turnRanks } from './parallel-resyncs';

const isBusy = ({ peerDevices }: Device): boolean =>
  peerDevices.some(
    ({ now }) =>
      (now.repl >= ReplicationState.SyncSource && now.repl <= ReplicationState.PausedSyncT) ||
      isToldToPause(now),
  );

const chainLinkOf = (device: Device): ResyncClaim => ({
  minor: device.minor,
  after: device.diskOptions?.resyncAfter ?? -1,
  isBusy: isBusy(device),
});

/** Some device up the chain is busy. A broken chain ends, and in a cycle nobody waits: all would wait for ever. */
function mustWait({ minor, resource: { host }, diskOptions }: Device): boolean {
  const seen = new Set([-1, minor]);
  let [next, waits] = [diskOptions?.resyncAfter ?? -1, false];
  while (!seen.has(next)) {
    seen.add(next);
    const own = host.minors.get(next);
    const link = own ? chainLinkOf(own) : host.resyncsElsewhere?.claims.find((one) => one.minor === next);
    waits ||= link?.isBusy === true;
    next = link?.after ?? -1;
  }
  return waits && next !== minor;
}

/** Looks at every device of the host that depends on another one. */
export function reconsiderResyncAfter(host: HostState): void {
  for (const device of host.minors.values()) {
    if (device.diskOptions === undefined) continue;
    const waits = mustWait(device);
    if (device.peerDevices.every(({ now }) => now.resyncSuspDependency === waits)) continue;
    host.ports.scheduler.soon({ run: () => setDependency(device) });
  }
  reconsiderResyncLimit(host);
  host.settings.onResyncsChanged?.();
}

/** What the other workers of the host have to know of our resyncs. */
export function resyncClaims(host: HostState): ResyncClaim[] {
  const ranks = host.resyncLimit.most > 0 ? turnRanks(host) : undefined;
  return [...host.minors.values()].flatMap((device) => {
    const [link, rank] = [chainLinkOf(device), ranks?.get(device)];
    if (rank !== undefined) return { ...link, rank };
    return link.isBusy || link.after >= 0 ? link : [];
  });
}

export function followResyncsElsewhere(host: HostState, elsewhere: ResyncsElsewhere | undefined): void {
  host.resyncsElsewhere = elsewhere;
  reconsiderResyncAfter(host);
}

function setDependency(device: Device): void {
  const waits = mustWait(device);
  changeState(device.resource, { hard: true, tag: 'resync-after' }, () => {
    for (const peerDevice of device.peerDevices) peerDevice.next.resyncSuspDependency = waits;
  });
}
