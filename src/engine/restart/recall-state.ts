/** What a resource knew before a restart of its daemon, and its meta-data do not say. */
import { fromHex64 } from '../../control/contract/snapshot';
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { isUnknownTo } from '../facts/data-trust';
import { type Device, type Resource } from '../model/objects';
import { afterPromotion } from '../roles/after-role-change';
import { setExposedUuid } from '../state/exposed-uuid';
import { raiseDisk } from '../state/raise-disk';
import { afterDeferred, changeState } from '../state/transaction';
import { type ResourceRecord, volumeOf } from './resource-record';

/** The previous daemon has outdated the peers that it left. Fencing would suspend I/O for them. */
function recallOutdatedPeers(resource: Resource, { snapshot }: ResourceRecord): void {
  for (const { peerNodeId, peerDevices } of snapshot.connections) {
    const connection = resource.connectionTo(peerNodeId);
    if (connection === undefined || connection.options.fencing === 'dont-care') continue;
    for (const { volume, info } of peerDevices) {
      const next = connection.peerDevice(volume)?.next;
      if (next?.pdsk === DiskState.DUnknown && info.disk !== DiskState.DUnknown)
        next.pdsk = DiskState.Outdated;
    }
  }
}

/**
 * After a reload, before it connects. Its peers are Outdated, so it is still the Primary, one that has lost its peers for a moment: it
 * needs no quorum to be that. Without a disk it exposes the UUID that makes those disks UpToDate again.
 */
export function recallRole(resource: Resource, record: ResourceRecord, done: () => void): void {
  for (const device of resource.devices) {
    const uuid = volumeOf(record, device.minor)?.exposedUuid;
    if (device.backing === undefined && uuid !== undefined) setExposedUuid(device, fromHex64(uuid), true);
  }
  changeState(resource, { tag: 'reload', verbose: true, isIoHeld: true }, () => {
    recallOutdatedPeers(resource, record);
    resource.next.role = Role.Primary;
  });
  if (resource.now.role !== Role.Primary) return done();
  resource.explicitPrimary = true;
  afterDeferred(resource, () => afterPromotion(resource, false, done));
}

/**
 * With fencing a disk attaches as Consistent, and would be resynced from a peer that has less. It is as good as the disk of a
 * Secondary that has lost its peers: a promotion still has to meet or fence them.
 */
export function recallUpToDate(device: Device): void {
  if (device.now.disk !== DiskState.Consistent) return;
  changeState(device.resource, { tag: 'restart' }, () => void raiseDisk(device, 'restart'));
}

/**
 * A tiebreaker keeps quorum and never grants it. The disk that was away cannot have had it from the same tiebreaker meanwhile: that
 * would know a newer UUID. To be called when the peers that were connected are back.
 */
export function recallTiebreaker(resource: Resource, record: ResourceRecord): void {
  const isOvertaken = (device: Device): boolean =>
    device.peerDevices.some(
      ({ connection, uuids }) =>
        connection.now.cstate === ConnectionState.Connected && isUnknownTo(device, uuids?.currentUuid ?? 0n),
    );
  const mayHaveIt = (device: Device): boolean =>
    record.snapshot.devices.some(({ minor, info }) => minor === device.minor && info.hasQuorum) &&
    device.now.disk === DiskState.UpToDate &&
    !isOvertaken(device);
  const lacking = resource.devices.filter(({ now }) => !now.haveQuorum);
  if (lacking.length > 0 && lacking.every(mayHaveIt))
    changeState(resource, { tag: 'restart', forceRecalc: true, hadQuorum: true }, () => undefined);
}
