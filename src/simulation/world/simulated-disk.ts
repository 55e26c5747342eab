import {
  Errno,
  type Disk,
  type DiskOpenFailure,
  type DiskOpenWaiter,
  type Disks,
  type DiskWaiter,
  type SeekWaiter,
} from '../../engine/ports';
import { AsideBuffer } from './aside-buffer';
import { type CachedWrite, type DiskMedium } from './disk-medium';
import { HostEvent, type HostLife } from './host-life';
import { type RandomStream } from './random-stream';
import { type World } from './world';

/** What may go wrong with one disk; probabilities per operation. */
export interface DiskFaults {
  readError: number;
  writeError: number;
  flushError: number;
  /** A failed write changes nothing, and any failure loses the cache: as with a disk that has lost its own power. */
  losesCache: boolean;
  /** Milliseconds a usual operation takes at most; some take ten times as long. */
  slowest: number;
  /** Further milliseconds for a read that starts now. */
  readDelay?: () => number;
  /** The disk has checksums, as btrfs or dm-integrity: a sector filled with this byte is damaged, and its 4 KiB cannot be read. */
  damagedFill?: number;
}
export const healthyDisk = (): DiskFaults => ({
  readError: 0,
  writeError: 0,
  flushError: 0,
  losesCache: false,
  slowest: 0.4,
});

interface DiskRandom {
  readonly usual: RandomStream;
  /** For reads that are to change nothing else. */
  readonly aside: RandomStream;
}

type DiskAction = 'read' | 'write' | 'flush' | 'discard' | 'zero-out' | 'refresh-size' | 'answer' | 'close';

class DiskOperation extends HostEvent {
  flushMark = 0;
  constructor(
    life: HostLife,
    readonly disk: SimulatedDisk,
    readonly action: DiskAction,
    readonly offset: number,
    readonly length: number,
    public bytes: Uint8Array | undefined,
    readonly fua: boolean,
    readonly waiter: DiskWaiter,
  ) {
    super(life);
  }
  protected override handle(): void {
    this.disk.complete(this);
  }
}

/** An opened simulated disk. Operations take effect when they complete, in any order. */
export class SimulatedDisk implements Disk {
  readonly discardZeroes = true;
  readonly discardGranularity = 512;
  readonly canDiscard = true;
  size: number;
  private readonly inFlight = new Set<DiskOperation>();

  private closed = false;
  abandoned = false;

