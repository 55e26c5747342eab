/** What holds after every committed change (engine.md 16). What holds before a write completes is in data/writes/complete-write.ts. */
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { isSync, isSyncTarget, shouldReplicate } from '../facts/derived';
import { logLine } from '../model/object-log';
import { type Device, type Resource } from '../model/objects';
import { type DeviceChange, type PeerDeviceChange, type StateChange } from '../model/state-change';
import { servedSize } from '../facts/device-size';
import { StateCode } from '../../contract/codes';

type Invariant<T> = readonly [text: string, holds: (subject: T) => boolean];

const ofDevices: readonly Invariant<DeviceChange>[] = [
  [
    'a disk becomes UpToDate only on evidence',
    ({ device, old, new: now }) =>
      now.disk !== DiskState.UpToDate ||
      old.disk === DiskState.UpToDate ||
      device.resource.transaction.raised.has(device.vnr),
  ],
  [
    'the target of a resync is at best Outdated',
    ({ new: now, peers }) =>
      now.disk <= DiskState.Outdated || !peers.some((peer) => isSyncTarget(peer.new.repl)),
  ],
  [
    'a disk that is Behind is at best Outdated',
    ({ new: now, peers }) =>
      now.disk <= DiskState.Outdated || !peers.some((peer) => peer.new.repl === ReplicationState.Behind),
  ],
  [
    'the meta-data call a disk no better than its state does',
    ({ device, new: { disk } }) => {
      const flags = device.backing?.superblock.flags ?? 0;
      if (disk === DiskState.Inconsistent)
        return (flags & (DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE)) === 0;
      return disk !== DiskState.Outdated || (flags & DeviceFlag.WAS_UP_TO_DATE) === 0;
    },
  ],
  [
    'no Primary is smaller than the volume',
    // A disk follows each report at once, and may know better than a report that the peer has not renewed.
    ({ device }) =>
      !device.resource.isPrimary || device.backing !== undefined || device.size >= servedSize(device),
  ],
  [
    'without quorum I/O waits or fails',
    ({ device, new: now }) => now.haveQuorum || device.admission !== 'open',
  ],
  [
    'no counter of a device is negative',
    ({ device: { io, openCount, resource } }) =>
      Math.min(
        openCount,
        io.suspendCount,
        io.upperPending,
        io.toResend,
        resource.io.retained.held,
        resource.io.logLength,
      ) >= 0,
  ],
];

const ofPeers: readonly Invariant<PeerDeviceChange>[] = [
  [
    'nothing is replicated without a connection',
    ({ new: now, link }) =>
      now.repl === ReplicationState.Off || link.new.cstate === ConnectionState.Connected,
  ],
  [
    'the disk of an absent peer is not trusted',
    ({ new: now }) => now.repl !== ReplicationState.Off || now.pdsk <= DiskState.DUnknown,
  ],
  [
    'a node that is Ahead neither replicates to that peer nor trusts its disk',
    ({ peerDevice, new: now }) =>
      now.repl !== ReplicationState.Ahead || (!shouldReplicate(now) && peerDevice.bitmapSlot >= 0),
  ],
  [
    'a resync has a bitmap slot',
    ({ peerDevice, new: now }) =>
      !isSync(now.repl) || peerDevice.bitmapSlot >= 0 || goesWithoutSlots(peerDevice.device),
  ],
  [
    'a handshake that leads to a resync has the UUIDs of the peer',
    ({ peerDevice, old, new: now }) =>
      old.repl !== ReplicationState.Off ||
      now.repl <= ReplicationState.Established ||
      peerDevice.uuids !== undefined,
  ],
  [
    'no counter of a peer is negative',
    ({ peerDevice: { io, connection } }) =>
      Math.min(
        io.pending,
        io.unacked,
        connection.io.sentWrites.unackedSectors,
        connection.resyncInFlight,
        connection.io.sentWrites.unconfirmedSectors,
      ) >= 0,
  ],
];

const goesWithoutSlots = ({ diskOptions }: Device): boolean => diskOptions?.bitmap === false;

export function checkInvariants(change: StateChange): void {
  const { resource } = change;
  if (resource.host.settings.onViolation === undefined) return;
  for (const node of change.devices) {
    for (const [text, holds] of ofDevices) if (!holds(node)) reportViolation(resource, text);
    for (const peer of node.peers)
      for (const [text, holds] of ofPeers) if (!holds(peer)) reportViolation(resource, text);
  }
}

/** The engine has found itself in a state that its rules exclude: a defect of udrbd, never of a peer or an operator. */
export function reportViolation(resource: Resource, invariant: string): void {
  const { settings } = resource.host;
  if (settings.onViolation === 'throw')
    throw new Error(`invariant violated on ${settings.nodeName}: ${invariant}`);
  if (settings.onViolation === undefined || resource.violation === invariant) return;
  resource.violation = invariant;
  const advice =
    'This is a defect of udrbd: please report it with `udrbd report`, then `drbdadm down` and `drbdadm up`.';
  logLine(resource, 'alert', `Invariant violated: ${invariant}. Suspending I/O and disconnecting. ${advice}`);
  // Not contained: if even this fails, the resource cannot be stopped without the daemon.
  resource.host.ports.scheduler.soon({ run: () => resource.host.actions.isolate(resource) });
}

/** What was to follow the failed step will never run, so the commands that wait for this resource are answered now. */
export function reportException(resource: Resource, error: unknown): void {
  if (resource.host.settings.onViolation !== 'isolate') throw error;
  const invariant = `no exception is thrown (${String(error)})`;
  if (resource.violation !== invariant && error instanceof Error)
    logLine(resource, 'alert', error.stack ?? '');
  reportViolation(resource, invariant);
  const text = `A defect of udrbd has stopped this resource: ${String(error)}. See 'drbdadm why ${resource.name}'.`;
  for (const answer of [...resource.openAnswers]) answer({ code: StateCode.UnknownError, infoTexts: [text] });
}

/** Called when the operator resumes I/O. */
export function forgetViolation(resource: Resource): void {
  resource.violation = undefined;
}
