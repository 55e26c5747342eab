'use strict';
// The explorer's runs (npm run test:explore): two faults. Further arguments, such as --pin, go to each run.
const { spawnSync } = require('node:child_process');
const path = require('node:path');

/** With four nodes, faults at each packet take too long here: `npm run explore` has them. */
const FOR_RELEASE = [
  ['three-disks', 'involved'],
  ['tiebreaker', 'involved'],
  ['two-disks-client', 'involved'],
  ['three-disks-client', 'none'],
];
const FOR_CI = [
  ['three-disks', 'none'],
  ['tiebreaker', 'involved'],
  ['two-disks-client', 'none'],
];
const RUNS = process.env.UDRBD_RELEASE === undefined ? FOR_CI : FOR_RELEASE;

const program = path.join(__dirname, '../dist/explore.cjs');
const known = path.join(__dirname, '../test/simulation/known-failures.txt');

const failed = RUNS.filter(([layout, placement]) => {
  const options = ['--layout', layout, '--placement', placement, '--known', known, ...process.argv.slice(2)];
  return spawnSync(process.execPath, [program, ...options], { stdio: 'inherit' }).status !== 0;
});
console.log(`${RUNS.length - failed.length} of ${RUNS.length} layouts passed`);
process.exitCode = failed.length === 0 ? 0 : 1;
