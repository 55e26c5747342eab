/** Runs jobs on all processors. Their arguments and results are plain data. */
import os from 'node:os';

import threads, { type Worker } from 'node:worker_threads';

/** More take longer to warm up than they save. */
const MOST_THREADS = 8;

type Job = (...args: never[]) => unknown;

/** What the program of a pool does in each thread. */
export function serveJobs(jobs: Readonly<Record<string, Job>>): void {
  threads.parentPort?.on('message', ({ name, args }: { readonly name: string; readonly args: never[] }) =>
    threads.parentPort?.postMessage(jobs[name]?.(...args)),
  );
}

export class ThreadPool<Jobs extends Record<keyof Jobs, Job>> {
  readonly size = Math.min(os.availableParallelism(), MOST_THREADS);
  private readonly workers: Worker[] = [];
  private readonly idle: Worker[] = [];
  private readonly waiting: ((worker: Worker) => void)[] = [];

  constructor(private readonly program: string) {}

  async run<Name extends keyof Jobs>(
    name: Name,
    ...args: Parameters<Jobs[Name]>
  ): Promise<ReturnType<Jobs[Name]>> {
    const worker = await this.take();
    const result = await new Promise<ReturnType<Jobs[Name]>>((resolve, reject) => {
      worker.once('message', resolve).once('error', reject).postMessage({ name, args });
    });
    worker.removeAllListeners('error');
    const next = this.waiting.shift();
    if (next === undefined) this.idle.push(worker);
    else next(worker);
    return result;
  }
  private take(): Worker | Promise<Worker> {
    const idle = this.idle.pop();
    if (idle !== undefined) return idle;
    if (this.workers.length >= this.size) return new Promise((resolve) => this.waiting.push(resolve));
    // Nearly all that a run allocates dies with it.
    const resourceLimits = { maxYoungGenerationSizeMb: 96 };
    const worker = new threads.Worker(this.program, { resourceLimits });
    this.workers.push(worker);
    return worker;
  }
  async close(): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.terminate()));
  }
}
