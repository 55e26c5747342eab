/**
 * Turns what happens to objects into the events that users see. The order of events, and which of them are bound
 * together by `continues`, is part of the interface (engine.md 1.6, drbdsetup.md 8.4).
 */
import { type ControlEvent } from '../../contract/events';
import { type ResourceInfo } from '../../contract/snapshot';
import { isSuspendedByFencing } from '../facts/derived';
import { type Notices } from '../model/actions';
import { type HelperObject, partsOf, resourceOf } from '../model/object-log';
import {
  type Connection,
  type Device,
  type DeviceState,
  type PeerDevice,
  type PeerDeviceState,
  type Resource,
} from '../model/objects';
import { type StateChange } from '../model/state-change';
import { type Path } from '../ports';
import {
  connectionInfo,
  connectionStatistics,
  deviceInfo,
  deviceStatistics,
  peerDeviceInfo,
  peerDeviceStatistics,
  resourceInfo,
  resourceStatistics,
} from './snapshot';

export type EventSubscriber = (event: ControlEvent) => void;
type Action = 'create' | 'change';

/** An event without its `continues` flag; `emit` sets it for all but the last of a group. */
type Draft<T = ControlEvent> = T extends ControlEvent ? Omit<T, 'continues'> : never;

const link = ({ resource, peerNodeId, name }: Connection) => ({
  resource: resource.name,
  peerNodeId,
  connectionName: name,
});

export class Notifier implements Notices {
  private readonly subscribers = new Set<EventSubscriber>();

  /** Returns the function that ends the subscription. */
  subscribe(subscriber: EventSubscriber): () => void {
    this.subscribers.add(subscriber);
    return () => this.subscribers.delete(subscriber);
  }

  resourceCreated(resource: Resource): void {
    this.emit(() => [resourceEvent(resource, 'create', resourceInfo(resource))]);
  }
  resourceDestroyed(resource: Resource): void {
    this.emit(() => [{ kind: 'resource', resource: resource.name, action: 'destroy' }]);
  }
  resourceRenamed(resource: Resource, newName: string): void {
    this.emit(() => [{ kind: 'resource', resource: resource.name, action: 'rename', newName }]);
  }

  deviceCreated(device: Device): void {
    this.emit(() => [deviceEvent(device, 'create'), ...byConnection(device).map(peerDeviceCreated)]);
  }
  deviceDestroyed(device: Device): void {
    const [resource, volume, minor] = [device.resource.name, device.vnr, device.minor];
    const peers = byConnection(device).map(peerDeviceGone);
    this.emit(() => [...peers, { kind: 'device', resource, volume, minor, action: 'destroy' }]);
  }
  deviceChanged(device: Device): void {
    this.emit(() => [deviceEvent(device, 'change')]);
  }

  connectionCreated(connection: Connection): void {
    const { peerDevices } = connection;
    this.emit(() => [connectionEvent(connection, 'create'), ...peerDevices.map(peerDeviceCreated)]);
  }
  connectionDestroyed(connection: Connection): void {
    const peers = connection.peerDevices.map(peerDeviceGone);
    this.emit(() => [...peers, { kind: 'connection', ...link(connection), action: 'destroy' }]);
  }

  pathChanged(connection: Connection, { local, remote, established }: Path, action: Action): void {
    this.emit(() => [{ kind: 'path', ...link(connection), local, remote, action, established }]);
  }
  pathDestroyed(connection: Connection, { local, remote }: Path): void {
    this.emit(() => [{ kind: 'path', ...link(connection), local, remote, action: 'destroy' }]);
  }

  peerDeviceChanged(peerDevice: PeerDevice): void {
    this.emit(() => [peerDeviceEvent(peerDevice, 'change')]);
  }

  helper(helper: string, on: HelperObject, action: 'call' | 'response', status: number): void {
    const resource = resourceOf(on).name;
    const { connection, device } = partsOf(on);
    const where = {
      ...(connection && link(connection)),
      ...(device && { volume: device.vnr, minor: device.minor }),
    };
    this.emit(() => [{ kind: 'helper', resource, helper, ...where, action, status }]);
  }

