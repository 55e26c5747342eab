/**
 * A disk with checksums or large sectors cannot write a part of a block that it cannot read (`Disk.write`). Such a block is
 * listed as lost and written whole, with zeros around the new sectors. The rest of it then comes from a peer, if one has it.
 */
import { type BackingDevice } from '../../disk/backing-device';
import { type Done, unlessFailed } from '../../disk/disk-batch';
import { type SectorRange } from '../../sector-range';
import { type DiskWaiter, Errno } from '../../ports';
import { onePer } from '../../one-per';

const BLOCK_SECTORS = 8;
/** Failed reads before the old data are given up. */
const READS = 3;

interface PartialWrite extends SectorRange {
  /** The data to write; empty for zeros. */
  readonly data: Uint8Array;
  readonly start: (part: SectorRange, done: Done) => void;
  readonly waiter: DiskWaiter;
}

export const isWholeBlocks = ({ sector, sectors }: SectorRange): boolean =>
  sector % BLOCK_SECTORS === 0 && sectors % BLOCK_SECTORS === 0;

/** Splits a range into up to three: a partial first block, the whole blocks, and a partial last block. */
function partsOf({ sector, sectors }: SectorRange): SectorRange[] {
  const end = sector + sectors;
  const first = Math.min(end, Math.ceil(sector / BLOCK_SECTORS) * BLOCK_SECTORS);
  const last = Math.max(first, end - (end % BLOCK_SECTORS));
  return [
    { sector, sectors: first - sector },
    { sector: first, sectors: last - first },
    { sector: last, sectors: end - last },
  ].filter((part) => part.sectors > 0);
}

export const partialWritesOf = onePer((backing: BackingDevice) => new PartialWrites(backing));

/** A write that the disk refused is repeated with no other in flight, or its zeros could overwrite another write to the same block. */
class PartialWrites {
  private running = 0;
  /** Writes that the disk has refused. The first is retried once no other write is in flight. */
  private readonly refused: PartialWrite[] = [];
  private readonly held: PartialWrite[] = [];

  constructor(private readonly backing: BackingDevice) {}

  add(write: PartialWrite): void {
    if (this.refused.length > 0) return void this.held.push(write);
    this.running++;
    write.start(write, (error) => {
      if (error === Errno.ENODATA) this.refused.push(write);
      if (--this.running === 0) this.goOn();
      if (error !== Errno.ENODATA) write.waiter.onDiskDone(error);
    });
  }
  private goOn(): void {
    const [write] = this.refused;
    if (write === undefined) return this.held.splice(0).forEach((held) => this.add(held));
    this.repeat(write, partsOf(write), (error) => {
      this.refused.shift();
      this.goOn();
      write.waiter.onDiskDone(error === Errno.ENODATA ? Errno.EIO : error);
    });
  }
  private repeat(write: PartialWrite, [part, ...rest]: readonly SectorRange[], done: Done): void {
    if (part === undefined) return done(0);
    const next = unlessFailed(done, () => this.repeat(write, rest, done));
    const plainly = (): void => write.start(part, next);
    if (isWholeBlocks(part)) return plainly();
    const first = part.sector - (part.sector % BLOCK_SECTORS);
    const lastBlock = (Math.floor(this.backing.dataDisk.size / 4096) - 1) * BLOCK_SECTORS;
    const replace = (): void => this.replace(first, write, part, next);
    // A disk that fails every read has no bad block, but a fault that may pass.
    this.readAny(Array<number>(READS).fill(first), plainly, () =>
      this.readAny([lastBlock, 0], replace, () => done(Errno.EIO)),
    );
  }
  private readAny([sector, ...rest]: readonly number[], reads: () => void, fails: () => void): void {
    if (sector === undefined) return fails();
    const onDiskDone: Done = (error) => (error === 0 ? reads() : this.readAny(rest, reads, fails));
    this.backing.dataDisk.read(sector * 512, new Uint8Array(4096), { onDiskDone });
  }

  private replace(sector: number, write: PartialWrite, part: SectorRange, done: Done): void {
    const { backing } = this;
    const block = { sector, sectors: BLOCK_SECTORS };
    if (!backing.seekCopy(block) || !backing.bad.addLost([block])) return done(Errno.EIO);
    const listedAt = backing.scheduler.now();
    const bytes = new Uint8Array(4096);
    const from = (part.sector - write.sector) * 512;
    bytes.set(write.data.subarray(from, from + part.sectors * 512), (part.sector - sector) * 512);
    const onDiskDone: Done = (error) => {
      if (error === 0) backing.seekCopy(block);
      done(error);
    };
    // A read that began before the block was listed must not get the zeros.
    const onTimer = (): void => {
      const { scheduler, dataDisk } = backing;
      if (dataDisk.watch.longestWait >= scheduler.now() - listedAt) scheduler.after(1, { onTimer });
      else
        dataDisk.write(sector * 512, bytes, true, backing.healing(part.sector, part.sectors, { onDiskDone }));
    };
    backing.writeSuperblock(unlessFailed(done, onTimer));
  }
}
