/** The backing disk of one volume on one node, with internal meta-data, as drbdmeta sees it. */
import { takeBases } from '../../metadata/bitmap-basis';
import { bitmapBytePosition } from '../../metadata/bitmap-geometry';
import { INDEX_INTERNAL } from '../../metadata/layout';
import { encodeSuperblock09, type Superblock09 } from '../../metadata/superblock-09';
import { DeviceFlag, PeerFlag } from '../../metadata/superblock-flags';
import {
  applyActivityLog,
  bitmapReader,
  createMetadata,
  diskSizeFor,
  followLastKnownSize,
  layoutFor,
  type MetadataPlace,
  readSuperblock,
} from '../metadata-tool';
import { type DiskMedium } from '../world/disk-medium';
import { type DiskFaults, healthyDisk } from '../world/simulated-disk';
import { type DiskClaims } from './engine-view';
import { type Node } from './node';
import { StoredMetaData } from './stored-meta-data';
import { Violation } from './violation';

type Found = Readonly<Superblock09> | { readonly defect: string };

const DAY_ZERO_UUID = 0xda70_da70_da70_da70n;

export class NodeDisk implements MetadataPlace {
  readonly index = INDEX_INTERNAL;
  medium!: DiskMedium;
  faults!: DiskFaults;
  private lastRead: { readonly version: number; readonly found: Found } | undefined;
  stored!: StoredMetaData;
  /** Hears of every write, also after the disk was replaced. */
  listener: DiskMedium['listener'];
  /** Sizes that it had before, the last one first: there tools look for meta-data that did not follow. */
  private formerSizes: number[] = [];
  private mishap: 'mixed-up' | 'shortened' | undefined;

  constructor(
    private readonly node: Node,
    readonly path: string,
  ) {
    this.replace(diskSizeFor(node.cluster.hardware.dataSectors, this.maxPeers));
  }

  private get maxPeers(): number {
    const { isThin, nodes, slots } = this.node.cluster.layout;
    return slots ?? (isThin === true ? 7 : Math.max(1, nodes.length - 1));
  }

  /** A new disk of so many bytes, after `create-md`. */
  replace(size = this.medium.size): void {
    const { machine, cluster } = this.node;
    this.medium = machine.addDisk(this.path, size, cluster.garbage ? cluster.garbage.u32() | 1 : 0);
    this.medium.listener = (offset, length) => this.listener?.(offset, length);
    this.mishap = undefined;
    [this.faults, this.lastRead, this.formerSizes] = [machine.faults(this.path), undefined, []];
    this.stored = new StoredMetaData(this.medium, () => this.sizeOfMetadata);
    createMetadata(this, this.maxPeers);
    if (cluster.layout.isThin === true) this.setDayZero(cluster.world.now() === 0);
  }

  /** Only the first disks of a resource are UpToDate. */
  private setDayZero(isUpToDate: boolean): void {
    const fresh = readSuperblock(this);
    if ('defect' in fresh) throw new Violation(`meta-data of ${this.node.name}: ${fresh.defect}`);
    const flags = fresh.flags | (isUpToDate ? DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE : 0);
    const at = layoutFor(this.medium.size, this.index, fresh).superblockByte;
    this.medium.writeNow(at, encodeSuperblock09({ ...fresh, currentUuid: DAY_ZERO_UUID, flags }));
  }

  get fails(): boolean {
    const { readError, writeError, flushError } = this.faults;
    return (
      readError + writeError + flushError > 0 ||
      this.medium.hanging !== undefined ||
      this.mishap !== undefined
    );
  }

  /** Until `mend`, its path leads to a clone that has been another resource's: the same UUIDs, and other data. */
  mixUp(): boolean {
    const { medium, superblock, node, path } = this;
    if ('defect' in superblock || this.formerSizes.length > 0) return false;
    const clone = node.machine.addDisk(path, medium.size);
    const { superblockByte } = layoutFor(medium.size, this.index, superblock);
    clone.writeNow(0, medium.readNow(0, medium.size).fill(0x5a, 0, superblock.effectiveSize * 512));
    clone.writeNow(
      superblockByte,
      encodeSuperblock09({ ...superblock, label: { resource: 'clone', volume: 0 } }),
    );
    applyActivityLog({ medium: clone, index: this.index });
    this.mishap = 'mixed-up';
    return true;
  }

