/**
 * When V8 optimises the daemon's functions. bin/drbdd has Node 20 do it late, which is right for bringing up many resources.
 * The data path would then run unoptimised for its first tens of thousands of requests, at twice the processor time.
 */
import v8 from 'node:v8';

/** Bytecode that a function runs before V8 looks at it again. LATE is the number in bin/drbdd. */
const [EARLY, LATE] = [20_000, 600_000];

let isWaitingForData = false;
const setBudget = (budget: number): void => v8.setFlagsFromString(`--interrupt-budget=${budget}`);

/** For the daemon's process only. Later releases of Node have no such flag, and optimise sooner. */
export function optimiseEarlyOnceDataFlows(): void {
  isWaitingForData = process.version.startsWith('v20.');
}

/** To be called before the data path first runs: a function keeps the budget that it began with. */
export function dataFlows(): void {
  if (!isWaitingForData) return;
  isWaitingForData = false;
  setBudget(EARLY);
  // The code cache that bin/start.cjs writes at exit is valid only under the flags of the next start.
  process.prependListener('exit', () => setBudget(LATE));
}
