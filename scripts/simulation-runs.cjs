'use strict';
// The simulation's runs (npm run suite simulation). Every row runs, also after one has failed.
const { spawnSync } = require('node:child_process');
const path = require('node:path');

/** Each field is an option of `npm run simulate`. Without `hosts`, the seed chooses two to five. */
const RUNS = [
  { workload: 'basic', hosts: 2, from: 100000, seeds: 1000 },
  { workload: 'basic', hosts: 3, from: 1, seeds: 150 },
  { workload: 'basic', hosts: 5, from: 32, seeds: 20 },
  { workload: 'full', hosts: 2, from: 200000, seeds: 1000 },
  { workload: 'full', from: 540000, seeds: 200 },
  { workload: 'full', from: 541000, seeds: 300 },
  { workload: 'wide', hosts: 2, from: 1, seeds: 100 },
  { workload: 'quorum', hosts: 2, from: 1, seeds: 60 },
  { workload: 'grow', hosts: 2, from: 1, seeds: 60 },
  { workload: 'grow', hosts: 3, from: 1, seeds: 40 },
  { workload: 'large', hosts: 2, from: 1, seeds: 10 },
  { workload: 'reopen', hosts: 2, from: 1, seeds: 100 },
  { workload: 'reopen', hosts: 3, from: 1, seeds: 100 },
  { workload: 'slow', hosts: 2, from: 1, seeds: 40 },
  { workload: 'slow', hosts: 3, from: 1, seeds: 20 },
  { workload: 'slow', hosts: 3, from: 7000, seeds: 200, steps: 120 },
  { workload: 'fenced', from: 1, seeds: 200 },
  { workload: 'full', hosts: 2, protocol: 101, from: 1, seeds: 100 },
  { workload: 'full', hosts: 2, protocol: 101, from: 1281, seeds: 1 },
  { workload: 'wide', hosts: 2, protocol: 101, from: 2362, seeds: 8 },
  { workload: 'grow', hosts: 2, protocol: 101, from: 1, seeds: 20 },
  { workload: 'slow', hosts: 2, protocol: 101, from: 1, seeds: 10 },
  { workload: 'fenced', hosts: 2, protocol: 101, from: 1, seeds: 40 },
];

const program = path.join(__dirname, '../dist/simulate.cjs');
const optionsOf = (run) => Object.entries(run).flatMap(([name, value]) => [`--${name}`, String(value)]);

/** CI takes the first sixteenth of each row's seeds, but at least four. */
const inCi = (run) => ({ ...run, seeds: Math.min(run.seeds, Math.max(4, Math.ceil(run.seeds / 16))) });
const runs = process.env.UDRBD_RELEASE === undefined ? RUNS.map(inCi) : RUNS;

function passes(options) {
  console.log(`== simulate ${options.join(' ')}`);
  // No row runs long enough to earn back the compiler's time for inlining.
  return spawnSync(process.execPath, [program, ...options], { stdio: 'inherit' }).status === 0;
}

const failed = runs.map(optionsOf).filter((options) => !passes(options));
for (const options of failed) console.error(`FAILED: npm run simulate -- ${options.join(' ')}`);
console.log(`${RUNS.length - failed.length} of ${RUNS.length} rows passed`);
process.exitCode = failed.length === 0 ? 0 : 1;
