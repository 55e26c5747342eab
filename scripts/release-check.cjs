'use strict';
// Everything that a release has to pass. Every step runs, also after one has failed.
//   node scripts/release-check.cjs [STEP...] [--scenarios FOLDER [--harness PROGRAM]] [--dry-run]
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');

const root = path.dirname(__dirname);
const npmRun = (name) => ['npm', 'run', '-s', name];

/** Those that the page explains are left out. */
function scenarioCommand({ scenarios, harness }) {
  if (scenarios === undefined) return undefined;
  const page = fs.readFileSync(path.join(root, 'docs/internals/scenarios.md'), 'utf8');
  const [, table] = /^\| scenario \| why it fails \|\n.*\n((?:\|.*\n)+)/m.exec(page);
  const excluded = [...table.matchAll(/^\| (\S+) /gm)].flatMap(([, name]) => ['--exclude', name]);
  // npm has changed the working directory.
  const given = (file) => path.resolve(process.env.INIT_CWD ?? '.', file);
  const folders = ['--suite', given(scenarios), '--tools', path.join(root, 'bin'), '--expose', root];
  return [harness.includes('/') ? given(harness) : harness, 'run', ...folders, ...excluded, 'all'];
}

const stepsFor = (options) => ({
  suites: [path.join(root, '.ci/run')],
  'kernel-matrix': npmRun('kernel-matrix'),
  image: npmRun('image'),
  explore: npmRun('explore'),
  operations: [...npmRun('test:explore'), '--', 'operations', '--all'],
  search: [...npmRun('search'), '--', '--seconds', '3600'],
  'many-faults': [
    ...npmRun('search'),
    '--',
    ...'--seconds 3600 --faults 8 --operations 2 --data-only'.split(' '),
  ],
  restarts: npmRun('restarts'),
  soak: npmRun('soak'),
  scenarios: scenarioCommand(options),
});

function outcomeOf(name, command, isDryRun) {
  if (command === undefined) return 'NOT RUN: give --scenarios FOLDER';
  console.log(`== release check, ${name}: ${command.join(' ')}`);
  if (isDryRun) return 'NOT RUN: --dry-run';
  const env = { UDRBD_SOAK_SECONDS: '3600', ...process.env, CI: 'true', UDRBD_RELEASE: '1' };
  const began = Date.now();
  const { status, error } = spawnSync(command[0], command.slice(1), { cwd: root, env, stdio: 'inherit' });
  if (error !== undefined) return `FAILED: ${error.message}`;
  return `${status === 0 ? 'passed' : 'FAILED'} in ${Math.round((Date.now() - began) / 60_000)} min`;
}

function main() {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      scenarios: { type: 'string' },
      harness: { type: 'string', default: 'scenario-hosts' },
      'dry-run': { type: 'boolean' },
    },
  });
  const steps = stepsFor(values);
  const unknown = positionals.find((name) => !Object.hasOwn(steps, name));
  if (unknown !== undefined) throw new Error(`no step '${unknown}'. Use: ${Object.keys(steps).join(', ')}`);
  const names = positionals.length > 0 ? positionals : Object.keys(steps);
  const outcomes = names.map((name) => outcomeOf(name, steps[name], values['dry-run']));
  names.forEach((name, index) => console.log(`${name}: ${outcomes[index]}`));
  if (process.env.UDRBD_KERNEL_MODULES === undefined && names.includes('kernel-matrix'))
    console.log('DRBD 9 as the peer: NOT RUN: set UDRBD_KERNEL_MODULES');
  return outcomes.some((outcome) => outcome.startsWith('FAILED')) ? 1 : 0;
}

try {
  process.exitCode = main();
} catch (error) {
  console.error(`release-check: ${error.message}`);
  process.exitCode = 2;
}
