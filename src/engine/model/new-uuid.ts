/**
 * The life cycle of a device's next current UUID (engine.md 4.4), with or without a local disk:
 *
 *     not needed -> needed -> being created -> not needed
 *
 * Creating covers asking the peers, storing, announcing and their confirmation (uuid/new-current-uuid.ts). If it fails, the UUID is
 * still needed.
 */

type Stage =
  | { readonly kind: 'not-needed' | 'needed' }
  | {
      readonly kind: 'creating';
      /** What has happened since this attempt began. */
      need: 'unchanged' | 'again' | 'withdrawn';
      readonly waiters: (() => void)[];
    };

export class NewUuid {
  private stage: Stage = { kind: 'not-needed' };
  private storing = false;

  /** While true, no write is admitted. */
  get isNeeded(): boolean {
    return this.stage.kind === 'creating' ? this.stage.need !== 'withdrawn' : this.stage.kind === 'needed';
  }
  /** While true, no write or flush completes. */
  get isBeingCreated(): boolean {
    return this.stage.kind === 'creating';
  }
  /** A new UUID, even from `new-current-uuid`, is being written to disk. No peer may learn it yet, since the write may fail. */
  get isBeingStored(): boolean {
    return this.storing;
  }

  need(): void {
    if (this.stage.kind === 'creating') this.stage.need = 'again';
    else this.stage = { kind: 'needed' };
  }
  withdraw(): void {
    if (this.stage.kind === 'creating') this.stage.need = 'withdrawn';
    else this.stage = { kind: 'not-needed' };
  }
  /** Only one attempt runs at a time, or a second UUID would be announced in place of the first. False: `done` waits for the running one. */
  begin(done: () => void): boolean {
    if (this.stage.kind === 'creating') {
      this.stage.waiters.push(done);
      return false;
    }
    this.stage = { kind: 'creating', need: this.isNeeded ? 'unchanged' : 'withdrawn', waiters: [done] };
    return true;
  }
  /** Makes this attempt cover every request so far. Returns whether a new request had come. */
  takeReasons(): boolean {
    const stage = this.creating();
    if (stage.need !== 'again') return false;
    stage.need = 'unchanged';
    return true;
  }
  /** Ends the attempt, and returns the callbacks that waited for it. */
  end(isSettled: boolean): readonly (() => void)[] {
    const { waiters } = this.creating();
    this.stage = { kind: this.isNeeded && !isSettled ? 'needed' : 'not-needed' };
    return waiters;
  }
  /** Sets `isBeingStored` until the returned function is called. */
  store(): () => void {
    this.storing = true;
    return () => void (this.storing = false);
  }

  private creating(): Extract<Stage, { kind: 'creating' }> {
    if (this.stage.kind !== 'creating') throw new Error('no new current UUID is being created');
    return this.stage;
  }
}
