/**
 * Checks that a resource still has exactly the data that its users last saw under the previous daemon. `look` is called for every state
 * from the attach on; the first doubt is final, also across further crashes.
 */
import { type DeviceSnapshot, fromHex64 } from '../../contract/snapshot';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { UUID_FLAG } from '../../wire/uuids110';
import { allOfSome } from '../all-of-some';
import { type BackingDevice } from '../disk/backing-device';
import { isDetached } from '../facts/data-trust';
import { isOrBecomesSyncSource, isOrBecomesSyncTarget, peerSays } from '../facts/derived';
import { servesData } from '../facts/node-data';
import { wasRestarted } from '../facts/unflushed-writes';
import { predecessorOfUnused } from '../facts/unused-uuid';
import { lineageOf, remembers, reportsUuid, sameUuid } from '../model/lineage';
import { type Device, type PeerDevice, type Resource } from '../model/objects';
import { peerMayLackWrites } from '../facts/equal-uuids';
import { hasDiverged } from '../model/refusals';
import { isFarPromotion } from '../twopc/remote-vote';
import { isBack } from './await-peer';
import { hadUpToDatePeer, peerDiskOf, type ResourceRecord, volumeOf } from './resource-record';

/** A Primary creates a new current UUID when it loses a peer: the disk may have it and the record not, or the other way round. */
function isDiskOf(
  record: ResourceRecord,
  { minor, disk, statistics }: DeviceSnapshot,
  { dataDisk, superblock }: BackingDevice,
): boolean {
  if (statistics === undefined || dataDisk.path !== disk?.backingDevice) return false;
  const recorded = fromHex64(statistics.currentUuid);
  if (sameUuid(recorded, superblock.currentUuid)) return true;
  const wasPrimaryLast = (superblock.flags & DeviceFlag.CRASHED_PRIMARY) !== 0;
  const stored = fromHex64(volumeOf(record, minor)?.storedUuid ?? statistics.currentUuid);
  return (
    wasPrimaryLast && (sameUuid(stored, superblock.currentUuid) || remembers(lineageOf(superblock), recorded))
  );
}

/** A diskless node takes its first UUID only with quorum. A disk that was about to be resynced attaches with its former UUID. */
const exposesPeersData = ({ peerDevices, exposedUuid }: Device): boolean =>
  exposedUuid !== 0n && peerDevices.some(servesData);

const upToDateIn = ({ snapshot }: ResourceRecord): DeviceSnapshot[] =>
  snapshot.devices.filter(({ info }) => info.disk === DiskState.UpToDate);

const MISSED_PROMOTION = 'a peer may have been promoted meanwhile';

const diskKey = ({ peerNodeId, device }: PeerDevice): string => `${peerNodeId}/${device.vnr}`;

/** A disk right after its attach. */
interface AttachedDisk {
  uuid: bigint;
  /** If no write has completed under `uuid`: the UUID before it, which stands for the same data. */
  readonly predecessor: bigint | undefined;
  readonly written: number;
}

export class SameData {
  /** Why the data may have changed. */
  doubt: string | undefined;
  private seen: Resource | undefined;
  /** `ResourceTwopc.missedPromotions` when this check began. */
  private missedPromotions = 0;
  /** For each minor whose users saw the data of the local disk. */
  private readonly attached = new Map<number, AttachedDisk>();
  /** The peers' disks that were attached anew, by `diskKey`. A restarted peer says so only in its first handshake. */
  readonly attachedAnew: Set<string>;
  /** The minors whose own disk has failed since the restart. */
  readonly failed = new Set<number>();
  /** The minors whose own disk has been a sync target since the restart. */
  private readonly resynced = new Set<number>();
  private onOwnDisk: readonly DeviceSnapshot[];

  constructor(private readonly before: ResourceRecord) {
    this.doubt = before.doubt;
    this.onOwnDisk = upToDateIn(before);
    const detached = before.snapshot.connections.flatMap(({ peerNodeId, peerDevices }) =>
      peerDevices.filter(({ info }) => isDetached(info.disk)).map(({ volume }) => `${peerNodeId}/${volume}`),
    );
    this.attachedAnew = new Set([...(before.attachedAnew ?? []), ...detached]);
  }

