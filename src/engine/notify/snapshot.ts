/** Infos and statistics of the objects as the control side gets them (engine.md 1.5, 1.6). */
import {
  type ConnectionInfo,
  type ConnectionSnapshot,
  type ConnectionStatistics,
  type DeviceInfo,
  type DeviceSnapshot,
  type DeviceStatistics,
  type PeerDeviceInfo,
  type PeerDeviceStatistics,
  type ResourceInfo,
  type ResourceSnapshot,
  type ResourceStatistics,
  toHex64,
} from '../../contract/snapshot';
import { WriteOrdering } from '../../contract/states';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';
import { resyncProgress } from '../data/resync/resync-progress';
import { currentUuidOf } from '../facts/data-trust';
import { combinedDependency, isSync } from '../facts/derived';
import { differingBlocks } from '../facts/verify-choice';
import { outOfSyncBits } from '../model/meta-data';
import {
  type Connection,
  type Device,
  type DeviceState,
  type LinkState,
  type PeerDevice,
  type PeerDeviceState,
  type Resource,
  type ResourceState,
} from '../model/objects';
import {
  configuredOptions,
  givenDeviceOptions,
  givenDiskOptions,
  givenNetOptions,
  givenPeerDeviceOptions,
  givenResourceOptions,
} from '../options';

// Each info takes the state to describe: the committed one, or the one a past change led to.

export const resourceInfo = (
  resource: Resource,
  state: Readonly<ResourceState> = resource.now,
  suspFencing: boolean = resource.connections.some((connection) => connection.now.suspFencing),
): ResourceInfo => ({
  role: state.role,
  suspUser: state.suspUser,
  suspNoData: state.suspNoData,
  suspFencing,
  suspQuorum: state.suspQuorum,
  failIo: state.failIo,
});
const orderings = {
  none: WriteOrdering.None,
  drain: WriteOrdering.Drain,
  flush: WriteOrdering.Flush,
  barrier: WriteOrdering.Barrier,
} as const;
export const resourceStatistics = (resource: Resource): ResourceStatistics => ({
  writeOrdering: orderings[resource.io.writeOrdering],
});

export const connectionInfo = ({ cstate, peerRole }: LinkState): ConnectionInfo => ({
  connection: cstate,
  role: peerRole,
});
export const connectionStatistics = ({ options, io, resyncInFlight }: Connection): ConnectionStatistics => ({
  congested: false,
  apInFlight: options.protocol === 'A' ? io.sentWrites.unconfirmedSectors : io.sentWrites.unackedSectors,
  rsInFlight: resyncInFlight,
});

export const deviceInfo = (device: Device, state: Readonly<DeviceState> = device.now): DeviceInfo => ({
  disk: state.disk,
  intentionalDiskless: device.options.intentionalDiskless,
  hasQuorum: state.haveQuorum,
  open: device.openCount > 0,
  backingDevice: device.backing?.dataDisk.path ?? '',
});
const NO_DISK = {
  superblock: { flags: 0, historyUuids: [] },
  activityLog: { writes: 0 },
  bitmapWriter: { bmWrites: 0 },
  references: 0,
  alSuspended: false,
};
export function deviceStatistics(device: Device): DeviceStatistics {
  const backing = device.backing ?? NO_DISK;
  const blocked = device.admission === 'waits' || (device.admission === 'open' && device.io.suspendCount > 0);
  return {
    size: device.size,
    read: device.io.readSectors,
    written: device.io.writtenSectors,
    alWrites: backing.activityLog.writes,
    bmWrites: backing.bitmapWriter.bmWrites,
    upperPending: device.io.upperPending,
    lowerPending: backing.references,
    upperBlocked: blocked,
    lowerBlocked: false,
    alSuspended: backing.alSuspended,
    exposedUuid: toHex64(device.exposedUuid),
    currentUuid: toHex64(currentUuidOf(device)),
    diskFlags: backing.superblock.flags >>> 0,
    historyUuids: backing.superblock.historyUuids.map(toHex64),
  };
}

