/** What the writers of superblock, bitmap and activity log share: one write at a time, and none while the meta-data move. */
import { type Task } from '../ports';
import { SingleTask } from '../single-task';
import { type MetaDataTarget } from './meta-data-target';

export abstract class MetaDataWriter implements Task {
  private isWriting = false;
  /** A move (move-meta-data.ts) waits for the write under way, and then holds the writer. */
  private move: (() => void) | 'holds' | undefined;
  private readonly turn = new SingleTask();

  constructor(protected readonly target: MetaDataTarget) {}

  protected abstract get hasWork(): boolean;
  protected abstract work(): void;

  get idle(): boolean {
    return !this.isWriting && !this.isHeld && !this.hasWork;
  }
  protected get isHeld(): boolean {
    return this.move !== undefined;
  }

  /** No write begins until the writer is resumed; `ready` runs when none is under way. */
  hold(ready: () => void): void {
    if (this.isHeld) throw new Error('the meta-data are being moved already');
    this.move = ready;
    this.schedule();
  }
  resume(): void {
    this.move = undefined;
    this.schedule();
  }

  protected beginWrite(): void {
    this.isWriting = true;
  }
  protected endWrite(): void {
    this.isWriting = false;
  }
  /** What is asked for in one event-loop iteration shares a write. */
  protected schedule(): void {
    if (this.idle) this.target.writerPaused();
    else if (!this.isWriting) this.turn.soon(this.target.scheduler, this);
  }
  run(): void {
    const { move } = this;
    if (this.isWriting || move === 'holds') return;
    if (move !== undefined) {
      this.move = 'holds';
      return move();
    }
    if (this.hasWork) this.work();
    if (this.idle) this.target.writerPaused();
  }
}
