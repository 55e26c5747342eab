/** A resource as one daemon describes it to the next. A release that changes it still has to read the older ones. */
import { type Hex64, type ResourceSnapshot, toHex64 } from '../../contract/snapshot';
import { DiskState, Role } from '../../contract/states';
import { INDEX_INTERNAL } from '../../metadata/layout';
import { SUPERBLOCK_BYTES } from '../../metadata/superblock-flags';
import { type BackingDevice } from '../disk/backing-device';
import { hasQuorumWithUs } from '../facts/tiebreaker-vote';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { nodesIn, nodesOf } from '../node-mask';
import { resourceSnapshot } from '../notify/snapshot';

export interface DiskRecord {
  readonly path: string;
  /** Bytes that are in use. The disk may have grown since. */
  readonly size: number;
}
export interface VolumeRecord {
  readonly minor: number;
  readonly exposedUuid: Hex64;
  /** The current UUID on stable storage; a newer one may still be being written. Absent without a disk. */
  readonly storedUuid?: Hex64;
  readonly disks: readonly DiskRecord[];
  /** Completed writes may be lost, and no flush has reported that yet. */
  readonly flushFails?: true;
  /** The disk has every write that it has acknowledged, if only in its cache. */
  readonly hasAllWrites?: true;
  /** A flush has reported lost writes, but not yet to every writer. */
  readonly flushErrorOwed?: true;
  /** A read has failed, and it is not known yet whether the disk has lost its cache. */
  readonly isExamined?: true;
}
export interface ResourceRecord {
  readonly snapshot: ResourceSnapshot;
  /** Primary by command, not by an open. */
  readonly explicitPrimary: boolean;
  readonly volumes: readonly VolumeRecord[];
  /** Node ids of the peers that are Primary, or were when they were lost. */
  readonly primaries: readonly number[];
  /** Node ids of the peers for which this node, as a tiebreaker, keeps its vote. */
  readonly votes?: readonly number[];
  /** Of `Resource.leftDisks`, those that the snapshot does not account for. */
  readonly leftDisks?: readonly number[];
  /** Absent in the records of udrbd 0.3. */
  readonly sinceBoot?: Resource['sinceBoot'];
  /** The peers' disks (node id/volume) that were attached anew while an earlier daemon tried to resume from this record. */
  readonly attachedAnew?: readonly string[];
  /** Why an earlier daemon that tried to resume from this record found that the data may have changed. */
  readonly doubt?: string;
}

function diskRecords({ dataDisk, metaDisk, metaIndex, layout }: BackingDevice): DiskRecord[] {
  if (metaIndex === INDEX_INTERNAL)
    return [{ path: dataDisk.path, size: layout.superblockByte + SUPERBLOCK_BYTES }];
  return [dataDisk, metaDisk].map(({ path, size }) => ({ path, size }));
}
/** Completed writes are to be resent to a disk that may have lost them. The next daemon might trust that disk. */
const resendsOnlyCopy = ({ io, now }: Device): boolean => io.isResending && now.disk !== DiskState.UpToDate;

function volumeRecord(device: Device): VolumeRecord {
  const { minor, exposedUuid, backing, io } = device;
  const isOwed = io.flushErrorOwed || io.openFiles.some((file) => file.flushFails);
  return {
    minor,
    exposedUuid: toHex64(exposedUuid),
    ...(backing && { storedUuid: toHex64(backing.superblockWriter.durable.currentUuid) }),
    disks: backing === undefined ? [] : diskRecords(backing),
    ...(device.now.disk >= DiskState.Inconsistent && !device.mayLackWrites && { hasAllWrites: true }),
    ...((io.flushFails !== undefined || resendsOnlyCopy(device)) && { flushFails: true }),
    ...(isOwed && { flushErrorOwed: true }),
    ...(backing?.dataDisk.watch.isExamining && { isExamined: true }),
  };
}

export const isOrWasPrimary = ({ now, reconnect, lastPeerRole }: Connection): boolean =>
  (now.peerRole === Role.Unknown && reconnect ? lastPeerRole : now.peerRole) === Role.Primary;

