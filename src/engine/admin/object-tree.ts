/** Creating and deleting the objects of a resource, with their notifications (engine.md 1.1, 1.6). */
import { DiskState } from '../../contract/states';
import { PeerFlag } from '../../metadata/superblock-flags';
import { releaseRetainedWrites } from '../data/writes/retained-writes';
import { lookUpBitmapSlot } from '../model/device-disk';
import { Connection, Device, type HostState, PeerDevice, Resource } from '../model/objects';
import { type DeviceOptions, type NetOptions, peerDeviceOptions, type ResourceOptions } from '../options';
import { type Path } from '../ports';
import { announceVolume } from '../send/announce';
import { noteLeftDisk } from '../twopc/keep-votes';
import { grantLease } from '../state/leases';
import { recallAfterDown, rememberAcrossDown } from '../state/since-boot';

export function createResource(
  host: HostState,
  name: string,
  nodeId: number,
  options: ResourceOptions,
): Resource {
  const resource = new Resource(host, name, nodeId, options);
  recallAfterDown(resource);
  host.resources.set(name, resource);
  host.notices.resourceCreated(resource);
  return resource;
}
export function destroyResource(resource: Resource): void {
  resource.host.notices.resourceDestroyed(resource);
  resource.host.resources.delete(resource.name);
  rememberAcrossDown(resource);
}

export function createDevice(resource: Resource, minor: number, vnr: number, options: DeviceOptions): Device {
  const device = new Device(resource, minor, vnr, options);
  resource.devices.push(device);
  resource.devices.sort((one, two) => one.vnr - two.vnr);
  resource.host.minors.set(minor, device);
  for (const connection of resource.connections) createPeerDevice(device, connection);
  resource.host.notices.deviceCreated(device);
  // Peers that lack the volume ignore this, and announce it themselves when they get it.
  device.peerDevices.forEach(announceVolume);
  return device;
}
export function destroyDevice(device: Device): void {
  const { resource } = device;
  if (device.unregistered) return;
  resource.host.deviceGone(device);
  resource.host.notices.deviceDestroyed(device);
  remove(resource.devices, device);
  resource.host.minors.delete(device.minor);
  for (const peerDevice of device.peerDevices) remove(peerDevice.connection.peerDevices, peerDevice);
}

export function createConnection(
  resource: Resource,
  peerNodeId: number,
  name: string,
  options: NetOptions,
): Connection {
  const connection = new Connection(resource, peerNodeId, name, options);
  resource.connections.push(connection);
  grantLease(connection);
  for (const device of resource.devices) createPeerDevice(device, connection);
  resource.host.notices.connectionCreated(connection);
  return connection;
}
export function destroyConnection(connection: Connection): void {
  const { resource } = connection;
  if (!resource.connections.includes(connection)) return;
  noteLeftDisk(connection);
  releaseRetainedWrites(connection);
  for (const path of [...connection.paths]) destroyPath(connection, path);
  resource.host.notices.connectionDestroyed(connection);
  remove(resource.connections, connection);
  for (const peerDevice of connection.peerDevices) remove(peerDevice.device.peerDevices, peerDevice);
}

export function createPath(connection: Connection, path: Path): void {
  connection.paths.push(path);
  connection.resource.host.endpoints.add(connection, path);
  connection.resource.host.notices.pathChanged(connection, path, 'create');
}
export function destroyPath(connection: Connection, path: Path): void {
  remove(connection.paths, path);
  connection.resource.host.endpoints.remove(connection, path);
  connection.resource.host.notices.pathDestroyed(connection, path);
}

function createPeerDevice(device: Device, connection: Connection): void {
  const peerDevice = new PeerDevice(device, connection, peerDeviceOptions({}));
  if ((peerDevice.slot?.flags ?? 0) & PeerFlag.OUTDATED)
    peerDevice.now.pdsk = peerDevice.next.pdsk = DiskState.Outdated;
  lookUpBitmapSlot(peerDevice);
  device.peerDevices.unshift(peerDevice);
  connection.peerDevices.push(peerDevice);
  connection.peerDevices.sort((one, two) => one.device.vnr - two.device.vnr);
}

function remove<T>(list: T[], item: T): void {
  const index = list.indexOf(item);
  if (index >= 0) list.splice(index, 1);
}
