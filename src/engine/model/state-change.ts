/**
 * The old and the new state records of every object of a resource, as one tree. Inside a transaction the records are
 * the objects' own (`old` is `now`, `new` is `next`); deferred actions (engine.md 2.7) and notifications get copies,
 * because the objects have moved on when they run.
 */
import {
  type Connection,
  type Device,
  type DeviceState,
  type LinkState,
  type PeerDevice,
  type PeerDeviceState,
  type Resource,
  type ResourceState,
} from './objects';

export type Side = 'old' | 'new';

export interface StateChange {
  readonly resource: Resource;
  readonly old: Readonly<ResourceState>;
  readonly new: Readonly<ResourceState>;
  /** In creation order. */
  readonly links: readonly LinkChange[];
  /** Ascending volume numbers. */
  readonly devices: readonly DeviceChange[];
  /** Who asked, for the log; empty = not named. */
  readonly tag: string;
}
export interface LinkChange {
  readonly connection: Connection;
  readonly old: Readonly<LinkState>;
  readonly new: Readonly<LinkState>;
}
export interface DeviceChange {
  readonly device: Device;
  readonly old: Readonly<DeviceState>;
  readonly new: Readonly<DeviceState>;
  /** Newest first (engine.md 1.1). */
  readonly peers: readonly PeerDeviceChange[];
}
export interface PeerDeviceChange {
  readonly peerDevice: PeerDevice;
  readonly old: Readonly<PeerDeviceState>;
  readonly new: Readonly<PeerDeviceState>;
  readonly link: LinkChange;
}

/** A change while its transaction is open: `new` may be edited. */
export interface OpenChange extends StateChange {
  readonly new: ResourceState;
  readonly links: readonly OpenLinkChange[];
  readonly devices: readonly OpenDeviceChange[];
}
export interface OpenLinkChange extends LinkChange {
  readonly new: LinkState;
}
export interface OpenDeviceChange extends DeviceChange {
  readonly new: DeviceState;
  readonly peers: readonly OpenPeerDeviceChange[];
}
export interface OpenPeerDeviceChange extends PeerDeviceChange {
  readonly new: PeerDeviceState;
  readonly link: OpenLinkChange;
}

/** The change of the open transaction: no copies. */
export const openChange = (resource: Resource, tag: string): OpenChange => changeTo('next', resource, tag);

const linkChange = (side: 'now' | 'next', connection: Connection): OpenLinkChange => ({
  connection,
  old: connection.now,
  new: connection[side],
});

function deviceChange(side: 'now' | 'next', device: Device): OpenDeviceChange {
  const peers = device.peerDevices.map((peerDevice) => ({
    peerDevice,
    old: peerDevice.now,
    new: peerDevice[side],
    link: linkChange(side, peerDevice.connection),
  }));
  return { device, old: device.now, new: device[side], peers };
}

function changeTo(side: 'now' | 'next', resource: Resource, tag: string): OpenChange {
  const links = resource.connections.map((connection) => linkChange(side, connection));
  const devices = resource.devices.map((device) => deviceChange(side, device));
  return { resource, old: resource.now, new: resource[side], links, devices, tag };
}

const copyRecords = <Node extends { readonly old: object; readonly new: object }>(node: Node): Node => ({
  ...node,
  old: { ...node.old },
  new: { ...node.new },
});

/** A copy that stays as it is when the objects move on. */
export function copyChange(change: StateChange): StateChange {
  const copyPeer = (peer: PeerDeviceChange): PeerDeviceChange =>
    copyRecords({ ...peer, link: copyRecords(peer.link) });
  const devices = change.devices.map((node) => copyRecords({ ...node, peers: node.peers.map(copyPeer) }));
  return copyRecords({ ...change, links: change.links.map(copyRecords), devices });
}

/** The committed state as a change from itself to itself, for the functions that look at one side of a change. */
export const committedState = (resource: Resource): StateChange => changeTo('now', resource, '');

export const committedDevice = (device: Device): DeviceChange => deviceChange('now', device);
