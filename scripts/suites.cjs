'use strict';
// The suites of `npm run suite`. Each is a step of the release check, which sets UDRBD_RELEASE to make it whole.
//   what      for the page of evidence
//   command   its program and arguments; `files` follow, unless the caller names files
//   cases     the lines of output that count passed cases, and what a case is
//   ci        the lane of .ci/run that has it; `nice` is its niceness there
//   part      what runs without UDRBD_RELEASE, as in CI, if that is not all
//   release   variables that UDRBD_RELEASE adds
//   isRandom  each run has new seeds, so a later pass does not cancel a failure
//   uses      all files that it runs, if that is not the whole product: only a change of these opens the step again
//   needs     the variable that names files from outside the repository
const fs = require('node:fs');
const path = require('node:path');

const read = (name) => fs.readFileSync(path.join(__dirname, '..', name), 'utf8');
const TESTS = [/^Tests:.* (\d+) passed/, 'tests'];
const passed = (unit) => [/^(\d+) passed, \d+ failed$/, unit];
const EXPLORED = [/: (\d+) histories.* states, 0 failed/, 'histories'];

const node = (words, cases) => ({ command: ['node', ...words.split(' ')], cases });
/** A bundle of the simulator has the engine in it, and loads no other file. */
const simulated = (words, cases, ...more) => ({
  ...node(words, cases),
  uses: [words.split(' ')[0], ...more],
});
const tests = (...files) => ({ command: ['node', 'node_modules/jest/bin/jest.js'], files, cases: TESTS });
const inBand = (...files) => ({ ...tests(...files), command: [...tests().command, '--runInBand'] });
const searchFor = (seconds, options) => ({
  ...simulated(`dist/search.cjs --seconds ${seconds} ${options}`, passed('histories')),
  isRandom: true,
});
/** A layout of four nodes takes longer than all of three nodes together, so it is a step of its own. */
const twoFaultsOn = (what, ...layouts) => ({
  what: `any two faults on ${what}`,
  ...simulated(`dist/explore.cjs --all ${layouts.map((name) => `--layout ${name}`).join(' ')}`, EXPLORED),
});
const THREE_NODES = ['three-disks', 'tiebreaker', 'two-disks-client']
  .flatMap((name) => [name, `${name}-io-error`])
  .concat('tiebreaker-both', 'two-disks-client-both');
const operationsOn = (layout) => ({
  what: 'any two steps, and two faults with an operation',
  ...simulated(`scripts/explorer-runs.cjs operations-${layout} --all`, EXPLORED, 'dist/explore.cjs'),
});

/** Those that the page explains are left out. */
function scenarioCommand() {
  const [, table] = /^\| scenario \| why it fails \|\n.*\n((?:\|.*\n)+)/m.exec(
    read('docs/internals/scenarios.md'),
  );
  const excluded = [...table.matchAll(/^\| (\S+) /gm)].flatMap(([, name]) => ['--exclude', name]);
  const root = path.dirname(__dirname);
  const folders = [
    '--suite',
    process.env.UDRBD_SCENARIOS,
    '--tools',
    path.join(root, 'bin'),
    '--expose',
    root,
  ];
  return [process.env.UDRBD_HARNESS ?? 'scenario-hosts', 'run', ...folders, ...excluded, 'all'];
}

const SEEDS = 'a quarter of the seeds';

