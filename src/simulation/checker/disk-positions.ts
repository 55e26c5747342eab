import { type Ledger, type Write } from './ledger';
import { after, isAncestor, type Position, samePosition } from './position';

/** What one disk is bound to hold. */
interface DiskPosition {
  /** While its power stays on. */
  current: Position;
  /** Whatever happens. */
  durable: Position;
  /** What it held before its power failed: it may still hold that, and its generation is of that time. */
  possible: Position;
  /** Its host stopped as Primary; until it meets these disks again either side's last unflushed writes may win. */
  readonly crashedFor: Set<string>;
  /**
   * It failed under its Primary, at that moment of the ledger, while these disks were UpToDate: they win over it, also
   * when they have lost with their power what they had not flushed.
   */
  readonly failedBeside: Map<string, number>;
  /**
   * These may be behind it and win all the same. It failed under its Primary, which had lost them before and had not created a new current UUID
   * without them: whoever is there first when the Primary takes one back has the data that count. Or both were down at a time.
   */
  readonly givesWayTo: Set<string>;
  /** What it had when its power failed last, if that was not on stable storage. */
  lostWithPower: Position | undefined;
}

export type Meeting = 'same' | 'caught-up' | 'split-brain-resolved' | 'split-brain';

/** Its disk is not to win any more: nothing is written to it for that, and what it had not flushed it may still lose. */
function giveUpTo(disk: DiskPosition, position: Position): void {
  disk.current = disk.possible = position;
  if (!isAncestor(disk.durable, position)) disk.durable = position;
}

/** The positions of all disks of a device, by node name: which rollbacks a run with a careful operator tolerates. */
export class DiskPositions {
  private readonly disks = new Map<string, DiskPosition>();
  private readonly rollBacks: { readonly to: Position; readonly from: Position }[] = [];
  /** Acknowledged writes were given up by a decision of the operator: contents are no longer checked. */
  diverged = false;
  private readonly root: Position = { branch: { length: 0, fork: undefined }, length: 0 };

  constructor(private readonly ledger: Ledger) {}

  add(node: string): void {
    const start = this.root;
    this.disks.set(node, {
      current: start,
      durable: start,
      possible: start,
      crashedFor: new Set(),
      failedBeside: new Map(),
      givesWayTo: new Set(),
      lostWithPower: undefined,
    });
  }
  private disk(node: string): DiskPosition {
    const disk = this.disks.get(node);
    if (disk === undefined) throw new Error(`no disk of ${node}`);
    return disk;
  }
  current(node: string): Position {
    return this.disk(node).current;
  }
  durable(node: string): Position {
    return this.disk(node).durable;
  }

  /** What `node` holds now; the answer to a later call is less by what has been rolled back since. */
  whatRemainsOf(node: string): () => Position {
    const held = this.current(node);
    const before = this.rollBacks.length;
    return () =>
      this.rollBacks
        .slice(before)
        .reduce((left, { to, from }) => (isAncestor(to, left) && isAncestor(left, from) ? to : left), held);
  }

