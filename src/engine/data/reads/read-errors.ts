/**
 * Blocks that our disk cannot read are fetched from the peers and written back, which makes a drive replace the sectors. The
 * policy on-io-error (engine.md 9.3) applies only if that fails, or errors pile up. The kernel module applies it at once.
 */
import { type BackingDevice } from '../../disk/backing-device';
import { logLine } from '../../model/object-log';
import { type Device } from '../../model/objects';
import { type SectorRange, without } from '../../model/sector-range';
import { handleDiskError } from '../disk/disk-errors';
import {
  RangeWatch,
  readOwnCopy,
  readPeerCopies,
  rewriteOwnCopy,
  upToDateBacking,
  upToDatePeers,
} from './copies';

const BLOCK_SECTORS = 8;
/** More errors than this within so many milliseconds are those of a dying disk. */
const [MOST_ERRORS, ERRORS_COUNT_FOR] = [64, 600_000];
/** While a block is being written, or the peers do not agree on it; milliseconds between them. */
const [TRIES, PAUSE] = [50, 100];

const repairs = new WeakMap<BackingDevice, Repairs>();

/** `place`: who has noticed it, for the log. True if the disk stays, and the range is about to be readable. */
export function handleReadError(
  device: Device,
  backing: BackingDevice,
  range: SectorRange,
  place: string,
): boolean {
  const known = repairs.get(backing) ?? new Repairs(device, backing);
  repairs.set(backing, known);
  return known.add(range, place);
}

/** One block after the other, because a disk does not say which part of a request it cannot read. */
class Repairs {
  /** Of whole blocks; the first one is being worked on. */
  private suspects: (SectorRange & { readonly place: string })[] = [];
  /** Scheduler times. */
  private errors: number[] = [];

  constructor(
    private readonly device: Device,
    private readonly backing: BackingDevice,
  ) {}

  add({ sector, sectors }: SectorRange, place: string): boolean {
    const first = sector - (sector % BLOCK_SECTORS);
    const end = Math.min(this.device.size, Math.ceil((sector + sectors) / BLOCK_SECTORS) * BLOCK_SECTORS);
    const suspect = { sector: first, sectors: end - first, place };
    if (without(suspect, this.suspects).length === 0) return true;
    this.suspects.push(suspect);
    if (!this.isPossible || !this.countError()) return this.giveUp();
    if (this.suspects.length === 1) this.look(suspect, first, TRIES);
    return true;
  }
  private get isPossible(): boolean {
    const { device, backing } = this;
    return upToDateBacking(device) === backing && !backing.aborted && upToDatePeers(device).length > 0;
  }
  /** False if it is one too many. */
  private countError(): boolean {
    const now = this.device.resource.host.ports.scheduler.now();
    this.errors = [...this.errors.filter((time) => now - time < ERRORS_COUNT_FOR), now];
    if (this.errors.length <= MOST_ERRORS) return true;
    logLine(
      this.device,
      'error',
      `More than ${MOST_ERRORS} read errors in ${ERRORS_COUNT_FOR / 60_000} minutes.`,
    );
    return false;
  }
  private giveUp(): false {
    const { device, backing } = this;
    for (const { sector, sectors, place } of device.backing === backing ? this.suspects : []) {
      backing.setInAllSlots(sector, sectors);
      handleDiskError(device, place, 'data');
    }
    this.suspects = [];
    return false;
  }

  private look(suspect: SectorRange, sector: number, tries: number): void {
    if (this.suspects[0] !== suspect) return;
    const sectors = Math.min(BLOCK_SECTORS, suspect.sector + suspect.sectors - sector);
    if (sectors <= 0) {
      this.suspects.shift();
      const [next] = this.suspects;
      return next && this.look(next, next.sector, TRIES);
    }
    const goOn = (): void => this.look(suspect, sector + sectors, TRIES);
    const tryAgain = (): void => this.look(suspect, sector, tries - 1);
    this.isReadable({ sector, sectors }, goOn, () => {
      if (tries === 0) this.giveUp();
      else this.fetch({ sector, sectors }, goOn, tryAgain);
    });
  }
  private isReadable({ sector, sectors }: SectorRange, yes: () => void, no: () => void): void {
    if (!this.isPossible) return void this.giveUp();
    readOwnCopy(this.backing, sector, new Uint8Array(sectors * 512), (bytes) => (bytes ? yes() : no()));
  }
  /** Peers that differ give nothing: a copy of the wrong one would make it the majority. */
  private fetch(block: SectorRange, repaired: () => void, tryAgain: () => void): void {
    const { device } = this;
    const watch = new RangeWatch(device, block);
    readPeerCopies(device, block, (copies) => {
      const [data, ...others] = [...copies.values()].filter((bytes) => bytes !== undefined);
      const isQuiet = watch.quietness()(block);
      watch.close();
      if (!this.isPossible) this.giveUp();
      else if (data && isQuiet && others.every((other) => other.every((byte, at) => byte === data[at])))
        this.writeBack(block, data, repaired);
      else device.resource.host.ports.scheduler.after(PAUSE, { onTimer: tryAgain });
    });
  }
  private writeBack(block: SectorRange, data: Uint8Array, repaired: () => void): void {
    const { device, backing } = this;
    const confirmed = (): void => {
      logLine(device, 'warning', `Read error repaired from a peer: sector ${block.sector}+${block.sectors}`);
      if (this.countError()) repaired();
      else this.giveUp();
    };
    const failed = (): void => void this.giveUp();
    rewriteOwnCopy(device, backing, block.sector, data, (error) =>
      error === 0 ? this.isReadable(block, confirmed, failed) : failed(),
    );
  }
}