  constructor(
    readonly medium: DiskMedium,
    private readonly faults: DiskFaults,
    private readonly life: HostLife,
    private readonly world: World,
    private readonly random: DiskRandom,
    private readonly whenClosed: () => void,
  ) {
    this.size = medium.size;
  }
  get path(): string {
    return this.medium.path;
  }
  get needsWriteBack(): boolean {
    return this.medium.needsWriteBack;
  }
  get isOutOfRoom(): boolean {
    return this.medium.isOutOfRoom;
  }
  get blockSize(): number {
    return this.medium.blockSize;
  }

  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    this.start('read', offset, into.length, into, false, waiter);
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    this.start('write', offset, from.length, from, fua, waiter);
  }
  flush(waiter: DiskWaiter): void {
    this.start('flush', 0, 0, undefined, false, waiter);
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.start('discard', offset, length, undefined, false, waiter);
  }
  zeroOut(offset: number, length: number, _mayUnmap: boolean, waiter: DiskWaiter): void {
    this.start('zero-out', offset, length, undefined, false, waiter);
  }
  refreshSize(waiter: DiskWaiter): void {
    if (!this.life.alive) return;
    if (this.closed) throw new Error(`${this.path}: size asked for after it was closed`);
    this.withoutMedium('refresh-size', waiter);
  }
  seek(offset: number, what: 'data' | 'hole', waiter: SeekWaiter): void {
    if (!this.life.alive) return;
    this.withoutMedium('answer', {
      onDiskDone: () => waiter.onFound(Math.min(this.medium.visible.seek(offset, what), this.size)),
    });
  }
  abandon(waiter: DiskWaiter): void {
    if (!this.life.alive) return;
    this.abandoned = true;
    for (const operation of this.inFlight) operation.bytes = operation.bytes?.slice();
    this.withoutMedium('answer', waiter);
  }
  /** The kernel knows it: the disk is not asked. */
  private withoutMedium(action: DiskAction, waiter: DiskWaiter): void {
    const operation = new DiskOperation(this.life, this, action, 0, 0, undefined, false, waiter);
    this.inFlight.add(operation);
    this.world.events.push(operation, this.world.now());
  }
  close(waiter: DiskWaiter): void {
    if (this.abandoned) this.withoutMedium('answer', waiter);
    else if (this.inFlight.size > 0) throw new Error(`${this.path} closed with operations in flight`);
    else this.start('close', 0, 0, undefined, false, waiter);
    this.closed = true;
  }

  private start(
    action: DiskAction,
    offset: number,
    length: number,
    bytes: Uint8Array | undefined,
    fua: boolean,
    waiter: DiskWaiter,
  ): void {
    if (!this.life.alive) return;
    if (this.closed) throw new Error(`${this.path}: ${action} after it was closed`);
    if (!(bytes instanceof AsideBuffer)) this.life.countCall();
    const isAligned = offset % this.blockSize === 0 && length % this.blockSize === 0;
    if (!isAligned || offset < 0 || offset + length > this.size)
      throw new Error(`${this.path}: ${action} of ${length} bytes at ${offset} is unaligned or out of range`);
    const operation = new DiskOperation(this.life, this, action, offset, length, bytes, fua, waiter);
    operation.flushMark = this.medium.flushMark;
    this.inFlight.add(operation);
    const random = this.randomFor(bytes);
    const slow = random.below(64) === 0 ? 10 : 1;
    const delay = action === 'read' ? (this.faults.readDelay?.() ?? 0) : 0;
    const takes = delay + 0.01 + random.fraction() * this.faults.slowest * slow;
    this.world.events.push(operation, this.world.now() + takes);
  }

  private randomFor(bytes: Uint8Array | undefined): RandomStream {
    return bytes instanceof AsideBuffer ? this.random.aside : this.random.usual;
  }

  /** The operation takes effect and its waiter is told. */
  complete(operation: DiskOperation): void {
    const { medium, world } = this;
    if (medium.hanging !== undefined && !['answer', 'refresh-size'].includes(operation.action))
      return void medium.hanging.push(() => world.events.push(operation, world.now() + 0.01));
    medium.operations++;
    this.inFlight.delete(operation);
    const error = this.apply(operation);
    if (this.abandoned && this.closed && this.inFlight.size === 0) this.whenClosed();
    const trace = this.world.trace;
    trace.number(operation.offset);
    trace.number(operation.length + error);
    if (operation.bytes !== undefined) trace.bytes(operation.bytes);
    trace.line(
      () =>
        `${this.life.hostName} disk ${this.path} ${operation.action}${operation.fua ? '+fua' : ''} ` +
        `${operation.offset}+${operation.length}${error === 0 ? '' : ` error ${error}`}`,
    );
    operation.waiter.onDiskDone(error);
  }

  private apply(operation: DiskOperation): number {
    const { medium, faults } = this;
    const random = this.randomFor(operation.bytes);
    switch (operation.action) {
      case 'read':
        if (faults.readError > 0 && random.chance(faults.readError)) return this.failure();
        if (this.isDamaged(operation)) return Errno.EIO;
        if (operation.bytes !== undefined) medium.visible.read(operation.offset, operation.bytes);
        return 0;
      case 'write':
      case 'discard':
      case 'zero-out': {
        const fails = faults.writeError > 0 && random.chance(faults.writeError);
        // A failed write may have changed the disk or not.
        if (fails && (faults.losesCache || random.chance(0.5))) return this.failure();
        medium.write(operation.offset, operation.length, operation.bytes, operation.fua && !fails);
        return fails ? Errno.EIO : 0;
      }
      case 'flush':
        if (faults.flushError > 0 && random.chance(faults.flushError)) return this.failure();
        medium.flushUpTo(operation.flushMark);
        return 0;
      case 'refresh-size':
        this.size = medium.size;
        return 0;
      case 'answer':
        return 0;
      case 'close':
        this.whenClosed();
        return 0;
    }
  }

  private isDamaged({ offset, length }: DiskOperation): boolean {
    const { unreadable, isDecayed } = this.medium;
    if (unreadable.values().some((at) => at < offset + length && at + 4096 > offset)) return isDecayed();
    const fill = this.faults.damagedFill;
    if (fill === undefined) return false;
    const from = offset - (offset % 4096);
    const bytes = this.medium.readNow(from, Math.ceil((offset + length) / 4096) * 4096 - from);
    for (let at = 0; at < bytes.length; at += 512)
      if (bytes[at] === fill && bytes.subarray(at, at + 512).every((byte) => byte === fill)) return true;
    return false;
  }

  private failure(): number {
    if (this.faults.losesCache) this.medium.loseCache();
    return Errno.EIO;
  }

  /** Writes the host had asked for and that had not completed when it stopped, oldest first. */
  interruptedWrites(): CachedWrite[] {
    return [...this.inFlight]
      .filter(({ action }) => action === 'write' || action === 'zero-out' || action === 'discard')
      .map(({ offset, length, bytes }) => ({ offset, length, bytes: bytes?.slice(), stable: false }));
  }
}