  private get hasMissedPromotion(): boolean {
    return (this.seen?.twopc.missedPromotions ?? 0) > this.missedPromotions;
  }
  /**
   * The next daemon could not find this doubt again: a peer that was promoted with our vote creates no new current UUID, and one that it
   * does create looks like our own.
   */
  get doubtAfterCrash(): string | undefined {
    const remote = this.seen?.twopc.remote;
    const mayHaveAgreed = this.hasMissedPromotion || (remote !== undefined && isFarPromotion(remote));
    return this.doubt ?? (mayHaveAgreed ? MISSED_PROMOTION : undefined);
  }
  get hasLostDisk(): boolean {
    return this.onOwnDisk.length < upToDateIn(this.before).length;
  }
  get areDisksAttached(): boolean {
    return this.seen !== undefined && this.attached.size === this.onOwnDisk.length;
  }
  isOnOwnDisk({ minor }: Device): boolean {
    return this.onOwnDisk.some((device) => device.minor === minor);
  }
  /** All data have been compared with the record: own disks are attached, and peers serve the other volumes. */
  isVerified({ devices, now }: Resource): boolean {
    const isServed = (device: Device): boolean =>
      this.isOnOwnDisk(device) ||
      (exposesPeersData(device) && !this.mayLackUnflushed(device) && !this.awaitsResync(device));
    return this.areDisksAttached && (now.role === Role.Primary || devices.every(isServed));
  }

  /** The disks that were verified have left during the promotion, and one that was attached anew has taken their place. */
  hasUnverifiedData(device: Device): boolean {
    return !this.isOnOwnDisk(device) && device.hasData && this.mayLackUnflushed(device);
  }

  /** Continues without a failed disk of `onOwnDisk` if a peer has every completed write. That peer must then have the exposed UUID. */
  doWithout(device: Device): boolean {
    this.failed.add(device.minor);
    const isSynchronous = device.resource.connections.every(({ options }) => options.protocol === 'C');
    if (!hadUpToDatePeer(this.before, device.vnr) || !isSynchronous) return false;
    this.onOwnDisk = this.onOwnDisk.filter(({ minor }) => minor !== device.minor);
    this.attached.delete(device.minor);
    return true;
  }

  giveUp(reason: string): void {
    this.doubt ??= reason;
  }
  look(resource: Resource | undefined): void {
    if (this.seen !== undefined && resource !== this.seen) this.giveUp('it was taken down');
    if (resource === undefined) return;
    if (this.seen === undefined) this.missedPromotions = resource.twopc.missedPromotions;
    this.seen = resource;
    if (this.hasMissedPromotion) this.giveUp(MISSED_PROMOTION);
    for (const peer of resource.connections) {
      if (peer.now.peerRole === Role.Primary) this.giveUp(`${peer.name} was promoted meanwhile`);
      // A node that has taken its role back cannot connect to its successor, and learns of it only by the refusal.
      if (peer.refusal?.kind === 'two-primaries') this.giveUp('a peer was promoted meanwhile');
      if (peer.refusal?.kind === 'primary-is-older') this.giveUp('a peer has newer data');
      if (hasDiverged(peer)) this.giveUp('a peer has different data');
    }
    for (const device of resource.devices) {
      for (const peer of device.peerDevices)
        if (isDetached(peer.now.pdsk) || wasRestarted(peer)) this.attachedAnew.add(diskKey(peer));
      if (device.now.disk === DiskState.Inconsistent) this.resynced.add(device.minor);
      const before = this.onOwnDisk.find(({ minor }) => minor === device.minor);
      this.doubt ??= before === undefined ? this.doubtOfPeers(device) : this.doubtOfDisk(before, device);
    }
  }
  private doubtOfDisk(before: DeviceSnapshot, device: Device): string | undefined {
    const { minor, now, backing, io, resource } = device;
    const first = this.attached.get(minor);
    if (backing === undefined || now.disk <= DiskState.Negotiating)
      return first === undefined || this.doWithout(device) ? undefined : `minor ${minor} has lost its disk`;

    const uuid = backing.superblock.currentUuid;
    const writtenByUsers = io.writtenSectors - io.resyncWrittenSectors;
    if (first === undefined && isDiskOf(this.before, before, backing))
      this.attached.set(minor, { uuid, predecessor: predecessorOfUnused(device), written: writtenByUsers });
    // The unused UUID has been withdrawn.
    if (first?.predecessor !== undefined && sameUuid(uuid, first.predecessor)) first.uuid = uuid;
    if (now.disk < DiskState.Consistent && !this.getsOwnWritesBack(device)) return 'a peer has newer data';
    if (first === undefined)
      return this.attached.has(minor) ? undefined : `the disk of minor ${minor} has different data`;
    if (writtenByUsers !== first.written) return 'its disk was written to meanwhile';
    // Only this node's own promotion may change the current UUID.
    return sameUuid(uuid, first.uuid) || resource.isPrimary ? undefined : 'a peer has newer data';
  }
  /**
   * A peer that was still writing at the crash, or was resynced since, has out-of-sync bits of its own, and may become the sync source.
   * That is harmless: under protocol C it has every completed write, and with the same current UUID it has no others.
   */
  private getsOwnWritesBack({ minor, peerDevices }: Device): boolean {
    const sources = peerDevices.filter(({ now }) => isOrBecomesSyncTarget(now.repl));
    const hasAll = (peer: PeerDevice): boolean =>
      (peerDiskOf(this.before, peer) === DiskState.UpToDate || peer.now.pdsk === DiskState.UpToDate) &&
      peer.connection.options.protocol === 'C' &&
      !peerSays(peer, UUID_FLAG.MAY_LACK_WRITES) &&
      reportsUuid(peer, this.attached.get(minor)?.uuid ?? 0n);
    return allOfSome(sources, hasAll);
  }
  /** A node that writes without a diskless Primary creates a new current UUID first, and a Secondary exposes what its peers have. */
  private doubtOfPeers(device: Device): string | undefined {
    const { minor, exposedUuid, resource, peerDevices } = device;
    if (resource.isPrimary) return undefined;
    // A later resync of our disk would not undo that.
    if (this.isBackWithOwnData(device) && peerDevices.some(({ now }) => isOrBecomesSyncSource(now.repl)))
      return `the failed disk of minor ${minor} has resynced a peer, and may lack unflushed writes`;
    if (!exposesPeersData(device)) return undefined;
    if (this.mayLackUnflushed(device) && this.missingPeers(resource, ConnectionState.Connected).length === 0)
      return 'each disk with its data was attached anew, and may lack unflushed writes';
    const recorded = volumeOf(this.before, minor)?.exposedUuid;
    return recorded !== undefined && sameUuid(fromHex64(recorded), exposedUuid)
      ? undefined
      : 'a peer has newer data';
  }