export const votesOf = ({ connections, keepsVoteFor }: Resource): number[] =>
  nodesIn(keepsVoteFor | nodesOf(connections.filter(hasQuorumWithUs)));

export const recordOf = (resource: Resource): ResourceRecord => ({
  snapshot: resourceSnapshot(resource),
  explicitPrimary: resource.explicitPrimary,
  volumes: resource.devices.map(volumeRecord),
  primaries: resource.connections.filter(isOrWasPrimary).map(({ peerNodeId }) => peerNodeId),
  votes: votesOf(resource),
  sinceBoot: resource.sinceBoot,
  leftDisks: nodesIn(resource.leftDisks).filter((node) => resource.connectionTo(node) === undefined),
});

export const volumeOf = ({ volumes }: ResourceRecord, minor: number): VolumeRecord | undefined =>
  volumes.find((volume) => volume.minor === minor);

/** A disk had failed, or was being attached again, so it may have lost its cache. */
export const hadDoubtfulDisk = (record: ResourceRecord): boolean =>
  record.snapshot.devices.some(
    ({ minor, info: { disk } }) =>
      disk > DiskState.Diskless && disk <= DiskState.Inconsistent && !volumeOf(record, minor)?.hasAllWrites,
  );

export const peerDiskOf = (
  { snapshot }: ResourceRecord,
  { peerNodeId, device }: PeerDevice,
): DiskState | undefined =>
  snapshot.connections
    .find((connection) => connection.peerNodeId === peerNodeId)
    ?.peerDevices.find(({ volume }) => volume === device.vnr)?.info.disk;

export const hadUpToDatePeer = ({ snapshot }: ResourceRecord, volume: number): boolean =>
  snapshot.connections.some(({ peerDevices }) =>
    peerDevices.some((peer) => peer.volume === volume && peer.info.disk === DiskState.UpToDate),
  );

/** The resource is Primary or open, so its data must not change across the restart. */
export const isInUse = (snapshot: ResourceSnapshot): boolean =>
  snapshot.info.role === Role.Primary || isOpen(snapshot);
export const isOpen = ({ devices }: ResourceSnapshot): boolean =>
  devices.some(({ info }) => info.open === true);

/** Why the resource's users could not continue with another daemon; undefined if they could. */
export function whyNotResumable(snapshot: ResourceSnapshot): string | undefined {
  if (!isInUse(snapshot)) return undefined;
  if (snapshot.info.failIo) return 'it was demoted by force and is still open';
  const hasRival = snapshot.connections.some((peer) => peer.info.role === Role.Primary);
  return hasRival ? 'a peer is Primary, too' : undefined;
}

/** The record changed so that the resource comes back as a Secondary that is not open. */
export const withoutUsers = <Record extends ResourceRecord>(record: Record): Record => ({
  ...record,
  explicitPrimary: false,
  snapshot: {
    ...record.snapshot,
    info: { ...record.snapshot.info, role: Role.Secondary },
    devices: record.snapshot.devices.map((device) => ({ ...device, info: { ...device.info, open: false } })),
  },
});

export const examinedDisks = ({ volumes }: ResourceRecord): ReadonlySet<number> =>
  new Set(volumes.filter(({ isExamined }) => isExamined).map(({ minor }) => minor));

/** The record changed so that the disks of these minors are attached again, but not trusted: they may have lost their caches. */
export const withFailedDisks = (record: ResourceRecord, minors: ReadonlySet<number>): ResourceRecord => ({
  ...record,
  volumes: record.volumes.map(({ hasAllWrites, ...volume }) =>
    hasAllWrites && !minors.has(volume.minor) ? { ...volume, hasAllWrites } : volume,
  ),
  snapshot: {
    ...record.snapshot,
    devices: record.snapshot.devices.map((device) =>
      minors.has(device.minor)
        ? { ...device, info: { ...device.info, disk: DiskState.Inconsistent } }
        : device,
    ),
  },
});