export interface DiskSlot {
  readonly medium: DiskMedium;
  readonly faults: DiskFaults;
}

/** The disks of one life of a host. */
export class SimulatedDisks implements Disks {
  private readonly claims = new Map<string, { readonly claim: string; opened: number }>();
  private readonly opened = new Set<SimulatedDisk>();
  /** By path. As in the daemon after a restart, a disk has its recorded size until the engine asks for the present one. */
  readonly recordedSizes = new Map<string, number>();

  constructor(
    private readonly slots: ReadonlyMap<string, DiskSlot>,
    private readonly life: HostLife,
    private readonly world: World,
    private readonly random: DiskRandom,
  ) {}

  open(path: string, claim: string, waiter: DiskOpenWaiter): void {
    if (!this.life.alive) return;
    this.life.countCall();
    const result = this.tryOpen(path, claim);
    const tell = (): void =>
      'kind' in result ? waiter.onDiskOpenFailed(result) : waiter.onDiskOpened(result);
    this.world.later(0.05, () => this.life.input(tell));
  }
  private tryOpen(path: string, claim: string): Disk | DiskOpenFailure {
    const slot = this.slots.get(path);
    if (slot === undefined) return { kind: 'cannot-open', errno: Errno.ENOENT };
    const held = this.claims.get(path) ?? { claim, opened: 0 };
    const hangs = [...this.opened].some((disk) => disk.path === path && disk.abandoned);
    if (held.claim !== claim || hangs) return { kind: 'claimed' };
    held.opened++;
    this.claims.set(path, held);
    const disk = new SimulatedDisk(slot.medium, slot.faults, this.life, this.world, this.random, () => {
      this.opened.delete(disk);
      if (--held.opened === 0) this.claims.delete(path);
    });
    disk.size = this.recordedSizes.get(path) ?? disk.size;
    this.recordedSizes.delete(path);
    this.opened.add(disk);
    return disk;
  }
  /** The power fails for all of them. */
  losePower(random: RandomStream): void {
    const interrupted = new Map<DiskMedium, CachedWrite[]>();
    for (const slot of this.slots.values()) interrupted.set(slot.medium, []);
    for (const disk of this.opened) interrupted.get(disk.medium)?.push(...disk.interruptedWrites());
    for (const [medium, writes] of interrupted) medium.losePower(random, writes);
  }
  /** The process is gone but the machine runs on: what the kernel was given is written. */
  loseProcess(random: RandomStream): void {
    for (const disk of this.opened) {
      for (const write of disk.interruptedWrites()) {
        if (random.chance(0.5)) disk.medium.write(write.offset, write.length, write.bytes, false);
      }
    }
  }
  isOpen(path: string): boolean {
    return this.claims.has(path);
  }

  get openCount(): number {
    return this.opened.size;
  }
}
