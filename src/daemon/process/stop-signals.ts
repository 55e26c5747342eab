/** How a worker is asked to end, and how a further worker tells the first what it could not take down. */
import fs from 'node:fs';
import path from 'node:path';

/** A further worker may get either any number of times, also from others than the first worker. */
export const [STOP, HURRY] = ['SIGTERM', 'SIGINT'] as const;

/** From the start on: the supervisor would take a worker that such a signal ends for one that has crashed. */
export class StopSignals {
  private readonly hurry = new AbortController();
  private readonly asked = Promise.withResolvers<string>();
  private count = 0;
  readonly first = this.asked.promise;
  /** Aborted when the users of the devices are not to be waited for. */
  readonly second = this.hurry.signal;

  constructor(isFirstWorker: boolean) {
    const onSignal = (signal: string): void => {
      this.asked.resolve(signal);
      if (isFirstWorker ? this.count++ > 0 : signal === HURRY) this.hurry.abort();
    };
    process.on(STOP, onSignal).on(HURRY, onSignal);
    process.on('SIGHUP', () => undefined).on('SIGPIPE', () => undefined);
  }
}

export function sendSignal(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal);
  } catch {
    // It has just ended.
  }
}

/** Empty files, since the run directory may be full. */
const STUBBORN = 'not-down-';

export function noteStubborn(folder: string, resources: readonly string[]): void {
  for (const name of resources) fs.writeFileSync(path.join(folder, STUBBORN + encodeURIComponent(name)), '');
}
export const readStubborn = (folder: string): string[] =>
  fs.globSync(`${STUBBORN}*`, { cwd: folder }).map((name) => decodeURIComponent(name.slice(STUBBORN.length)));
