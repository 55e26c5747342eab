/** The disks of a simulated host, which can hang or run full until they are repaired. */
import { DiskInFront } from '../../src/daemon/disk/disk-in-front';
import { type Disk, type Disks, type DiskWaiter, Errno, type Scheduler } from '../../src/engine/ports';

/** Milliseconds between two looks of a request that hangs. */
const LOOK = 500;

export interface DiskTrouble {
  kind: 'hangs' | 'full' | undefined;
}

class TroubledDisk extends DiskInFront {
  private isAbandoned = false;

  constructor(
    disk: Disk,
    private readonly trouble: DiskTrouble,
    private readonly scheduler: Scheduler,
  ) {
    super(disk);
  }
  private whenItAnswers(work: () => void): void {
    if (this.isAbandoned) return;
    if (this.trouble.kind !== 'hangs') work();
    else this.scheduler.after(LOOK, { onTimer: () => this.whenItAnswers(work) });
  }
  override read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    this.whenItAnswers(() => super.read(offset, into, waiter));
  }
  override write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    if (this.trouble.kind === 'full')
      this.scheduler.after(0, { onTimer: () => waiter.onDiskDone(Errno.ENOSPC) });
    else this.whenItAnswers(() => super.write(offset, from, fua, waiter));
  }
  override flush(waiter: DiskWaiter): void {
    this.whenItAnswers(() => super.flush(waiter));
  }
  override abandon(waiter: DiskWaiter): void {
    this.isAbandoned = true;
    super.abandon(waiter);
  }
}

export const troubledDisks = (disks: Disks, trouble: DiskTrouble, scheduler: Scheduler): Disks => ({
  open: (path, claim, waiter) =>
    disks.open(path, claim, {
      onDiskOpened: (disk) => waiter.onDiskOpened(new TroubledDisk(disk, trouble, scheduler)),
      onDiskOpenFailed: (failure) => waiter.onDiskOpenFailed(failure),
    }),
});
