/** The kernel's device has one flag for `blockdev --setro` and for us. One that we find set is the user's, and stays. */
import { setTimeout as pause } from 'node:timers/promises';
import { type KernelDevice } from './kernel-device';

export type ReadOnlyBy = 'nobody' | 'daemon' | 'user';

/** Milliseconds that anybody waits for the flag. */
const PATIENCE = 1_000;

interface FlagOwner {
  readonly services: {
    isReadOnly(device: KernelDevice): Promise<boolean>;
    setReadOnly(device: KernelDevice, readOnly: boolean): Promise<void>;
  };
  /** `by` has changed. */
  onChanged(): void;
}

export class ReadOnlyFlag {
  by: ReadOnlyBy = 'nobody';
  /** As last asked for; undefined if it is not known. */
  private readOnly: boolean | undefined;
  /** Undefined if the flag is as it was asked for. Never rejects. */
  changing: Promise<void> | undefined;

  constructor(private readonly owner: FlagOwner) {}

  /** For a new device, which is writable. */
  reset(): void {
    this.readOnly = false;
    this.by = 'nobody';
  }
  /** Undefined if there is nothing to do. */
  set(device: KernelDevice, readOnly: boolean): Promise<void> | undefined {
    if (readOnly === this.readOnly) return undefined;
    this.readOnly = readOnly;
    const set = (this.changing ?? Promise.resolve()).then(() => this.change(device, readOnly));
    const changing = set
      .catch(() => undefined)
      .then(() => {
        if (this.changing === changing) this.changing = undefined;
      });
    this.changing = changing;
    return set;
  }
  /** The next daemon must not take our flag for the user's, so it is recorded as ours for as long as it may be set. */
  private async change(device: KernelDevice, readOnly: boolean): Promise<void> {
    const { services } = this.owner;
    if (readOnly && this.by === 'nobody') {
      this.by = (await services.isReadOnly(device)) ? 'user' : 'daemon';
      this.owner.onChanged();
    }
    if (readOnly || this.by === 'daemon') await services.setReadOnly(device, readOnly);
    if (readOnly) return;
    this.by = 'nobody';
    this.owner.onChanged();
  }
  /** As `changing`, but it does not take long. */
  settled(): Promise<void> | undefined {
    return this.changing && Promise.race([this.changing, pause(PATIENCE, undefined, { ref: false })]);
  }
}
