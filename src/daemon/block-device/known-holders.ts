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
  private isInTable = new WeakMap<Holder, boolean>();

  constructor(
    private readonly services: Pick<Services, 'areStillThere'>,
    private readonly haveMountsChanged = watchMountTable(),
  ) {}

  async gone(questions: readonly Question[]): Promise<Holder[]> {
    if (this.haveMountsChanged()) this.isInTable = new WeakMap();
    const { isInTable } = this;
    const mounts = questions.filter(
      ([, holder]) => holder.mountPoint !== undefined && !isInTable.has(holder),
    );
    const areOurs = await this.ask(
      mounts.map(([device, holder]) => [device, { ...holder, pid: process.pid }]),
    );
    mounts.forEach(([, holder], index) => isInTable.set(holder, areOurs[index] === true));
    const others = questions.filter(([, holder]) => isInTable.get(holder) !== true);
    const areThere = await this.ask(others);
    return others.filter((_, index) => areThere[index] === false).map(([, holder]) => holder);
  }
  private async ask(questions: readonly Question[]): Promise<boolean[]> {
    return questions.length === 0 ? [] : this.services.areStillThere(questions);
  }
}
