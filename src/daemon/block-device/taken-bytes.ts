/**
 * The data of the reads and writes that a front end has taken from the kernel. Write-back offers 64 MiB at once, which no disk needs
 * to be busy, and which wait better in the page cache than in the daemon.
 */
import { MemoryShare } from '../../engine/memory-budget';
import { hostMemory } from '../process/memory-limit';

const MOST_BYTES = 12 << 20;
/** Milliseconds. While I/O is suspended no room comes, and FUSE has other requests to answer behind those that wait. */
const PATIENCE = 500;

export class TakenBytes {
  /** No further request is to be taken until `onRoom`. */
  isFull = false;
  /** Only the device's share of the host's memory limits it. */
  private isStuck = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly onRoom: () => void,
    private readonly share = new MemoryShare(hostMemory),
  ) {}

  add(bytes: number): void {
    const { share } = this;
    share.add(bytes);
    if (this.isFull || (share.room > 0 && (share.held < MOST_BYTES || this.isStuck))) return;
    this.isFull = true;
    this.timer = setTimeout(
      () => (share.room > 0 ? this.open(true) : this.timer?.refresh()),
      PATIENCE,
    ).unref();
  }
  remove(bytes: number): void {
    const { share } = this;
    share.add(-bytes);
    if ((this.isFull || this.isStuck) && share.held <= (MOST_BYTES * 2) / 3 && share.room > 0)
      this.open(false);
  }
  private open(isStuck: boolean): void {
    clearTimeout(this.timer);
    this.isFull = false;
    this.isStuck = isStuck;
    this.onRoom();
  }
}
