/** Keeps the engine's openers in step with those who hold the block devices. In doubt a device stays open. */
import { setTimeout as pause } from 'node:timers/promises';
import { type InputQueue } from '../network/input-queue';
import { flushPageCache } from './device-use';
import { isClaimed } from './loop-device';
import { findHolders, type Holder, unseenClaimant, usersAmong } from './openers';
import { type ServedDevice } from './served-device';

/** Milliseconds between two looks at open devices: after a close, after a change, and at most. */
const AFTER_CLOSE = 4;
const LOOK = 40;
const LONGEST_LOOK = 400;
/** Milliseconds that a look waits for the kernel or the engine. */
const PATIENCE = 2_000;
const STEP = 5;

export class HolderWatch {
  private timer: NodeJS.Timeout | undefined;
  private due = Infinity;
  private interval = LOOK;
  private last: Promise<void> = Promise.resolve();

  /** `devices`: those that may be looked at now. */
  constructor(
    private readonly devices: () => readonly ServedDevice[],
    private readonly queue: InputQueue,
    private readonly openCount: (minor: number) => number,
  ) {}

  lookSoon(): void {
    this.interval = LOOK;
    this.lookIn(LOOK);
  }
  lookAfterClose(): void {
    this.interval = AFTER_CLOSE;
    this.lookIn(AFTER_CLOSE);
  }
  /** Resolves when the engine knows the openers as they are at this moment. */
  refresh(): Promise<void> {
    return this.inTurn(() => this.adjust(this.devices(), true));
  }
  /** Resolves when no look is under way. */
  idle(): Promise<void> {
    return this.last;
  }

  private inTurn(work: () => Promise<void>): Promise<void> {
    return (this.last = this.last.then(work));
  }
  private lookIn(delay: number): void {
    const due = performance.now() + delay;
    if (due >= this.due) return;
    this.due = due;
    clearTimeout(this.timer);
    const look = (): void => {
      this.due = Infinity;
      void this.inTurn(() => this.look());
    };
    this.timer = setTimeout(look, delay).unref();
  }
  /** Closes devices that nobody holds any more and that were quiet since the last look. */
  private async look(): Promise<void> {
    const open = this.devices().filter(({ requests }) => requests.isOpen);
    if (open.length === 0) return;
    const quiet = open.filter(({ requests, takenAtLastLook }) => requests.taken === takenAtLastLook);
    for (const served of open) served.takenAtLastLook = served.requests.taken;
    const before = open.map(({ holder }) => holder);
    await this.adjust(quiet, false);
    const changed = quiet.length < open.length || open.some(({ holder }, index) => holder !== before[index]);
    this.interval = Math.min(this.interval * 1.5, changed ? LOOK : LONGEST_LOOK);
    this.lookIn(this.interval);
  }

  /**
   * Closes what nobody holds; what only readers hold is opened anew, because an opener that was a writer stays one.
   * Those who hold a device without having used it are noticed.
   */
  private async adjust(candidates: readonly ServedDevice[], afresh: boolean): Promise<void> {
    const quiet = candidates.filter(({ block, requests }) => block.loop !== undefined && requests.isQuiet);
    // Behind a remembered reader there may be a writer.
    const unsure = quiet.filter(
      ({ holder, requests }) =>
        afresh || holder?.stillThere() !== true || (requests.isWritable && !holder.write),
    );
    if (unsure.length === 0) return;
    const found = findHolders(
      unsure.flatMap(({ wanted }) => wanted ?? []),
      process.pid,
    );
    await Promise.all(
      unsure.map((served) => this.settle(served, usersAmong(found.get(served.block.loop ?? -1)))),
    );
  }
  private async settle(served: ServedDevice, holders: readonly Holder[]): Promise<void> {
    const { requests, device } = served;
    const changes = requests.changes;
    const holder = await strongestHolder(served, holders);
    served.holder = holder;
    if (holder !== undefined) requests.nameOpener(holder);
    if (requests.isOpen && (holder === undefined || (requests.isWritable && !holder.write))) {
      // Only the last close writes back: what the writer has left must not come after the demotion.
      if (holder !== undefined && !(await inTime(flushPageCache(served.block.loop ?? -1), false))) return;
      const isUsedAgain = holder === undefined && requests.changes !== changes;
      if (isUsedAgain || !requests.isQuiet || !this.devices().includes(served)) return;
      const before = this.openCount(device.minor);
      this.queue.input(() => requests.close());
      await waitFor(() => this.openCount(device.minor) < before);
    }
    if (holder === undefined || !this.devices().includes(served)) return;
    this.queue.input(() => requests.noticeHolder(holder.write));
    await waitFor(() => !requests.isOpening);
  }
}

/** A writer if there is one. /proc does not show every user, so the kernel is asked whether the device is claimed. */
async function strongestHolder(
  served: ServedDevice,
  holders: readonly Holder[],
): Promise<Holder | undefined> {
  const { requests, block } = served;
  const seen = holders.find(({ write }) => write) ?? holders[0];
  const isExplained = holders.some(({ write, mountPoint }) => write || mountPoint !== undefined);
  const matters = seen === undefined ? requests.isOpen : requests.isWritable;
  if (isExplained || !matters || block.loop === undefined) return seen;
  const claimed = await inTime(isClaimed(block.loop, block.blockSize), true);
  return claimed ? unseenClaimant(requests.isWritable) : seen;
}

async function inTime(work: Promise<boolean>, otherwise: boolean): Promise<boolean> {
  const timer = new AbortController();
  const late = pause(PATIENCE, otherwise, { signal: timer.signal }).catch(() => otherwise);
  const result = await Promise.race([work.catch(() => otherwise), late]);
  timer.abort();
  return result;
}

async function waitFor(holds: () => boolean): Promise<void> {
  const deadline = performance.now() + PATIENCE;
  while (!holds() && performance.now() < deadline) await pause(STEP);
}
