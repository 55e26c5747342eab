/**
 * The data of the reads and writes that a front end has taken from the kernel. Write-back offers 64 MiB at once, which no disk needs
 * to be busy, and which wait better in the page cache than in the daemon.
 */

const MOST_BYTES = 12 << 20;
/** Milliseconds. While I/O is suspended no room comes, and FUSE has other requests to answer behind those that wait. */
const PATIENCE = 500;

export class TakenBytes {
  /** No further request is to be taken until `onRoom`. */
  isFull = false;
  private bytes = 0;
  private isStuck = false;
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly onRoom: () => void) {}

  add(bytes: number): void {
    this.bytes += bytes;
    if (this.bytes < MOST_BYTES || this.isFull || this.isStuck) return;
    this.isFull = true;
    this.timer = setTimeout(() => this.open(true), PATIENCE).unref();
  }
  remove(bytes: number): void {
    this.bytes -= bytes;
    if ((this.isFull || this.isStuck) && this.bytes <= (MOST_BYTES * 2) / 3) this.open(false);
  }
  private open(isStuck: boolean): void {
    clearTimeout(this.timer);
    this.isFull = false;
    this.isStuck = isStuck;
    this.onRoom();
  }
}