  /** The daemon fails all I/O to such a file, and its meta-data are gone. So `mend` has to replace it. */
  shorten(): boolean {
    Object.assign(this.faults, { readError: 1, writeError: 1, flushError: 1, losesCache: true });
    this.mishap = 'shortened';
    return true;
  }

  get isShortened(): boolean {
    return this.mishap === 'shortened';
  }

  mend(): void {
    const { node, path, medium, faults } = this;
    if (this.isShortened) return void (node.machine.holdsOpen(path) || this.replace());
    if (this.mishap === 'mixed-up') node.machine.putDisk(path, { medium, faults });
    this.mishap = undefined;
    Object.assign(this.faults, healthyDisk());
    this.medium.stopHanging();
  }

  /** As after `lvextend`, the new storage holds something else on each node. */
  grow(bytes: number): void {
    const { medium, node } = this;
    this.formerSizes.unshift(medium.size);
    medium.grow(bytes);
    medium.write(medium.size - bytes, 512, new Uint8Array(512).fill(node.nodeId + 1), true);
  }

  /** The superblock on the medium, or what is wrong with it. */
  get superblock(): Found {
    const { version } = this.medium;
    if (this.lastRead?.version !== version)
      this.lastRead = { version, found: readSuperblock(this, this.sizeOfMetadata) };
    return this.lastRead.found;
  }

  /** The current UUID on the medium, without its lowest bit (engine.md 0). */
  get currentUuid(): bigint | undefined {
    const { superblock } = this;
    return 'defect' in superblock ? undefined : superblock.currentUuid & ~1n;
  }

  /** What its node remembers of the others' disks, or it does itself while detached. Undefined: unknown at the moment. */
  get claims(): DiskClaims | undefined {
    const { engine, layout, machine } = this.node;
    if (layout.diskless) return undefined;
    if (engine?.hasDisk) return engine.claims;
    // Where the disk has grown, tools look elsewhere first.
    const superblock = readSuperblock(this);
    if (machine.openDisks > 0 || 'defect' in superblock) return undefined;
    // What its activity log names is out of sync when it starts: all of so small a disk.
    if ((superblock.flags & DeviceFlag.PRIMARY_IND) !== 0) return undefined;
    const read = bitmapReader(this, superblock);
    // Meta-data that were cut off on their way to another place demand a full sync.
    const needsFullSync = (index: number): boolean =>
      superblock.peers.some((slot) => slot.bitmapIndex === index && (slot.flags & PeerFlag.FULL_SYNC) !== 0);
    return {
      superblock,
      bases: takeBases(superblock),
      size: superblock.effectiveSize,
      isSet: (slot, block) => {
        const { byte, mask } = bitmapBytePosition(block, slot, superblock.bmMaxPeers);
        return (read(byte) & mask) !== 0 || needsFullSync(slot);
      },
      isPartial: () => true,
      isUndecided: () => false,
    };
  }

  /** The size at whose end the meta-data lie. */
  private get sizeOfMetadata(): number {
    const { medium, formerSizes } = this;
    if (formerSizes.length === 0) return medium.size;
    return (
      [medium.size, ...formerSizes].find((size) => !('defect' in readSuperblock(this, size))) ?? medium.size
    );
  }

  /** What drbdadm runs before an attach: `check-resize` and `apply-al`. */
  prepare(): void {
    const size = this.sizeOfMetadata;
    if (size !== this.medium.size) followLastKnownSize(this, size);
    const applied = applyActivityLog(this);
    if ('defect' in applied) throw new Violation(`meta-data of ${this.node.name}: ${applied.defect}`);
  }
}
