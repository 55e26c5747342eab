/** Runs the jobs of a rehearsal on all processors. */
import os from 'node:os';
import path from 'node:path';
import v8 from 'node:v8';
import threads, { type Worker } from 'node:worker_threads';
import { type Jobs } from './play/jobs';

/** More take longer to warm up than they save. */
const MOST_THREADS = 8;

export class ThreadPool {
  readonly size = Math.min(os.availableParallelism(), MOST_THREADS);
  private readonly workers: Worker[] = [];
  private readonly idle: Worker[] = [];
  private readonly waiting: ((worker: Worker) => void)[] = [];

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
    // A rehearsal is too short to earn back the compiler's time for inlining: a third of all its processor time.
    v8.setFlagsFromString('--no-turbo-inlining');
    // Nearly all that a run allocates dies with it.
    const resourceLimits = { maxYoungGenerationSizeMb: 96 };
    const worker = new threads.Worker(path.join(__dirname, 'rehearse-worker.cjs'), { resourceLimits });
    this.workers.push(worker);
    return worker;
  }
  async close(): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.terminate()));
  }
}