  /** A disk that lost its cache counts as UpToDate until an intact one resyncs it. A flush would succeed despite the missing writes. */
  private awaitsResync({ peerDevices }: Device): boolean {
    const servers = peerDevices.filter(servesData);
    const differs = ({ uuids }: PeerDevice): boolean =>
      servers.some(({ peerNodeId }) => uuids?.bitmapUuids[peerNodeId] !== 0n);
    const isBehind = (peer: PeerDevice): boolean => this.attachedAnew.has(diskKey(peer)) && differs(peer);
    return this.before.snapshot.info.role === Role.Primary && servers.some(isBehind);
  }

  /** The writes that a diskless Primary retained were lost with its daemon. Only a disk that has stayed attached still has them. */
  private mayLackUnflushed(device: Device): boolean {
    if (this.before.snapshot.info.role !== Role.Primary) return false;
    if (this.isBackWithOwnData(device)) return true;
    const isNew = (peer: PeerDevice): boolean =>
      this.attachedAnew.has(diskKey(peer)) ||
      // This peer may have been resynced from a disk that lost its cache.
      (peerDiskOf(this.before, peer) !== DiskState.UpToDate && peerMayLackWrites(peer));
    return device.peerDevices.filter(servesData).every(isNew);
  }
  /** The disk of a former Primary has failed, and is UpToDate again without a resync. */
  private isBackWithOwnData({ now, minor }: Device): boolean {
    const wasPrimary = this.before.snapshot.info.role === Role.Primary;
    return wasPrimary && now.disk === DiskState.UpToDate && !this.resynced.has(minor);
  }

  /** The peers that have not finished their handshake yet, among those whose connection state was `least` or better before. */
  missingPeers(resource: Resource | undefined, least: ConnectionState): readonly string[] {
    const back = (resource?.connections ?? []).filter(isBack).map(({ peerNodeId }) => peerNodeId);
    return this.before.snapshot.connections
      .filter(({ info, peerNodeId }) => info.connection >= least && !back.includes(peerNodeId))
      .map(({ name, peerNodeId }) => name || `node ${peerNodeId}`);
  }
}
