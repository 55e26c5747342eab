/**
 * Disks that are devices of this same host: stacked resources. They are reached within the daemon, without the block
 * device: reading that one here would wait for an answer that only we can give.
 */
import {
  type ExportedDevice,
  type IoWaiter,
  type Opener,
  type OpenWaiter,
} from '../../engine/application-io';
import {
  Errno,
  type Disk,
  type DiskOpenWaiter,
  type Disks,
  type DiskWaiter,
  type ErrnoCode,
  type SeekWaiter,
} from '../../engine/ports';
import { giveBack, pooledCopy, pooledMemory } from '../../engine/disk/buffer-pool';
import { type InputQueue } from '../network/input-queue';
import { deviceAt, type OwnDevices } from './device-at';

interface Held {
  claim: string;
  users: number;
}

class StackedDisk implements Disk {
  readonly discardZeroes = false;
  readonly canDiscard = true;
  readonly discardGranularity = 512;
  private isAbandoned = false;
  private inFlight = 0;
  private whenIdle: (() => void) | undefined;

  constructor(
    readonly path: string,
    private readonly device: ExportedDevice,
    private readonly opener: Opener,
    private readonly queue: InputQueue,
    private readonly release: () => void,
    private readonly keepFromOthers: () => void,
  ) {}

  get blockSize(): number {
    return this.device.blockSize;
  }
  get size(): number {
    return this.device.size;
  }
  /** The upper device goes on in an input of its own, not within the lower one's. */
  private then(waiter: DiskWaiter): IoWaiter {
    this.inFlight++;
    return {
      onIoDone: (error: ErrnoCode) =>
        this.queue.later(() => {
          if (--this.inFlight === 0) this.whenIdle?.();
          waiter.onDiskDone(error);
        }),
    };
  }
  /** Data go through buffers of our own: the lower device may be suspended for longer than the upper one waits. */
  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    const own = pooledMemory(into.length);
    const onDiskDone = (error: ErrnoCode): void => {
      if (error === 0 && !this.isAbandoned) into.set(own);
      giveBack(own);
      waiter.onDiskDone(error);
    };
    this.opener.read(offset, own, this.then({ onDiskDone }));
  }
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    const own = pooledCopy(from);
    const onDiskDone = (error: ErrnoCode): void => {
      giveBack(own);
      waiter.onDiskDone(error);
    };
    this.opener.write(offset, own, fua, this.then({ onDiskDone }));
  }
  flush(waiter: DiskWaiter): void {
    this.opener.flush(this.then(waiter));
  }
  discard(offset: number, length: number, waiter: DiskWaiter): void {
    this.opener.discard(offset, length, this.then(waiter));
  }
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    this.opener.zeroOut(offset, length, mayUnmap, this.then(waiter));
  }
  refreshSize(waiter: DiskWaiter): void {
    this.queue.later(() => waiter.onDiskDone(0));
  }
  seek(offset: number, what: 'data' | 'hole', waiter: SeekWaiter): void {
    this.queue.later(() => waiter.onFound(what === 'data' ? offset : this.size));
  }
  abandon(waiter: DiskWaiter): void {
    this.isAbandoned = true;
    this.keepFromOthers();
    this.queue.later(() => waiter.onDiskDone(0));
  }
  close(waiter: DiskWaiter): void {
    this.whenIdle = () => {
      this.opener.close();
      this.release();
    };
    if (this.inFlight === 0) this.whenIdle();
    this.queue.later(() => waiter.onDiskDone(0));
  }
}

export class StackedDisks implements Disks {
  private readonly held = new Map<number, Held>();
  /** Paths that named a device of this host when they were opened last, with that device. */
  readonly ownPaths = new Map<string, ExportedDevice>();

  constructor(
    private readonly below: Disks,
    private readonly own: OwnDevices<ExportedDevice>,
    private readonly queue: InputQueue,
  ) {}

  open(file: string, claim: string, waiter: DiskOpenWaiter): void {
    void deviceAt(file, this.own).then((device) =>
      this.queue.input(() => {
        this.ownPaths.delete(file);
        if (device !== undefined) this.ownPaths.set(file, device);
        if (device === undefined) this.below.open(file, claim, waiter);
        else this.openOwn(device, file, claim, waiter);
      }),
    );
  }
  private openOwn(device: ExportedDevice, file: string, claim: string, waiter: DiskOpenWaiter): void {
    const held = this.held.get(device.minor) ?? { claim, users: 0 };
    if (held.claim !== claim) {
      this.queue.later(() => waiter.onDiskOpenFailed({ kind: 'claimed' }));
      return;
    }
    held.users++;
    this.held.set(device.minor, held);
    const release = (): void => {
      if (--held.users === 0) this.held.delete(device.minor);
    };
    const opened: OpenWaiter = {
      onOpened: (opener) => {
        const disk = new StackedDisk(
          file,
          device,
          opener,
          this.queue,
          release,
          () => (held.claim = 'abandoned'),
        );
        this.queue.later(() => waiter.onDiskOpened(disk));
      },
      onOpenFailed: (errno) => {
        release();
        const failure =
          errno === Errno.EBUSY ? ({ kind: 'claimed' } as const) : { kind: 'cannot-open' as const, errno };
        this.queue.later(() => waiter.onDiskOpenFailed(failure));
      },
    };
    device.open({ command: 'drbdd', pid: process.pid }, true, false, opened);
  }
}