// Within a lane, CI keeps this order.
// prettier-ignore
module.exports = {
  check: { what: 'lint, types, module boundaries, unused code, links', ...node('scripts/check.cjs', passed('checks')), ci: 'first' },
  short: { what: 'the quick tests of all modules', ...tests(), ci: 'first', part: SEEDS },
  slow: { what: 'real daemons, disks, reloads, backups, scrubs', ...tests('test/slow', ...read('test/long-files.txt').match(/^test.*/gm)), ci: 'slow', part: 'a sample' },
  model: { what: 'the model of quorum, and bugs planted in it', ...simulated('scripts/model-check.cjs', passed('runs'), 'test/model/quorum.m'), ci: 'clockless', nice: 19, part: 'fewer layouts and bugs' },
  'engine-search': { what: "the search, with a seed from the engine's sources", ...node('scripts/search-runs.cjs', passed('histories')), ci: 'clockless', nice: 19 },
  simulation: { what: 'the simulator, with fixed seeds', ...simulated('scripts/simulation-runs.cjs', passed('seeds'), 'dist/simulate.cjs'), ci: 'clockless', nice: 19, part: 'a sixteenth of the seeds' },
  explorer: { what: 'any two faults, and each single step', ...simulated('scripts/explorer-runs.cjs', EXPLORED, 'dist/explore.cjs'), ci: 'clockless', nice: 19, part: 'no faults at single packets' },
  seeds: { what: 'the simulator itself', ...tests('test/simulation/two-nodes', 'test/simulation/checker'), ci: 'rest', part: 'only its checker' },
  mutation: { what: 'bugs planted in the engine are found', ...node('scripts/mutation-check.cjs', [/^(\d+) of \d+ mutations found/, 'bugs']), ci: 'rest', part: 'about a third' },
  rules: { what: 'histories that once failed', ...node('scripts/rule-check.cjs', passed('histories')), ci: 'rest' },
  generated: { what: "generated configurations, against Debian's drbdadm", ...tests('test/conformance/drbdadm-generated'), ci: 'rest', part: 'a sample' },
  kernel: { what: "the kernel's DRBD 8.4 as the peer", ...inBand('test/kernel-peer'), ci: 'apart', part: 'the main matrix' },
  'stock-kernels': { what: "ublk, LVM and dm-integrity under Debian's kernels", ...tests('test/stock-kernels'), ci: 'apart', part: 'only ublk' },
  nodes: { what: 'a reload from Node 20, 22 and 24', ...inBand('test/older-nodes') },
  shutdown: { what: 'systemd units, shutdowns, the RPM', ...inBand('test/shutdown'), ci: 'rest' },
  clients: { what: '`udrbd apply`, Pacemaker and monitoring on Debian 13', ...inBand('test/clients'), part: 'getting started, up to its fail-over' },
  kubernetes: { what: 'the Helm chart on three nodes', ...inBand('test/kubernetes/cluster/chart'), part: 'one of five rollouts' },
  install: { what: 'installing with npm', ...inBand('test/install') },
  upgrade: { what: 'an upgrade from each earlier release', ...inBand('test/upgrade') },
  'power-cuts': { what: 'ext4 after a power cut at any write', ...inBand('test/power-cuts'), cases: [/^(\d+) power cuts were checked/, 'cuts'] },
  image: { what: 'two containers of the Containerfile', ...node('scripts/image-check.cjs', [/^The image was built/, 'image']) },
  restarts: { what: '50 reloads and 50 crashes under load', ...tests('test/slow/restarts-under-load'), env: { UDRBD_RESTARTS: '50' } },
  'apply-sequences': { what: '200 random sequences of `udrbd apply`', ...tests('test/slow/apply-sequences'), env: { UDRBD_RELEASE: '1', UDRBD_SEQUENCES: '1-200' } },
  'scrub-damage': { what: 'scrubs of random damage, with 600 seeds', ...tests('test/daemon/scrub/random-damage'), env: { UDRBD_RELEASE: '1', UDRBD_SCRUB_SEEDS: '600' } },
  'explore-three-nodes': twoFaultsOn('all layouts of three nodes', ...THREE_NODES),
  'explore-four-nodes': twoFaultsOn('three disks and a diskless Primary', 'three-disks-client'),
  'explore-four-nodes-io-error': twoFaultsOn('three disks and a diskless Primary, with `io-error`', 'three-disks-client-io-error'),
  'operations-three-disks': operationsOn('three-disks'),
  'operations-tiebreaker': operationsOn('tiebreaker'),
  'operations-two-disks-client': operationsOn('two-disks-client'),
  search: { what: 'an hour of the search with two faults', ...searchFor(3600, '--faults 2 --operations 1') },
  'many-faults': { what: 'an hour of it with eight', ...searchFor(3600, '--faults 8 --operations 2') },
  'short-faults': { what: 'half an hour of it with six that are over at once', ...searchFor(1800, '--short-faults --faults 6 --operations 2') },
  splits: { what: 'half an hour of clusters that split and regroup', ...searchFor(1800, '--splits') },
  soak: {
    what: 'two hours of faults, reloads and crashes on real daemons', ...inBand('test/soak'), isRandom: true,
    part: 'a few minutes', release: { UDRBD_SOAK_SECONDS: '3600' },
  },
  drbd9: { what: "the kernel's DRBD 9 as the peer", ...inBand('test/kernel-peer/[^/]+$'), needs: 'UDRBD_KERNEL_MODULES' },
  piraeus: { what: 'the chart under the real Piraeus', ...inBand('test/kubernetes/cluster/piraeus'), needs: 'UDRBD_PIRAEUS' },
  reactor: { what: '`udrbd apply` with drbd-reactor', ...inBand('test/clients/reactor'), needs: 'UDRBD_REACTOR' },
  scenarios: { what: "LINBIT's scenarios, except the known failures", get command() { return scenarioCommand(); }, cases: [/^(\d+) passed, \d+ failed/, 'scenarios'], needs: 'UDRBD_SCENARIOS' },
};