  stateChanged(change: StateChange): void {
    this.emit(() => changeEvents(change));
  }

  /** The events are built only if somebody listens. */
  private emit(build: () => readonly Draft[]): void {
    const drafts = this.subscribers.size > 0 ? build() : [];
    drafts.forEach((draft, index) => {
      const event: ControlEvent = { ...draft, continues: index + 1 < drafts.length };
      for (const subscriber of this.subscribers) subscriber(event);
    });
  }
}

/** Peer devices of a device in the order of the connections. */
const byConnection = ({ resource, vnr }: Device): PeerDevice[] =>
  resource.connections.map((connection) => connection.peerDevice(vnr)).filter((peer) => peer !== undefined);

const resourceEvent = (resource: Resource, action: Action, info: ResourceInfo): Draft => ({
  kind: 'resource',
  resource: resource.name,
  action,
  info,
  statistics: resourceStatistics(resource),
});
const deviceEvent = (device: Device, action: Action, state?: DeviceState): Draft => ({
  kind: 'device',
  resource: device.resource.name,
  volume: device.vnr,
  minor: device.minor,
  action,
  info: deviceInfo(device, state),
  statistics: deviceStatistics(device),
});
const connectionEvent = (connection: Connection, action: Action, state = connection.now): Draft => ({
  kind: 'connection',
  ...link(connection),
  action,
  info: connectionInfo(state),
  statistics: connectionStatistics(connection),
});
const peerDeviceEvent = (
  peerDevice: PeerDevice,
  action: Action,
  state?: PeerDeviceState,
  device?: DeviceState,
): Draft => ({
  kind: 'peer-device',
  ...link(peerDevice.connection),
  volume: peerDevice.device.vnr,
  action,
  info: peerDeviceInfo(peerDevice, state, device),
  statistics: peerDeviceStatistics(peerDevice),
});
const peerDeviceCreated = (peerDevice: PeerDevice): Draft => peerDeviceEvent(peerDevice, 'create');

const peerDeviceGone = (peerDevice: PeerDevice): Draft => ({
  kind: 'peer-device',
  ...link(peerDevice.connection),
  volume: peerDevice.device.vnr,
  action: 'destroy',
});

// --- which state changes cause an event (engine.md 1.6)

const OF_RESOURCE = ['role', 'suspUser', 'suspNoData', 'suspUuid', 'suspQuorum', 'failIo'] as const;
const RESYNC_PAUSES = [
  'resyncSuspUser',
  'resyncSuspPeer',
  'resyncSuspDependency',
  'resyncSuspOtherConnection',
  'resyncSuspMaxParallel',
] as const;

const differs = <T>(node: { readonly old: T; readonly new: T }, ...fields: (keyof T)[]): boolean =>
  fields.some((field) => node.old[field] !== node.new[field]);

function resourceChangeEvents(change: StateChange): Draft[] {
  const { resource, new: state } = change;
  const isFenced = isSuspendedByFencing(change, 'new');
  if (!differs(change, ...OF_RESOURCE) && isSuspendedByFencing(change, 'old') === isFenced) return [];
  const suspQuorum = state.suspQuorum || state.suspUuid;
  return [resourceEvent(resource, 'change', { ...resourceInfo(resource, state, isFenced), suspQuorum })];
}

const changeEvents = (change: StateChange): Draft[] => [
  ...resourceChangeEvents(change),
  ...change.links
    .filter((node) => differs(node, 'peerRole', 'cstate'))
    .map((node) => connectionEvent(node.connection, 'change', node.new)),
  ...change.devices
    .filter((node) => differs(node, 'disk', 'haveQuorum'))
    .map((node) => deviceEvent(node.device, 'change', node.new)),
  ...change.devices.flatMap((node) =>
    node.peers
      .filter((peer) => differs(peer, 'pdsk', 'repl', ...RESYNC_PAUSES))
      .map((peer) => peerDeviceEvent(peer.peerDevice, 'change', peer.new, node.new)),
  ),
];