export const peerDeviceInfo = (
  peerDevice: PeerDevice,
  state: Readonly<PeerDeviceState> = peerDevice.now,
  device: Readonly<DeviceState> = peerDevice.device.now,
): PeerDeviceInfo => ({
  replication: state.repl,
  disk: state.pdsk,
  resyncSuspUser: state.resyncSuspUser,
  resyncSuspPeer: state.resyncSuspPeer,
  resyncSuspDependency: combinedDependency(state, device),
  resyncSuspMaxParallel: state.resyncSuspMaxParallel,
  intentionalDiskless: !peerDevice.options.bitmap,
});
/** Bits in memory stand for 4 KiB, whatever those on disk do. */
const SECTORS_PER_BIT = 8;
const NO_PROGRESS = {
  resyncFailed: 0,
  rsTotal: 0,
  ovStartSector: 0,
  ovStopSector: 0,
  ovPosition: 0,
  ovLeft: 0,
  ovSkipped: 0,
  rsSameCsum: 0,
  rsDtStartMs: 0,
  rsPausedMs: 0,
  rsDt0Ms: 0,
  rsDb0Sectors: 0,
  rsDt1Ms: 0,
  rsDb1Sectors: 0,
  cSyncRate: 0,
} as const;
export function peerDeviceStatistics(peerDevice: PeerDevice): PeerDeviceStatistics {
  const { device, io, uuids } = peerDevice;
  const slot = peerDevice.slot ?? { bitmapUuid: 0n, flags: 0 };
  // The tools compute the progress of a resync from this number, so it is then only what the resync has left to copy.
  const blocks = outOfSyncBits(peerDevice) + (isSync(peerDevice.now.repl) ? 0 : differingBlocks(peerDevice));
  const outOfSync = Math.min(blocks, device.backing?.bitmap.bits ?? 0);
  const isNew = currentUuidOf(device) === UUID_JUST_CREATED;
  return {
    received: io.receivedSectors,
    sent: io.sentSectors,
    pending: io.pending,
    unacked: io.unacked,
    outOfSync: outOfSync * SECTORS_PER_BIT,
    bitmapUuid: toHex64(slot.bitmapUuid),
    flags: slot.flags >>> 0,
    uuidFlags: Number(peerDevice.peerFlags & 0xffffffffn),
    ...(isNew && uuids && { peerUuids: [uuids.currentUuid, uuids.historyUuids[0] ?? 0n].map(toHex64) }),
    ...NO_PROGRESS,
    ...resyncProgress(peerDevice),
  };
}

const deviceSnapshot = (device: Device): DeviceSnapshot => ({
  minor: device.minor,
  volume: device.vnr,
  ...(device.backing && {
    disk: {
      backingDevice: device.backing.dataDisk.path,
      metaDevice: device.backing.metaDisk.path,
      metaIndex: device.backing.metaIndex,
      options: device.diskOptions ? givenDiskOptions(device.diskOptions) : {},
    },
  }),
  options: givenDeviceOptions(device.options),
  info: deviceInfo(device),
  statistics: deviceStatistics(device),
});
/**
 * Adds the options that the engine does not implement, as never set, so that tools do not call them unknown. The engine's own come first:
 * two spreads in a row cost ten times as much, which shows in a dump of many resources.
 */
const shownNetOptions = (connection: Connection): ConnectionSnapshot['options'] => ({
  ...givenNetOptions(connection.options),
  'rdma-ctrl-rcvbuf-size': 0,
  'rdma-ctrl-sndbuf-size': 0,
  _name: connection.name,
});
const connectionSnapshot = (connection: Connection): ConnectionSnapshot => ({
  peerNodeId: connection.peerNodeId,
  name: connection.name,
  options: shownNetOptions(connection),
  info: connectionInfo(connection.now),
  ...(connection.link.up && connection.link.encryption.by && { encryption: connection.link.encryption.by }),
  statistics: connectionStatistics(connection),
  paths: connection.paths.map(({ local, remote, established }) => ({ local, remote, established })),
  peerDevices: connection.peerDevices.map((peerDevice) => ({
    volume: peerDevice.device.vnr,
    options: givenPeerDeviceOptions(peerDevice.options),
    info: peerDeviceInfo(peerDevice),
    statistics: peerDeviceStatistics(peerDevice),
  })),
});
export const resourceSnapshot = (resource: Resource): ResourceSnapshot => ({
  name: resource.name,
  nodeId: resource.nodeId,
  drbd8Compat: false,
  options: givenResourceOptions(configuredOptions(resource.options)),
  info: resourceInfo(resource),
  statistics: resourceStatistics(resource),
  devices: resource.devices.map(deviceSnapshot),
  connections: resource.connections.map(connectionSnapshot),
});
