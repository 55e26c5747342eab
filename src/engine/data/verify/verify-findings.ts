/** What a verify finds, as it is logged (engine.md 12.9). */
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';

/** A run of blocks with the same finding, logged as one line. */
export class Finding {
  private start = -1;
  private end = -1;
  constructor(
    private readonly peerDevice: PeerDevice,
    private readonly text: string,
  ) {}
  add(sector: number, sectors: number): void {
    if (this.end !== sector) this.flush();
    if (this.start < 0) this.start = sector;
    this.end = sector + sectors;
  }
  /** Something else was found at `sector`, which may be far behind unless findings come `inOrder`. */
  endBefore(sector: number, inOrder: boolean): void {
    if (inOrder || sector === this.end) this.flush();
  }
  flush(): void {
    if (this.start >= 0)
      logLine(
        this.peerDevice,
        'warning',
        `${this.text}: start=${this.start}, size=${this.end - this.start} (sectors)`,
      );
    this.start = this.end = -1;
  }
}
