'use strict';
// The suites of `npm test`, CI and the release check. A test file's path decides its suite (test-files.cjs).
// A test or a script decides only how many cases it plays (test/depth.ts). A suite has:
//   what      a line for lists
//   command   its program and arguments
//   has       whether a test file belongs to it, if jest runs the suite
//   cases     the lines of output that count passed cases, and what a case is
//   ci        the lane of .ci/run that has it; the lane `test` is `npm test`
//   release   the lane of the release check that has it, and the minutes that it takes there
//   env       variables for each run; `whole` has those that UDRBD_RELEASE adds
//   needs     the variable that names files from outside the repository
const fs = require('node:fs');
const path = require('node:path');
const { needsMachines, stageOf } = require('./test-files.cjs');

const read = (name) => fs.readFileSync(path.join(__dirname, '..', name), 'utf8');
const TESTS = [/^Tests:.* (\d+) passed/, 'tests'];
const passed = (unit) => [/^(\d+) passed, \d+ failed$/, unit];
const EXPLORED = [/: (\d+) histories.* states, 0 failed/, 'histories'];

const node = (words, cases) => ({ command: ['node', ...words.split(' ')], cases });
const JEST = ['node', 'node_modules/jest/bin/jest.js'];
const tests = (has) => ({ command: JEST, has, cases: TESTS });
const inBand = (has) => ({ ...tests(has), command: [...JEST, '--runInBand'] });
const inStage = (stage) => (file) => stageOf(file) === stage;
const inFolder = (folder) => (file) => file.startsWith(`test/${folder}/`);
const containing = (pattern) => (file) => pattern.test(read(file));
const isInCi = inStage('ci');
const hasSystemd = inFolder('shutdown');
const hasOnlyDaemons = (file) => isInCi(file) && !needsMachines(file) && !hasSystemd(file);
const playsScrubSeeds = containing(/env\.UDRBD_SCRUB_SEEDS/);
const hasMoreCases = (file) =>
  !needsMachines(file) && containing(/\/depth';/)(file) && !playsScrubSeeds(file);
const isOnKubernetes = inFolder('kubernetes/cluster');
const usesPiraeus = containing(/\/piraeus';/);
const search = (options) => node(`--max-semi-space-size=64 dist/search.cjs ${options}`, passed('histories'));
const inCiOrRelease = (part, whole) => (process.env.UDRBD_RELEASE === undefined ? part : whole);
const onLayouts = (layouts) => layouts.map((name) => `--layout ${name}`).join(' ');
const twoFaultsOn = (what, ...layouts) => ({
  what: `any two faults on ${what}; about 25 minutes`,
  ...node(`dist/explore.cjs --all ${onLayouts(layouts)}`, EXPLORED),
});
const threeNodesWith = (...options) =>
  ['three-disks', 'tiebreaker', 'two-disks-client'].flatMap((name) => options.map((one) => name + one));
const operationsOn = (layout) => ({
  what: 'any two steps, and two faults with an operation; about an hour',
  ...node(`scripts/explorer-runs.cjs operations-${layout} --all`, EXPLORED),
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

// The release check runs two lanes at once. `clockless` suites need no real clock, and take the processor time that the others leave.
const first = (minutes) => ({ lane: 'first', minutes });
const second = (minutes) => ({ lane: 'second', minutes });
const clockless = (minutes) => ({ ...second(minutes), niceness: 10 });

// Each lane keeps this order. In CI, `slow` is followed by `rest`, and meanwhile `clockless` by `apart` (one processor, no loop device).
// prettier-ignore
const suites = {
  check: { what: 'lint, types, module boundaries, unused code, links', ...node('scripts/check.cjs', passed('checks')), ci: 'test' },
  timed: { what: 'tests that measure real time or memory', ...inBand(inStage('timed')), ci: 'test' },
  short: { what: 'the quick tests of all modules', ...tests(inStage('test')), ci: 'test' },
  slow: { what: 'real daemons, disks, reloads, backups, scrubs', ...tests(hasOnlyDaemons), ci: 'slow' },
  'all-cases': { what: 'the tests of which CI plays only some cases', ...tests(hasMoreCases), release: second(25) },
  model: { what: 'the models of quorum and of membership changes, and bugs planted in them', ...node('scripts/model-check.cjs', passed('runs')), ci: 'clockless', release: clockless(11) },
  'engine-search': { what: 'the search, with a fixed seed', ...search(`--histories ${inCiOrRelease(600, 1500)} --seed 1 ${onLayouts(threeNodesWith('', '-io-error', '-linstor'))}`), ci: 'clockless' },
  worlds: { what: 'the search while nodes are added and guests migrate, and without quorum, with a fixed seed', ...search(`--histories ${inCiOrRelease(160, 1600)} --seed 1 --world all`), ci: 'clockless' },
  administration: { what: 'the same with a fresh seed', ...search('--seconds 900 --world all'), release: clockless(15) },
  search: { what: 'the search with two faults, and a fresh seed', ...search('--seconds 360 --faults 2 --operations 1'), release: clockless(6) },
  'many-faults': { what: 'the same with eight faults', ...search('--seconds 360 --faults 8 --operations 2'), release: clockless(6) },
  'short-faults': { what: 'the same with six faults that are over at once', ...search('--seconds 240 --short-faults --faults 6 --operations 2'), release: clockless(4) },
  splits: { what: 'the same with clusters that split and regroup', ...search('--seconds 240 --splits'), release: clockless(4) },
  explorer: { what: 'any two faults, and each single step', ...node('scripts/explorer-runs.cjs', EXPLORED), ci: 'clockless', release: clockless(22) },
  mutation: { what: 'bugs planted in the engine are found', ...node('scripts/mutation-check.cjs', [/^(\d+) of \d+ mutations found/, 'bugs']), ci: 'rest', release: clockless(2) },
  rules: { what: 'histories that once failed', ...node('scripts/rule-check.cjs', passed('histories')), ci: 'rest' },
  guests: { what: "the kernel's DRBD 8.4 as the peer, and ublk: the main cases", ...inBand((file) => isInCi(file) && needsMachines(file)), ci: 'apart' },
  kernel: { what: "the kernel's DRBD 8.4 as the peer", ...inBand(inFolder('kernel-peer')), release: first(10) },
  'stock-kernels': { what: "ublk, LVM and dm-integrity under Debian's kernels", ...tests(inFolder('stock-kernels')), release: first(23) },
  shutdown: { what: 'systemd units, shutdowns, the RPM', ...inBand(hasSystemd), ci: 'rest' },
  upgrade: { what: 'an upgrade from 0.3.0 under a mount, and the stored data of all versions', ...inBand(inFolder('upgrade')), release: first(8) },
  clients: { what: '`udrbd apply`, Pacemaker and monitoring on Debian 13', ...inBand(inFolder('clients')), release: first(50) },
  kubernetes: { what: 'the Helm chart on three nodes', ...inBand((file) => isOnKubernetes(file) && !usesPiraeus(file)), release: first(7) },
  install: { what: 'installing with npm, and the refusal of an older Node', ...inBand(inFolder('install')), release: second(2) },
  'power-cuts': { what: 'ext4 after a power cut at any write', ...inBand(inFolder('power-cuts')), cases: [/^(\d+) power cuts were checked/, 'cuts'], release: second(3) },
  image: { what: 'two containers of the Containerfile', ...node('scripts/image-check.cjs', [/^The image was built/, 'image']), release: second(4) },
  restarts: { what: '50 reloads and 50 crashes under load', ...tests(containing(/env\.UDRBD_RESTARTS/)), env: { UDRBD_RESTARTS: '50' }, release: first(3) },
  'apply-sequences': { what: '25 random sequences of `udrbd apply`', ...tests(containing(/env\.UDRBD_SEQUENCES/)), env: { UDRBD_RELEASE: '1', UDRBD_SEQUENCES: '1-25' }, release: second(5) },
  'scrub-damage': { what: 'scrubs of random damage, with 150 seeds', ...tests(playsScrubSeeds), env: { UDRBD_RELEASE: '1', UDRBD_SCRUB_SEEDS: '150' }, release: clockless(8) },
  'explore-three-nodes': { ...twoFaultsOn('all layouts of three nodes', ...threeNodesWith('', '-io-error'), 'tiebreaker-both', 'two-disks-client-both') },
  'explore-four-nodes': { ...twoFaultsOn('three disks and a diskless Primary', 'three-disks-client') },
  'explore-four-nodes-io-error': { ...twoFaultsOn('three disks and a diskless Primary, with `io-error`', 'three-disks-client-io-error') },
  soak: { what: 'faults, reloads and crashes on real daemons, with a fresh seed', ...inBand(inFolder('soak')), whole: { UDRBD_SOAK_SECONDS: '400' }, release: first(17) },
  'operations-three-disks': operationsOn('three-disks'),
  'operations-tiebreaker': operationsOn('tiebreaker'),
  'operations-two-disks-client': operationsOn('two-disks-client'),
  'drbd-utils': { what: 'the three tools against drbd-utils 9.36.2, and its own tests', ...inBand(containing(/\/current-release';/)), needs: 'UDRBD_DRBD_UTILS' },
  drbd9: { what: "the kernel's DRBD 9 as the peer", ...inBand((file) => path.dirname(file) === 'test/kernel-peer'), needs: 'UDRBD_KERNEL_MODULES' },
  piraeus: { what: 'the chart under the real Piraeus', ...inBand((file) => isOnKubernetes(file) && usesPiraeus(file)), needs: 'UDRBD_PIRAEUS' },
  reactor: { what: '`udrbd apply` with drbd-reactor', ...inBand((file) => inFolder('clients')(file) && containing(/reactor/i)(file)), needs: 'UDRBD_REACTOR' },
  scenarios: { what: "LINBIT's scenarios, except the known failures", get command() { return scenarioCommand(); }, cases: [/^(\d+) passed, \d+ failed/, 'scenarios'], needs: 'UDRBD_SCENARIOS' },
};

module.exports = { suites };
