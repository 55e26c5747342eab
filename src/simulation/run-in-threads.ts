/** Runs of the simulation on several processors. Each is a history of its own, so they do not care who plays them. */
import { parentPort, Worker } from 'node:worker_threads';
import { engineSpeaking } from './cluster/drbd-engine';
import { type RunOptions, runSeed } from './cluster/run-seed';

export interface Outcome {
  readonly traceHash: string;
  readonly events: number;
  /** Simulated milliseconds. */
  readonly simulated: number;
  /** How often what was done or seen. */
  readonly counts: readonly (readonly [string, number])[];
  /** Undefined: passed. */
  readonly failure: string | undefined;
  /** Milliseconds that it took. */
  readonly took: number;
}

export function play(options: RunOptions): Outcome {
  const began = performance.now();
  const { histogram, ...result } = runSeed(options, engineSpeaking(options.protocol));
  return { ...result, counts: [...histogram.entries()], took: performance.now() - began };
}

/** In a thread: plays what it is sent. */
export function playForOthers(): void {
  parentPort?.on('message', (options: RunOptions) => parentPort?.postMessage(play(options)));
}

/** Outcomes in the order of the runs. `program` calls `playForOthers` in a thread. */
export async function* playInThreads(
  program: string,
  runs: readonly RunOptions[],
  threads: number,
): AsyncGenerator<Outcome> {
  const settle: ((outcome: Outcome) => void)[] = [];
  const outcomes = runs.map(() => new Promise<Outcome>((resolve) => settle.push(resolve)));
  let next = 0;
  const begin = (): void => {
    const worker = new Worker(program);
    let current = 0;
    const give = (): void => {
      current = next++;
      const run = runs[current];
      if (run === undefined) void worker.terminate();
      else worker.postMessage(run);
    };
    worker.on('message', (outcome: Outcome) => {
      settle[current]?.(outcome);
      give();
    });
    // Without a listener for its errors, one that throws ends the whole program with its message.
    give();
  };
  for (let i = 0; i < threads; i++) begin();
  for (const outcome of outcomes) yield await outcome;
}
