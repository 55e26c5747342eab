'use strict';
// The explorer's runs (npm run suite explorer [-- operations[-LAYOUT]]). Further arguments, such as --all, go to each run.
const { spawnSync } = require('node:child_process');
const path = require('node:path');

const twoFaults = (layout, placement) => `--layout ${layout} --placement ${placement} --quorum-only`;
const oneStep = (layout) => `--layout ${layout} --placement none --operations 1 --steps 1`;

/** With four nodes, faults at each packet take too long here: `npm run explore` has them. */
const FOR_RELEASE = [
  twoFaults('three-disks', 'involved'),
  twoFaults('tiebreaker', 'involved'),
  twoFaults('two-disks-client', 'involved'),
  twoFaults('three-disks-client', 'none'),
];
const FOR_CI = [twoFaults('three-disks', 'none'), twoFaults('two-disks-client', 'none')];
const USUAL = [
  ...(process.env.UDRBD_RELEASE === undefined ? FOR_CI : FOR_RELEASE),
  oneStep('tiebreaker'),
  oneStep('three-disks-io-error'),
];

/** Any two steps, then two faults and an operation. Each layout takes about an hour. */
const operationsOn = (...layouts) =>
  ['--operations 2 --steps 2', '--operations 1'].flatMap((steps) =>
    layouts.map((layout) => `--layout ${layout}-io-error --placement none ${steps}`),
  );
const LAYOUTS = ['three-disks', 'tiebreaker', 'two-disks-client'];
const NAMED = new Map([
  ['operations', operationsOn(...LAYOUTS)],
  ...LAYOUTS.map((layout) => [`operations-${layout}`, operationsOn(layout)]),
]);
const RUNS = NAMED.get(process.argv[2]) ?? USUAL;
const more = process.argv.slice(RUNS === USUAL ? 2 : 3);

const program = path.join(__dirname, '../dist/explore.cjs');

const failed = RUNS.filter((options) => {
  const args = [program, ...options.split(' '), ...more];
  return spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0;
});
console.log(`${RUNS.length - failed.length} of ${RUNS.length} runs passed`);
process.exitCode = failed.length === 0 ? 0 : 1;
