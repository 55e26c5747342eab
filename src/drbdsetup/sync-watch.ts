/** What `wait-sync` makes of one look at a resource. */
import { type ResourceSnapshot } from '../contract/snapshot';
import {
  ConnectionState,
  connectionStateName,
  DiskState,
  diskStateName,
  ReplicationState,
  replicationStateName,
} from '../contract/states';
import { percentDone, syncRates } from './sync-progress';

export interface SyncState {
  /** `stuck`: connected, but nothing is under way that would make the disks UpToDate. */
  readonly kind: 'done' | 'under-way' | 'stuck' | 'stand-alone';
  readonly text: string;
}

const lags = (info: { readonly disk: number; readonly intentionalDiskless?: boolean }): boolean =>
  info.disk !== DiskState.UpToDate && info.intentionalDiskless !== true;

export function syncState(
  resource: ResourceSnapshot | undefined,
  peerNodeId: number,
  volume: number,
): SyncState {
  const connection = resource?.connections.find((one) => one.peerNodeId === peerNodeId);
  const device = resource?.devices.find((one) => one.volume === volume);
  const peer = connection?.peerDevices.find((one) => one.volume === volume);
  if (resource === undefined || connection === undefined || device === undefined || peer === undefined)
    return { kind: 'stuck', text: `volume ${volume} or its peer ${peerNodeId} was removed` };
  const { name, info } = connection;
  if (info.connection !== ConnectionState.Connected)
    return {
      kind: info.connection < ConnectionState.Unconnected ? 'stand-alone' : 'under-way',
      text: `the connection to ${name} is ${connectionStateName(info.connection)}`,
    };
  const {
    statistics,
    info: { replication },
  } = peer;
  if (replication !== ReplicationState.Established) {
    const done = statistics && percentDone(replication, statistics, device.statistics?.size);
    const seconds = statistics?.rsTotal ? syncRates(statistics).eta : undefined;
    const words = [
      `volume ${volume} is ${replicationStateName(replication)} with ${name}`,
      done !== undefined && `${done.toFixed(1)}% done`,
      seconds !== undefined && `about ${Math.ceil(seconds)} s left`,
    ];
    return { kind: 'under-way', text: words.filter(Boolean).join(', ') };
  }
  const behind = lags(device.info) ? device : lags(peer.info) ? peer : undefined;
  if (behind === undefined) return { kind: 'done', text: '' };
  const others = resource.connections.flatMap(({ peerDevices }) =>
    peerDevices.filter((one) => one.volume === volume),
  );
  // A node without a disk does not see the resyncs of its peers.
  const mayBeSyncing =
    behind.info.disk === DiskState.Inconsistent &&
    others.some((one) =>
      device.disk === undefined
        ? one.info.disk === DiskState.UpToDate
        : one.info.replication > ReplicationState.Established,
    );
  const text = `volume ${volume} is ${diskStateName(behind.info.disk)} ${behind === device ? 'here' : `on ${name}`}`;
  return mayBeSyncing
    ? { kind: 'under-way', text }
    : { kind: 'stuck', text: `${text}, and no resync is running` };
}
