/** What an application does, and when. */
import { type Load } from '../cluster/layout';
import { sectorsPerBlock } from '../checker/tagged-sectors';
import { RandomStream } from '../world/random-stream';
import { ACTIVE_BLOCKS, AREA_SECTORS, type Range, type Write } from './write-ledger';

export type WriteKind = 'write' | 'fua' | 'zero-out' | 'discard';
type Done = (ok: boolean) => void;

/** The application, as its workload uses it. */
export interface Requests {
  /** The device is open, and no request has failed. */
  readonly isRunning: boolean;
  readonly volumes: number;
  /** Writes issued so far, on all nodes. */
  readonly issued: number;
  isBeingWritten(range: Range): boolean;
  write(kind: WriteKind, range: Range, done: Done): Write;
  /** Writes the zeros that are there already to the first extent. */
  scatter(volume: number, blocks: number, done: Done): void;
  flush(volume: number, done: Done): void;
  readRange(range: Range, done: Done): void;
  after(milliseconds: number, action: () => void): void;
  commitEnded(write: Write, ok: boolean): void;
}

export interface Workload {
  /** A write has completed, and is not flushed yet. */
  readonly hasUnflushed: boolean;
  work(cause: 'step' | 'status'): void;
}

/** A write and a flush at each step and each change of the node's status, or after the commit that is under way. */
export class Commits implements Workload {
  private stage: 'idle' | 'writing' | 'flushing' = 'idle';
  private wantsAnother = false;

  constructor(private readonly requests: Requests) {}

  get hasUnflushed(): boolean {
    return this.stage === 'flushing';
  }

  work(): void {
    const { requests } = this;
    if (!requests.isRunning) return;
    this.wantsAnother = this.stage !== 'idle';
    if (this.wantsAnother) return;
    this.stage = 'writing';
    const block = (requests.issued + 1) % (ACTIVE_BLOCKS * requests.volumes);
    const ended = (ok: boolean): void => {
      this.stage = 'idle';
      requests.commitEnded(write, ok);
      if (this.wantsAnother) this.work();
    };
    const write = requests.write(
      'write',
      { first: block * sectorsPerBlock, count: sectorsPerBlock },
      (ok) => {
        if (!ok) return ended(false);
        this.stage = 'flushing';
        requests.flush(write.volume, ended);
      },
    );
  }
}

/** Milliseconds after a step within which the later bursts come. */
const [EARLIEST_BURST, LATEST_BURST] = [10, 16_000];

/** Bursts of requests from several writers. */
export class Bursts implements Workload {
  hasUnflushed = false;
  private readonly random: RandomStream;
  private left = 0;
  private writers = 0;

  constructor(
    private readonly requests: Requests,
    private readonly load: Load,
    session: number,
  ) {
    this.random = RandomStream.fromSeed(load.seed).split(`session ${session}`);
  }

  work(cause: 'step' | 'status'): void {
    const { random, load, requests } = this;
    if (cause === 'status') return void (random.chance(load.eager) && this.burst(random.between(1, 4)));
    if (load.cold > 0 && requests.isRunning && random.chance(load.cold))
      requests.scatter(0, 1, () => undefined);
    this.burst(load.burst);
    for (let count = 0; count < load.later; count++)
      requests.after(random.logUniform(EARLIEST_BURST, LATEST_BURST), () => this.burst(3));
  }

  private burst(count: number): void {
    this.left = Math.max(this.left, count);
    for (let idle = this.load.writers - this.writers; idle > 0; idle--) {
      this.writers++;
      this.next();
    }
  }

  private next(): void {
    const { requests, random, load } = this;
    if (!requests.isRunning || this.left === 0) return void this.writers--;
    this.left--;
    const done = (): void =>
      load.think === 0 ? this.next() : requests.after(load.think * random.fraction(), () => this.next());
    const volume = random.below(requests.volumes);
    const range = this.pickRange(volume);
    if (this.hasUnflushed && random.chance(load.flushes)) {
      this.hasUnflushed = requests.volumes > 1;
      requests.flush(volume, done);
    } else if (load.scatter > 0 && random.chance(load.scatter))
      requests.scatter(volume, load.scattered, done);
    else if (random.chance(load.reads) || (requests.isBeingWritten(range) && !random.chance(load.overlaps)))
      requests.readRange(range, done);
    else requests.write(this.pickKind(), range, () => ((this.hasUnflushed = true), done()));
  }

  private pickKind(): WriteKind {
    const { random, load } = this;
    if (random.chance(load.zeros)) return random.pick(['zero-out', 'discard'] as const);
    return random.chance(load.fua) ? 'fua' : 'write';
  }

  private pickRange(volume: number): Range {
    const { random, load } = this;
    const start = AREA_SECTORS * volume;
    const span = Math.min(load.blocks, ACTIVE_BLOCKS);
    if (load.sectors === 0)
      return { first: start + sectorsPerBlock * random.below(span), count: sectorsPerBlock };
    const count = Math.min(span * sectorsPerBlock, random.between(1, load.sectors));
    return { first: start + random.below(span * sectorsPerBlock - count + 1), count };
  }
}
