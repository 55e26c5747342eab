/**
 * When V8 optimises the daemon's functions. bin/drbdd has Node 20 do it late, which is right while many resources change their
 * states: the compiler would take as much processor time as they do. The data path would then run unoptimised for its first
 * tens of thousands of requests, at twice the processor time.
 */
import v8 from 'node:v8';

/** Bytecode that a function runs before V8 looks at it again. LATE is the number in bin/drbdd. */
const [EARLY, LATE] = [20_000, 600_000];
/** So many events within so many milliseconds are more than a few resources have. */
const [MANY_EVENTS, WINDOW] = [200, 1000];

let stage: 'off' | 'awaits-data' | 'early' | 'many-events' = 'off';
let events = 0;
const setBudget = (budget: number): void => v8.setFlagsFromString(`--interrupt-budget=${budget}`);

/** For the daemon's process only. Later releases of Node have no such flag, and optimise sooner. */
export function optimiseEarlyOnceDataFlows(): void {
  if (!process.version.startsWith('v20.')) return;
  stage = 'awaits-data';
  // The code cache that bin/start.cjs writes at exit is valid only under the flags of the next start.
  process.prependListener('exit', () => setBudget(LATE));
}

/** To be called before the data path first runs: a function keeps the budget that it began with. */
export function dataFlows(): void {
  if (stage !== 'awaits-data') return;
  stage = 'early';
  setBudget(EARLY);
}

export function stateChanges(): void {
  if (stage === 'off') return;
  if (events++ === 0) setTimeout(endWindow, WINDOW).unref();
  if (events !== MANY_EVENTS) return;
  stage = 'many-events';
  setBudget(LATE);
}

function endWindow(): void {
  const wereMany = events >= MANY_EVENTS;
  events = 0;
  // A window follows, even if no event does.
  if (wereMany) stateChanges();
  else if (stage === 'many-events') stage = 'awaits-data';
}