  /** Every one of `nodes` must have the write from now on. Returns what is wrong with that. */
  acknowledge(record: Write, nodes: readonly string[]): string | undefined {
    const [first] = nodes;
    if (first === undefined) {
      this.ledger.abandoned(record);
      return `write ${record.id} was acknowledged although no disk is UpToDate`;
    }
    this.noteNewBitmapUuid(first, nodes);
    const before = this.current(first);
    const apart = nodes.find((node) => !samePosition(this.current(node), before));
    this.ledger.completed(record);
    record.position = after(before);
    for (const node of nodes) {
      const disk = this.disk(node);
      disk.current = disk.possible = record.position;
      disk.crashedFor.clear();
      disk.failedBeside.clear();
      disk.givesWayTo.clear();
      this.confirmed(record, node);
    }
    if (apart === undefined || this.diverged) return undefined;
    return `write ${record.id} went to ${first} and ${apart}, which do not hold the same data`;
  }
  /**
   * A write on `winner` means a current UUID that the absent disks do not know: its data wins over theirs, also over
   * that of a crashed Primary, and if it is a crashed Primary itself over what others saw of it.
   */
  private noteNewBitmapUuid(winnerName: string, present: readonly string[]): void {
    const winner = this.disk(winnerName);
    const seen = present.map((name) => this.disk(name).possible);
    for (const [name, disk] of this.disks) {
      if (present.includes(name)) continue;
      for (const other of present) disk.crashedFor.delete(other);
      if (isAncestor(disk.current, winner.current)) continue;
      if (!seen.some((possible) => isAncestor(disk.current, possible))) continue;
      giveUpTo(disk, winner.current);
    }
  }
  /**
   * A Primary without its disk `loser` writes on `winner`: without protocol C `winner` may lack the last writes that
   * `loser` holds, and its data wins (engine.md 4.4, 10.4).
   */
  overtaken(loserName: string, winnerName: string): void {
    const [loser, winner] = [this.disk(loserName), this.disk(winnerName)];
    if (!isAncestor(winner.current, loser.current)) return;
    giveUpTo(loser, winner.current);
    loser.crashedFor.clear();
  }
  /**
   * The disk of a Primary failed, or was detached by force, while these others were UpToDate, as far as the Primary knows: it counts as left behind
   * from now on (engine.md 9.2, 9.3, 11.1), and is overwritten with what they hold. What they had not flushed when they lost
   * power, before or afterwards, was on a failed disk and in a lost cache: two failures, and it may be gone.
   */
  failedUnderPrimary(node: string, upToDate: readonly string[], lost: readonly string[] = []): void {
    const disk = this.disk(node);
    for (const name of lost) disk.givesWayTo.add(name);
    for (const name of upToDate) {
      disk.failedBeside.set(name, this.ledger.now);
      this.overtakeFailed(disk, this.disk(name));
    }
  }
  /** A write that began after the failure is there: what was complete before was flushed first (engine.md 10.3, 10.7). */
  private confirmed({ issued }: Write, node: string): void {
    for (const { failedBeside } of this.disks.values()) {
      const failed = failedBeside.get(node);
      if (failed !== undefined && issued > failed) failedBeside.delete(node);
    }
  }
  private overtakeFailed(failed: DiskPosition, winner: DiskPosition): void {
    if (!samePosition(winner.current, failed.current) && isAncestor(winner.current, failed.current))
      giveUpTo(failed, winner.current);
  }
  /** All that `node` held at `position` is on stable storage. */
  flushed(node: string, position: Position): void {
    const disk = this.disk(node);
    if (isAncestor(disk.durable, position)) disk.durable = position;
  }
  /**
   * An application was told that all up to `position` is on stable storage there: also what had been lost with the power, and was written
   * again.
   */
  promised(node: string, position: Position): void {
    const disk = this.disk(node);
    if (isAncestor(disk.current, position)) disk.current = position;
    if (isAncestor(disk.possible, position)) disk.possible = position;
    if (isAncestor(position, disk.current)) this.flushed(node, position);
  }
  powerLost(node: string, wasPrimary: boolean): void {
    const disk = this.disk(node);
    if (!samePosition(disk.current, disk.durable)) disk.lostWithPower = disk.current;
    disk.current = disk.durable;
    for (const other of this.disks.values())
      if (other.failedBeside.has(node)) this.overtakeFailed(other, disk);
    if (!wasPrimary) return;
    for (const other of this.disks.keys()) if (other !== node) disk.crashedFor.add(other);
  }
  /** All others are behind it. */
  isOnlyHolder(node: string): boolean {
    const { current } = this.disk(node);
    for (const [name, other] of this.disks)
      if (name !== node && (samePosition(other.current, current) || !isAncestor(other.current, current)))
        return false;
    return true;
  }
  /** Until they have met, `winner` may be the source of `holder` although it is behind it. */
  givesWay(holder: string, winner: string): void {
    if (holder !== winner) this.disk(holder).givesWayTo.add(winner);
  }
  /**
   * `holder` is Outdated and to be synced by `winner`, which had all of it and lost some with its power. Both are of one generation, whose
   * Primary is away: nobody else tells that (docs/internals/known-issues.md).
   */
  outdatedGivesWay(holder: string, winner: string): void {
    const { lostWithPower } = this.disk(winner);
    if (lostWithPower !== undefined && isAncestor(this.current(holder), lostWithPower))
      this.givesWay(holder, winner);
  }
  /** It lost writes with its power that `others`, which are away, still have, and is promoted without them. */
  promoted(node: string, others: readonly string[]): void {
    const { current, lostWithPower } = this.disk(node);
    if (lostWithPower === undefined) return;
    for (const name of others) {
      const other = this.disk(name);
      if (isAncestor(other.current, lostWithPower) && !isAncestor(other.current, current))
        other.givesWayTo.add(node);
    }
  }
  /** No disk holds anything that `node` does not hold, nor may it hold anything that `node` did not hold. */
  isNewest(node: string): boolean {
    const mine = this.disk(node);
    for (const disk of this.disks.values()) {
      if (!isAncestor(disk.possible, mine.possible) || !isAncestor(disk.current, mine.current)) return false;
    }
    return true;
  }
  /** Its operator gave up what the disk holds. */
  invalidated(node: string): void {
    const disk = this.disk(node);
    disk.current = disk.durable = disk.possible = this.root;
    disk.crashedFor.clear();
    // Until it is synced it wins over nobody, and then it has what its source has.
    for (const other of this.disks.values()) other.failedBeside.delete(node);
  }
  /** It is bound to no write. */
  isVoid(node: string): boolean {
    return samePosition(this.disk(node).current, this.root);
  }
  /**
   * A disk whose data are not consistent takes those of whom it meets, be they older (engine.md 5.8): it is bound to
   * nothing any more, as long as another one has what it had, or is the crashed Primary that lost it unflushed.
   */
  inconsistent(node: string): void {
    const { current } = this.disk(node);
    if (samePosition(current, this.root)) return;
    for (const [name, disk] of this.disks) {
      const held = disk.crashedFor.has(node) ? disk.possible : disk.current;
      if (name === node || !isAncestor(current, held)) continue;
      this.invalidated(node);
      return;
    }
  }

