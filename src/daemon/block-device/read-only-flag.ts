/**
 * The kernel's device has one flag for `blockdev --setro` and for us. One that we find set is the user's, and stays. One that we
 * find cleared (`blockdev --setrw`) is set again, and what was written to the page cache meanwhile is refused.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { type KernelDevice } from './kernel-device';

export type ReadOnlyBy = 'nobody' | 'daemon' | 'user';

/** Milliseconds that anybody waits for the flag. */
const PATIENCE = 1_000;

interface FlagOwner {
  readonly services: {
    isReadOnly(device: KernelDevice): Promise<boolean>;
    setReadOnly(device: KernelDevice, readOnly: boolean): Promise<void>;
    flushPageCache(device: KernelDevice): Promise<boolean>;
  };
  /** `by` has changed. */
  onChanged(): void;
}

export class ReadOnlyFlag {
  by: ReadOnlyBy = 'nobody';
  /** As last asked for; undefined if it is not known. */
  private readOnly: boolean | undefined;
  /** The flag should be set now, so any dirty page was written in spite of it. */
  private isGuarding = false;
  /** Requests to clear the flag that have not yet made sure that there are no such pages. */
  private releases = 0;
  private mayHaveDirtyPages = false;
  private isCheckQueued = false;
  /** Undefined if the flag is as it was asked for. Never rejects. */
  changing: Promise<void> | undefined;

  constructor(private readonly owner: FlagOwner) {}

  /** Writes must fail, even if the resource could be promoted by now. */
  get refusesWrites(): boolean {
    return this.isGuarding || this.releases > 0;
  }
  /** For a new device, which is writable. */
  reset(): void {
    this.readOnly = this.isGuarding = this.mayHaveDirtyPages = false;
    this.by = 'nobody';
  }
  /** For a device that an earlier daemon has left read-only. */
  keepGuarding(): void {
    this.isGuarding = true;
  }
  /** Undefined if there is nothing to do. */
  set(device: KernelDevice, readOnly: boolean): Promise<void> | undefined {
    if (readOnly === this.readOnly) return undefined;
    const { isGuarding: wasGuarding } = this;
    this.readOnly = this.isGuarding = readOnly;
    if (readOnly) return this.inTurn(() => (wasGuarding ? this.restore(device) : this.raise(device)));
    if (!wasGuarding) return this.inTurn(() => this.clear(device));
    this.releases++;
    return this.inTurn(() => this.release(device));
  }
  /** Somebody may have cleared the flag. Undefined if there is nothing to do. */
  check(device: KernelDevice): Promise<void> | undefined {
    if (!this.isGuarding || this.isCheckQueued) return undefined;
    this.isCheckQueued = true;
    return this.inTurn(() => {
      this.isCheckQueued = false;
      return this.restore(device);
    });
  }
  /** As `changing`, but it does not take long. */
  settled(): Promise<void> | undefined {
    return this.changing && Promise.race([this.changing, pause(PATIENCE, undefined, { ref: false })]);
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    const done = (this.changing ?? Promise.resolve()).then(work);
    const changing = done
      .catch(() => undefined)
      .then(() => {
        if (this.changing === changing) this.changing = undefined;
      });
    this.changing = changing;
    return done;
  }
  /** The next daemon must not take our flag for the user's, so it is recorded as ours for as long as it may be set. */
  private record(by: ReadOnlyBy): void {
    this.by = by;
    this.owner.onChanged();
  }
  private async raise(device: KernelDevice): Promise<void> {
    const { services } = this.owner;
    if (this.by === 'nobody') this.record((await services.isReadOnly(device)) ? 'user' : 'daemon');
    await services.setReadOnly(device, true);
  }
  /** Writing the dirty pages back while writes are refused drops them, and their writer's next flush fails. */
  private async restore(device: KernelDevice): Promise<void> {
    const { services } = this.owner;
    if (!(await services.isReadOnly(device))) {
      this.mayHaveDirtyPages = true;
      this.record('daemon');
      await services.setReadOnly(device, true);
    }
    if (this.mayHaveDirtyPages && !(await services.flushPageCache(device)))
      throw new Error('it stays read-only, because `blockdev --flushbufs` cannot empty its page cache');
    this.mayHaveDirtyPages = false;
  }
  private async release(device: KernelDevice): Promise<void> {
    try {
      await this.restore(device);
    } catch (error) {
      // The next command or state change tries again.
      this.readOnly = this.isGuarding = true;
      throw error;
    } finally {
      this.releases--;
    }
    await this.clear(device);
  }
  private async clear(device: KernelDevice): Promise<void> {
    if (this.by === 'daemon') await this.owner.services.setReadOnly(device, false);
    this.record('nobody');
  }
}
