/** Keeps the engine's openers in step with those who hold the block devices. In doubt a device stays open. */
import { setTimeout as pause } from 'node:timers/promises';
import { type InputQueue } from '../network/input-queue';
import { type Services } from '../supervisor/services';
import { type Holder, unseenClaimant, usersAmong } from './holders';
import { inTime, SEARCH_PATIENCE } from './in-time';
import { KnownHolders } from './known-holders';
import { type ServedDevice } from './served-device';

/** Milliseconds between two looks at open devices: after a close, after a change, and at most. */
const AFTER_CLOSE = 4;
const LOOK = 40;
const LONGEST_LOOK = 400;
/** Milliseconds that a look waits for the kernel, the engine or a close. */
const PATIENCE = 2_000;
const STEP = 5;

export class HolderWatch {
  private timer: NodeJS.Timeout | undefined;
  private due = Infinity;
  private interval = LOOK;
  private last: Promise<void> = Promise.resolve();
  /** One that has not begun. It serves all who ask until then, for the devices in `wanted`. */
  private nextRefresh: Promise<void> | undefined;
  private readonly wanted = new Set<ServedDevice>();
  private readonly known: KnownHolders;

  /** `devices`: those that may be looked at now. */
  constructor(
    private readonly devices: () => readonly ServedDevice[],
    private readonly queue: InputQueue,
    private readonly openCount: (minor: number) => number,
    private readonly services: Services,
  ) {
    this.known = new KnownHolders(services);
  }

  lookSoon(): void {
    this.interval = LOOK;
    this.lookIn(LOOK);
  }
  lookAfterClose(): void {
    this.interval = AFTER_CLOSE;
    this.lookIn(AFTER_CLOSE);
  }
  /** Resolves when the engine knows the openers of these devices as they are at this moment. */
  refresh(devices: readonly ServedDevice[]): Promise<void> {
    for (const served of devices) this.wanted.add(served);
    return (this.nextRefresh ??= this.inTurn(() => {
      this.nextRefresh = undefined;
      const wanted = this.devices().filter((served) => this.wanted.has(served));
      this.wanted.clear();
      return this.adjust(wanted, true);
    }));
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
    const quiet = candidates.filter(({ block, requests }) => block.device !== undefined && requests.isQuiet);
    const unsure = afresh ? quiet : await this.withoutKnownHolder(quiet);
    if (unsure.length === 0) return;
    const before = unsure.map(({ requests: { changes }, opens }) => ({ changes, opens }));
    const found = await this.search(unsure);
    const settle = async (served: ServedDevice, index: number): Promise<void> => {
      const [holders, { changes = -1, opens } = {}] = [found[index], before[index]];
      if (holders === undefined) return;
      await this.settle(served, holders, changes);
      // Who opened it during the search may have been missed.
      if (served.opens !== opens)
        void this.inTurn(() =>
          this.adjust(
            this.devices().filter((one) => one === served),
            true,
          ),
        );
    };
    await Promise.all(unsure.map(settle));
  }
  /** The users of each device. A new one that has opened it as `/dev/loopN` gets some time to close it again. */
  private async search(served: readonly ServedDevice[]): Promise<(readonly Holder[])[]> {
    const devices = served.map(({ block }) => block.device ?? -1);
    const mayClose = (holder: Holder | undefined, index: number): boolean =>
      holder?.isByLoopName === true && holder.pid !== served[index]?.holder?.pid;
    for (const deadline = performance.now() + PATIENCE; ; await pause(LOOK)) {
      const found = await inTime<Holder[][]>(
        this.services.findStrongestHolders(devices),
        [],
        SEARCH_PATIENCE,
      );
      const users = found.map(usersAmong);
      if (!users.map(writerOrFirst).some(mayClose) || performance.now() > deadline) return users;
    }
  }
  private async withoutKnownHolder(devices: readonly ServedDevice[]): Promise<readonly ServedDevice[]> {
    // Behind a remembered reader there may be a writer.
    const known = devices.flatMap((served) => {
      const { holder, requests, block } = served;
      if (holder === undefined || (requests.isWritable && !holder.write)) return [];
      return [{ served, question: [block.device ?? -1, holder] as const }];
    });
    if (known.length === 0) return devices;
    const questions = known.map(({ question }) => question);
    const gone = await inTime<Holder[]>(this.known.gone(questions), [], SEARCH_PATIENCE);
    const held = new Set(
      known.filter(({ question }) => !gone.includes(question[1])).map(({ served }) => served),
    );
    return devices.filter((served) => !held.has(served));
  }
  /** Writes since a search that found only a reader come from the page cache, unless that reader was `mount` and has mounted meanwhile. */
  private async hasWriter(served: ServedDevice): Promise<boolean> {
    const { changes } = served.requests;
    const [holders] = await this.search([served]);
    const holder = holders && (await strongestHolder(served, holders, this.services));
    return holders === undefined || holder?.write === true || served.requests.changes !== changes;
  }
  /** `changes`: the device's count from before the search. */
  private async settle(served: ServedDevice, holders: readonly Holder[], changes: number): Promise<void> {
    const { requests, device } = served;
    const holder = await strongestHolder(served, holders, this.services);
    served.holder = holder;
    if (holder !== undefined) requests.nameOpener(holder);
    if (requests.isOpen && (holder === undefined || (requests.isWritable && !holder.write))) {
      // Only the last close writes back: what the writer has left must not come after the demotion.
      if (
        holder !== undefined &&
        !(await inTime(this.services.flushPageCache(served.block.device ?? -1), false, PATIENCE))
      )
        return;
      const isUsedAgain =
        requests.changes !== changes && (holder === undefined || (await this.hasWriter(served)));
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

const writerOrFirst = (holders: readonly Holder[]): Holder | undefined =>
  holders.find(({ write }) => write) ?? holders[0];

/** A writer if there is one. /proc does not show every user, so the kernel is asked whether the device is claimed. */
async function strongestHolder(
  served: ServedDevice,
  holders: readonly Holder[],
  services: Services,
): Promise<Holder | undefined> {
  const { requests, block } = served;
  const seen = writerOrFirst(holders);
  const isExplained = holders.some(({ write, mountPoint }) => write || mountPoint !== undefined);
  const matters = seen === undefined ? requests.isOpen : requests.isWritable;
  if (isExplained || !matters || block.device === undefined) return seen;
  const claimed = await inTime(services.isClaimed(block.device, block.blockSize), true, PATIENCE);
  return claimed ? unseenClaimant(requests.isWritable) : seen;
}

async function waitFor(holds: () => boolean): Promise<void> {
  const deadline = performance.now() + PATIENCE;
  while (!holds() && performance.now() < deadline) await pause(STEP);
}