  /** Both disks are at `to` now, and what one of them lost as a crashed Primary is given up. */
  private settle(one: string, two: string, to: Position, isFlushed: boolean): void {
    const pair = [
      { disk: this.disk(one), other: two },
      { disk: this.disk(two), other: one },
    ];
    const lost: Position[] = [];
    for (const { disk, other } of pair) {
      if (disk.crashedFor.has(other)) lost.push(disk.possible);
      if (!isAncestor(disk.current, to)) lost.push(disk.current);
      else if (!isAncestor(to, disk.current)) {
        // What it held when it failed has been replaced.
        disk.failedBeside.clear();
        if (isFlushed) disk.durable = to;
      }
    }
    for (const from of lost) this.rollBack(to, from);
    for (const { disk, other } of pair) {
      disk.current = to;
      if (isAncestor(to, disk.durable)) disk.durable = to;
      disk.crashedFor.delete(other);
      disk.failedBeside.delete(other);
      disk.givesWayTo.delete(other);
      if (disk.crashedFor.size === 0) disk.possible = to;
    }
  }
  /**
   * A crashed Primary was the source although it had lost the cache of its disk (engine.md 5.7 both-off, 5.8): the
   * writes after `to` are given up, also by third disks that have some of them. What these may hold is not changed, so
   * that nobody else is promoted before them.
   */
  private rollBack(to: Position, from: Position): void {
    this.rollBacks.push({ to, from });
    for (const disk of this.disks.values()) {
      if (!isAncestor(to, disk.current) || !isAncestor(disk.current, from)) continue;
      disk.current = to;
      if (isAncestor(to, disk.durable)) disk.durable = to;
    }
  }

  /**
   * Two connected nodes say that their disks hold the same. A resync that ends has flushed its target. `hasAll` looks whether they have
   * what a position asks for: a disk that lost its power is bound to less than it may have kept, and what was written to it since looks
   * like another branch then.
   */
  meet(
    one: string,
    two: string,
    endsResync = true,
    hasAll: (position: Position) => boolean = () => false,
    source?: string,
  ): Meeting {
    const [left, right] = [this.disk(one), this.disk(two)];
    if (left.current === right.current || samePosition(left.current, right.current)) {
      this.settle(one, two, left.current, endsResync);
      return 'same';
    }
    const leftIsOlder = isAncestor(left.current, right.current);
    const [older, newer] = leftIsOlder ? [left, right] : [right, left];
    if (isAncestor(older.current, newer.current)) {
      const [olderName, newerName] = leftIsOlder ? [one, two] : [two, one];
      const mayWin = older.crashedFor.has(newerName) || newer.givesWayTo.has(olderName);
      // Who was the target of the other one has its data now.
      const olderWins = mayWin && source !== newerName;
      this.settle(one, two, olderWins ? older.current : newer.current, endsResync);
      return 'caught-up';
    }
    const isKept = hasAll(left.current) && hasAll(right.current);
    // What a resync has brought counts.
    const winner = isKept && source !== undefined ? this.disk(source) : left;
    const loser = winner === left ? right : left;
    loser.current = loser.durable = loser.possible = winner.current;
    if (!isKept && !this.diverged) {
      this.diverged = true;
      return 'split-brain';
    }
    return 'split-brain-resolved';
  }
}
