'use strict';
// The simulation's runs (npm run test:simulation). Every row runs, also after one has failed.
const { spawnSync } = require('node:child_process');
const path = require('node:path');

/** Each field is an option of `npm run simulate`. Without `hosts`, the seed chooses two to five. */
const RUNS = [
  { mix: 'basic', hosts: 2, from: 100000, seeds: 1000 },
  { mix: 'basic', hosts: 3, from: 1, seeds: 150 },
  { mix: 'basic', hosts: 5, from: 32, seeds: 20 },
  { mix: 'full', hosts: 2, from: 200000, seeds: 1000 },
  { mix: 'full', from: 540000, seeds: 200 },
  { mix: 'full', from: 541000, seeds: 300 },
  { mix: 'wide', hosts: 2, from: 1, seeds: 100 },
  { mix: 'quorum', hosts: 2, from: 1, seeds: 60 },
  { mix: 'grow', hosts: 2, from: 1, seeds: 60 },
  { mix: 'grow', hosts: 3, from: 1, seeds: 40 },
  { mix: 'large', hosts: 2, from: 1, seeds: 10 },
  { mix: 'reopen', hosts: 2, from: 1, seeds: 100 },
  { mix: 'reopen', hosts: 3, from: 1, seeds: 100 },
  { mix: 'slow', hosts: 2, from: 1, seeds: 40 },
  { mix: 'slow', hosts: 3, from: 1, seeds: 20 },
  { mix: 'slow', hosts: 3, from: 7000, seeds: 200, steps: 120 },
  { mix: 'fenced', from: 1, seeds: 200 },
  { mix: 'full', hosts: 2, protocol: 101, from: 1, seeds: 100 },
  { mix: 'full', hosts: 2, protocol: 101, from: 1281, seeds: 1 },
  { mix: 'wide', hosts: 2, protocol: 101, from: 2362, seeds: 8 },
  { mix: 'grow', hosts: 2, protocol: 101, from: 1, seeds: 20 },
  { mix: 'slow', hosts: 2, protocol: 101, from: 1, seeds: 10 },
  { mix: 'fenced', hosts: 2, protocol: 101, from: 1, seeds: 40 },
];

const program = path.join(__dirname, '../dist/simulate.cjs');
const optionsOf = (run) => Object.entries(run).flatMap(([name, value]) => [`--${name}`, String(value)]);

/** CI takes the first eighth of each row's seeds, but at least eight. */
const inCi = (run) => ({ ...run, seeds: Math.min(run.seeds, Math.max(8, Math.ceil(run.seeds / 8))) });
const runs = process.env.UDRBD_RELEASE === undefined ? RUNS.map(inCi) : RUNS;

function passes(options) {
  console.log(`== simulate ${options.join(' ')}`);
  return spawnSync(process.execPath, [program, ...options], { stdio: 'inherit' }).status === 0;
}

const failed = runs.map(optionsOf).filter((options) => !passes(options));
for (const options of failed) console.error(`FAILED: npm run simulate -- ${options.join(' ')}`);
console.log(`${RUNS.length - failed.length} of ${RUNS.length} rows passed`);
process.exitCode = failed.length === 0 ? 0 : 1;
