/** What the daemon of this node says of the resource, as far as `join` cares. */
import { setTimeout as pause } from 'node:timers/promises';
import { type QuorumSetting } from '../../contract/quorum';
import { type ConnectionSnapshot, fromHex64, type ResourceSnapshot } from '../../contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { sharedConnections } from '../../drbdsetup/connections';
import { UUID_JUST_CREATED } from '../../metadata/superblock-flags';

export interface PeerState {
  readonly id: number;
  readonly name: string;
  readonly isDiskful: boolean;
  readonly isConnected: boolean;
  /** Its sockets are there; the handshake may not be over. */
  readonly isReached: boolean;
  readonly isStandAlone: boolean;
  readonly isPrimary: boolean;
  readonly hasTls: boolean;
  readonly disk: DiskState;
  /** Sectors. */
  readonly outOfSync: number;
  /** KiB written here on its behalf. */
  readonly received: number;
  /** Its current and youngest history UUID, while this disk is just created. */
  readonly uuids: readonly bigint[] | undefined;
}

export interface ResourceState {
  readonly nodeId: number;
  /** Undefined before it has a device. */
  readonly minor: number | undefined;
  readonly volume: number | undefined;
  readonly isPrimary: boolean;
  /** This node's end of each path. */
  readonly addresses: readonly string[];
  readonly isAttached: boolean;
  readonly backingDevice: string;
  /** The disk has never had a current UUID. */
  readonly isJustCreated: boolean;
  readonly historyUuids: readonly bigint[];
  readonly disk: DiskState;
  /** Some disk within reach is UpToDate. */
  readonly hasGoodData: boolean;
  readonly usesQuorum: boolean;
  readonly redundancy?: QuorumSetting | undefined;
  /** No node out of reach can be Primary, or this one is already. */
  readonly mayWrite: boolean;
  readonly bytes: number;
  /** By `drbdadm resize --size`. */
  readonly isSizeFixed: boolean;
  readonly peers: readonly PeerState[];
}

function peerState({
  peerNodeId,
  name,
  info,
  options,
  paths,
  peerDevices: [device],
}: ConnectionSnapshot): PeerState {
  return {
    id: peerNodeId,
    name,
    isDiskful: device?.options.bitmap !== false,
    isConnected: device !== undefined && device.info.replication > ReplicationState.Off,
    isReached: paths.some(({ established }) => established),
    isStandAlone: info.connection === ConnectionState.StandAlone,
    isPrimary: info.role === Role.Primary,
    disk: device?.info.disk ?? DiskState.DUnknown,
    hasTls: options.tls === true,
    outOfSync: device?.statistics?.outOfSync ?? 0,
    received: device?.statistics?.received ?? 0,
    uuids: device?.statistics?.peerUuids?.map(fromHex64),
  };
}

function stateOf({ nodeId, info, options, devices: [device], connections }: ResourceSnapshot): ResourceState {
  const peers = connections.map(peerState);
  const disk = device?.info.disk ?? DiskState.Diskless;
  const usesQuorum = (options.quorum ?? 'off') !== 'off';
  const isPrimary = info.role === Role.Primary;
  return {
    nodeId,
    minor: device?.minor,
    volume: device?.volume,
    isPrimary,
    addresses: connections.flatMap(({ paths }) => paths.map(({ local }) => local.host)),
    backingDevice: device?.disk?.backingDevice ?? '',
    isAttached: disk !== DiskState.Diskless,
    isJustCreated: BigInt(`0x${device?.statistics?.currentUuid ?? 0}`) === UUID_JUST_CREATED,
    historyUuids: device?.statistics?.historyUuids.map(fromHex64) ?? [],
    disk,
    hasGoodData: [disk, ...peers.map((peer) => peer.disk)].includes(DiskState.UpToDate),
    usesQuorum,
    redundancy: usesQuorum ? options['quorum-minimum-redundancy'] : undefined,
    mayWrite: usesQuorum
      ? device?.info.hasQuorum === true
      : isPrimary || peers.every(({ isConnected }) => isConnected),
    bytes: (device?.statistics?.size ?? 0) * 512,
    isSizeFixed: (device?.disk?.options.size ?? 0) > 0,
    peers,
  };
}

/** Undefined if it is not up. */
export async function resourceState(name: string): Promise<ResourceState | undefined> {
  const daemon = await sharedConnections(process.env).connect(false);
  const resource = (await daemon?.dump(name))?.find((each) => each.name === name);
  return resource === undefined ? undefined : stateOf(resource);
}

export const connectedPeers = (state: ResourceState | undefined): Pick<PeerState, 'name' | 'isPrimary'>[] =>
  (state?.peers ?? []).filter((peer) => peer.isConnected).map(({ name, isPrimary }) => ({ name, isPrimary }));

/** The state when `holds`, when `ms` have passed, or undefined when the resource is down. */
export async function stateWhen(
  name: string,
  holds: (state: ResourceState) => boolean,
  ms: number,
): Promise<ResourceState | undefined> {
  const deadline = performance.now() + ms;
  for (let wait = 10; ; wait = Math.min(2 * wait, 200)) {
    const isLate = performance.now() > deadline;
    const state = await resourceState(name);
    if (state === undefined || holds(state) || isLate) return state;
    await pause(wait);
  }
}
