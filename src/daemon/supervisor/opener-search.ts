/**
 * The search for openers runs in a thread. It can hang: whoever closes the mount table of a process that has just ended unmounts
 * that process's file systems, and waits for their devices. Then another thread takes over.
 */
import path from 'node:path';
import threading from 'node:worker_threads';
import { type searches } from '../block-device/openers';
import { type Holder } from '../block-device/holders';
import { type KernelDevice } from '../block-device/kernel-device';

/** Milliseconds after which a thread counts as hanging. */
const PATIENCE = 3_000;
const MOST_THREADS = 4;
/** Milliseconds without a question after which a thread gives its megabytes back. */
const IDLE = 5_000;

type Searches = typeof searches;
export interface Question {
  readonly name: keyof Searches;
  readonly args: readonly unknown[];
}

const threads = new Set<SearchThread>();
let current: SearchThread | undefined;

class SearchThread {
  private readonly worker = new threading.Worker(path.join(__dirname, 'opener-search.cjs'), {
    resourceLimits: { maxYoungGenerationSizeMb: 1 },
  });
  /** It answers in the order in which it was asked. */
  private readonly waiting: Asker[] = [];
  private readonly idle = setTimeout(() => this.endIfIdle(), IDLE).unref();

  constructor() {
    threads.add(this);
    this.worker.on('message', (value) => {
      this.waiting.shift()?.resolve(value);
      if (current === this) this.idle.refresh();
      else this.endIfIdle();
    });
    this.worker.on('error', (error) => {
      for (const { reject } of this.waiting.splice(0)) reject(error);
    });
    this.worker.on('exit', () => {
      threads.delete(this);
      if (current === this) current = undefined;
    });
  }
  private endIfIdle(): void {
    if (this.waiting.length > 0) return;
    if (current === this) current = undefined;
    void this.worker.terminate();
  }
  ask(question: Question): Promise<unknown> {
    this.worker.postMessage(question);
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }
}
interface Asker {
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** The first answer counts: a thread may only have been slow. */
function ask(question: Question): Promise<unknown> {
  const thread = (current ??= new SearchThread());
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => {
      if (current === thread && threads.size < MOST_THREADS) current = undefined;
      if (current !== thread) resolve(Promise.race([answer, ask(question)]));
    }, PATIENCE);
    const answer = thread.ask(question).finally(() => clearTimeout(timer));
    answer.then(resolve, reject);
  });
}

const inThread =
  <Name extends keyof Searches>(name: Name) =>
  (...args: Parameters<Searches[Name]>): Promise<ReturnType<Searches[Name]>> =>
    ask({ name, args }) as Promise<ReturnType<Searches[Name]>>;

/** The search that has not begun, with the devices of all who have asked for it. */
let next: { readonly devices: KernelDevice[]; readonly found: Promise<Holder[][]> } | undefined;
let last: Promise<unknown> = Promise.resolve();

/** One pass over /proc serves all who ask during the one before it. */
async function findHolders(own: readonly KernelDevice[]): Promise<Holder[][]> {
  if (next === undefined) {
    const devices: KernelDevice[] = [];
    const found = last.then(() => {
      next = undefined;
      return inThread('findHolders')(devices);
    });
    [next, last] = [{ devices, found }, found.catch(() => undefined)];
  }
  const end = next.devices.push(...own);
  return (await next.found).slice(end - own.length, end);
}

/** As `findHolders`, but a device that is mounted here for writing costs no search. */
async function findStrongestHolders(devices: readonly KernelDevice[]): Promise<Holder[][]> {
  const mounts = await inThread('writableMountsHere')(devices);
  const others = devices.filter((_, index) => mounts[index]?.length === 0);
  const found = others.length === 0 ? [] : await findHolders(others);
  return mounts.map((own) => (own.length > 0 ? own : (found.shift() ?? [])));
}

export const openerSearch = {
  findHolders,
  mountedHere: inThread('mountedHere'),
  areStillThere: inThread('areStillThere'),
  deviceOfMount: inThread('deviceOfMount'),
  findOpener: inThread('findOpener'),
  findStrongestHolders,
  hasOpenForWriting: inThread('hasOpenForWriting'),
};
