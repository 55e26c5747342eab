/** What LINBIT's drbdsetup prints of a kernel module, as the snapshots that the diagnosis takes. */
import {
  type ConnectionSnapshot,
  type DeviceSnapshot,
  type PeerDeviceSnapshot,
  type ResourceSnapshot,
  type SocketAddress,
} from '../../contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';

type Json = Readonly<Record<string, unknown>>;

const objectAt = (json: Json | undefined, key: string): Json => Object(json?.[key]) as Json;
const listOf = (value: unknown): readonly Json[] =>
  Array.isArray(value) ? value.map((one) => Object(one) as Json) : [];
const count = (value: unknown): number => (typeof value === 'number' && value > 0 ? Math.round(value) : 0);
const sectors = (kib: unknown): number => 2 * count(kib);
const stateOf = <T extends number>(states: Readonly<Record<string, T>>, name: unknown, otherwise: T): T =>
  Object.entries(states).find(([known]) => known === name)?.[1] ?? otherwise;

function parsed(text: string): readonly Json[] {
  try {
    return listOf(JSON.parse(text));
  } catch {
    return [];
  }
}

/** The arguments of `get-gi` for each peer device of a volume with a disk. */
export const peerDevicesIn = (status: string): readonly (readonly string[])[] =>
  parsed(status).flatMap((resource) =>
    listOf(resource.connections).flatMap((connection) =>
      listOf(resource.devices)
        .filter((device) => device['disk-state'] !== 'Diskless')
        .map(({ volume }) => [resource.name, connection['peer-node-id'], volume].map(String)),
    ),
  );

const ZERO = '0'.repeat(16);
/** The UUIDs of `get-gi`: current, bitmap, and two of the history. Undefined: of any peer. */
type Identifiers = (volume: unknown, peerNodeId?: unknown) => readonly string[] | undefined;

function identifiersOf(text: string): ReadonlyMap<string, readonly string[]> {
  const found = new Map<string, readonly string[]>();
  for (const [, name, peer, volume, uuids = ''] of text.matchAll(
    /^(\S+) (\d+) (\d+) ((?:[0-9A-F]{16}:){4})/gm,
  ))
    for (const key of [`${name} ${volume} ${peer}`, `${name} ${volume} undefined`])
      found.set(key, uuids.split(':').slice(0, 4));
  return found;
}

function deviceOf(json: Json, identifiers: Identifiers): DeviceSnapshot {
  const [currentUuid, , ...historyUuids] = identifiers(json.volume) ?? [];
  const idle = {
    read: 0,
    written: 0,
    alWrites: 0,
    bmWrites: 0,
    upperPending: 0,
    lowerPending: 0,
    diskFlags: 0,
  };
  const open = { upperBlocked: false, lowerBlocked: false, alSuspended: false };
  return {
    minor: count(json.minor),
    volume: count(json.volume),
    options: {},
    info: {
      disk: stateOf(DiskState, json['disk-state'], DiskState.Diskless),
      intentionalDiskless: json.client === true,
      hasQuorum: json.quorum !== false,
      open: json.open === true,
      backingDevice: '',
    },
    ...(currentUuid !== undefined && {
      statistics: {
        ...idle,
        ...open,
        size: sectors(json.size),
        currentUuid,
        exposedUuid: currentUuid,
        historyUuids,
      },
    }),
  };
}

function peerDeviceOf(json: Json, bitmapUuid: string): PeerDeviceSnapshot {
  const suspended = String(json['resync-suspended']).split(',');
  const idle = {
    received: 0,
    sent: 0,
    pending: 0,
    unacked: 0,
    flags: 0,
    uuidFlags: 0,
    cSyncRate: 0,
    rsSameCsum: 0,
    rsPausedMs: 0,
  };
  const noVerify = {
    ovStartSector: 0,
    ovStopSector: 0,
    ovPosition: 0,
    ovSkipped: 0,
    rsDtStartMs: 0,
    rsDt0Ms: 0,
    rsDb0Sectors: 0,
  };
  return {
    volume: count(json.volume),
    options: {},
    info: {
      replication: stateOf(ReplicationState, json['replication-state'], ReplicationState.Off),
      disk: stateOf(DiskState, json['peer-disk-state'], DiskState.DUnknown),
      resyncSuspUser: suspended.includes('user'),
      resyncSuspPeer: suspended.includes('peer'),
      resyncSuspDependency: suspended.includes('dependency'),
      resyncSuspMaxParallel: false,
      intentionalDiskless: json['peer-client'] === true,
    },
    statistics: {
      ...idle,
      ...noVerify,
      bitmapUuid,
      outOfSync: sectors(json['out-of-sync']),
      resyncFailed: count(json['rs-failed']),
      rsTotal: count(json['rs-total']),
      ovLeft: count(json['ov-left']),
      rsDt1Ms: count(json['rs-dt1-ms']),
      rsDb1Sectors: count(json['rs-db1-sectors']),
    },
  };
}

const addressOf = ({ address, port, family }: Json): SocketAddress => ({
  family: family === 'ipv6' ? 'ipv6' : 'ipv4',
  host: String(address),
  port: count(port),
});

function connectionOf(json: Json, shown: Json | undefined, identifiers: Identifiers): ConnectionSnapshot {
  const peerNodeId = count(json['peer-node-id']);
  const net = objectAt(
    listOf(shown?.connections).find((one) => one._peer_node_id === peerNodeId),
    'net',
  );
  return {
    peerNodeId,
    name: typeof json.name === 'string' ? json.name : '',
    options: { 'allow-two-primaries': net['allow-two-primaries'] === true },
    info: {
      connection: stateOf(ConnectionState, json['connection-state'], ConnectionState.StandAlone),
      role: stateOf(Role, json['peer-role'], Role.Unknown),
    },
    paths: listOf(json.paths).map((path) => ({
      local: addressOf(objectAt(path, 'this_host')),
      remote: addressOf(objectAt(path, 'remote_host')),
      established: path.established === true,
    })),
    peerDevices: listOf(json.peer_devices).map((one) =>
      peerDeviceOf(one, identifiers(one.volume, peerNodeId)?.[1] ?? ZERO),
    ),
  };
}

/** From `status --json`, `show --json` and the lines of `get-gi`. */
export function kernelSnapshots(
  status: string,
  show: string,
  identifierLines: string,
): readonly ResourceSnapshot[] {
  const shown = new Map(parsed(show).map((one) => [one.resource, one]));
  const all = identifiersOf(identifierLines);
  return parsed(status).map((json) => {
    const name = String(json.name);
    const identifiers: Identifiers = (volume, peer) => all.get([name, volume, peer].map(String).join(' '));
    return {
      name,
      nodeId: count(json['node-id']),
      drbd8Compat: false,
      options: {},
      info: {
        role: stateOf(Role, json.role, Role.Unknown),
        suspUser: json['suspended-user'] === true,
        suspNoData: json['suspended-no-data'] === true,
        suspFencing: json['suspended-fencing'] === true,
        suspQuorum: json['suspended-quorum'] === true,
        failIo: json['force-io-failures'] === true,
      },
      devices: listOf(json.devices).map((one) => deviceOf(one, identifiers)),
      connections: listOf(json.connections).map((one) => connectionOf(one, shown.get(name), identifiers)),
    };
  });
}
