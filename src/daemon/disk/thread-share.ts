/**
 * Node has one pool of threads, and a call that waits for a hanging disk keeps its thread. So each disk is sure of one
 * thread, and gets more only from a small common stock: the rest of the pool stays free for the other disks.
 */
import fs from 'node:fs';

const POOL = 48;
/** Threads beyond each disk's first one: for all disks together, and for one. */
const COMMON = 16;
const MOST_EXTRA = 8;

/** To be called before Node's pool is first used: it reads its size once. */
export function enlargeThreadPool(): void {
  if (process.env.UV_THREADPOOL_SIZE !== undefined) return;
  process.env.UV_THREADPOOL_SIZE = String(POOL);
  fs.access('/', () => undefined);
  // Programs that the daemon starts keep Node's default.
  delete process.env.UV_THREADPOOL_SIZE;
}

let commonInUse = 0;

/** Starts something on a thread, and calls `done` once when that is over. */
type ThreadWork = (done: () => void) => void;

export class ThreadShare {
  private running = 0;
  private readonly waiting: ThreadWork[] = [];

  run(work: ThreadWork): void {
    this.waiting.push(work);
    this.startWaiting();
  }
  /** As `run`, for a call that returns a promise. */
  call<Result>(call: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) =>
      this.run((done) => void call().finally(done).then(resolve, reject)),
    );
  }

  private startWaiting(): void {
    while (this.running === 0 || (this.running <= MOST_EXTRA && commonInUse < COMMON)) {
      const work = this.waiting.shift();
      if (work === undefined) return;
      if (this.running++ > 0) commonInUse++;
      work(this.done);
    }
  }
  private readonly done = (): void => {
    if (--this.running > 0) commonInUse--;
    this.startWaiting();
  };
}
