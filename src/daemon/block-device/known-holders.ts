/**
 * Are the holders that a search has found still there? A mount in the daemon's own namespace is, until the kernel says that this
 * mount table has changed. So an idle file system costs the supervisor nothing.
 */
import fs from 'node:fs';
import { hasChanged } from '../../system/poll';
import { type Services } from '../supervisor/services';
import { type Holder } from './holders';
import { type KernelDevice } from './kernel-device';

type Question = readonly [device: KernelDevice, holder: Holder];

/** The table is only polled: reading it is the supervisor's job. */
function watchMountTable(): () => boolean {
  const table = fs.openSync('/proc/self/mounts', 'r');
  return () => hasChanged(table);
}

export class KnownHolders {
  private mounted: ReadonlySet<KernelDevice> | undefined;

  constructor(
    private readonly services: Pick<Services, 'areStillThere' | 'mountedHere'>,
    private readonly haveMountsChanged = watchMountTable(),
  ) {}

  async gone(questions: readonly Question[]): Promise<Holder[]> {
    const mounted = questions.some(([, holder]) => holder.mountPoint !== undefined)
      ? await this.mountedHere()
      : undefined;
    const others = questions.filter(
      ([device, holder]) => holder.mountPoint === undefined || !mounted?.has(device),
    );
    const areThere = others.length === 0 ? [] : await this.services.areStillThere(others);
    return others.filter((_, index) => areThere[index] === false).map(([, holder]) => holder);
  }
  private async mountedHere(): Promise<ReadonlySet<KernelDevice>> {
    if (this.haveMountsChanged()) this.mounted = undefined;
    return (this.mounted ??= new Set(await this.services.mountedHere()));
  }
}
