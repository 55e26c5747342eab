'use strict';
// Decides which tests run where: in `npm test`, in CI, in the release check, or only when they are named.
// A test or a script decides only how many cases it plays (test/depth.ts). A suite has:
//   what      a line for lists
//   command   its program and arguments; `files` follow, unless the caller names files
//   cases     the lines of output that count passed cases, and what a case is
//   ci        the lane of .ci/run that has it; the lane `test` is `npm test`
//   release   the lane of the release check that has it, and the minutes that it takes there
//   env       variables for each run; `whole` has those that UDRBD_RELEASE adds
//   needs     the variable that names files from outside the repository
const fs = require('node:fs');
const path = require('node:path');

/** They measure real time or memory, so nothing else may run meanwhile. */
const TIMED_FILES = ['test/e2e/idle-and-memory.test.ts', 'test/drbdmeta/corrupt-input.test.ts'];

/** They take about 7 s or more. `npm test` leaves them to the suite `slow`, to stay within 8 minutes. */
const LONG_FILES = [
  'test/advice/follow-advice.test.ts',
  'test/advice/pending-discard.test.ts',
  'test/backup/damaged-chains.test.ts',
  'test/channel/channel.test.ts',
  'test/conformance/drbdadm-running.test.ts',
  'test/conformance/drbdmeta-block-devices.test.ts',
  'test/conformance/drbdmeta-command-lines.test.ts',
  'test/conformance/drbdmeta.test.ts',
  'test/daemon/backup/change-tracker.test.ts',
  'test/daemon/backup/copy-before-write.test.ts',
  'test/daemon/disk/reads-and-writes.test.ts',
  'test/daemon/scrub/bad-blocks.test.ts',
  'test/daemon/scrub/random-damage.test.ts',
  'test/daemon/tcp-network.test.ts',
  'test/dashboard/page.test.ts',
  'test/drbdmeta/differences.test.ts',
  'test/drbdmeta/golden-command-lines.test.ts',
  'test/drbdmeta/power-cut.test.ts',
  'test/drbdmeta/recorded-sessions.test.ts',
  'test/drbdsetup/fence-handlers.test.ts',
  'test/drbdsetup/ocf-agent.test.ts',
  'test/drbdsetup/program.test.ts',
  'test/drbdsetup/real-clients.test.ts',
  'test/drbdsetup/scripts-of-drbd-utils.test.ts',
  'test/e2e/backup-chain.test.ts',
  'test/e2e/backup-checks.test.ts',
  'test/e2e/backup-success.test.ts',
  'test/e2e/backup.test.ts',
  'test/e2e/bad-input.test.ts',
  'test/e2e/block-device.test.ts',
  'test/e2e/changed-blocks.test.ts',
  'test/e2e/check-agrees-with-up.test.ts',
  'test/e2e/clean-end.test.ts',
  'test/e2e/close-and-demote.test.ts',
  'test/e2e/containers.test.ts',
  'test/e2e/daemon-start.test.ts',
  'test/e2e/default-host.test.ts',
  'test/e2e/demo.test.ts',
  'test/e2e/device-holders.test.ts',
  'test/e2e/disk-warnings.test.ts',
  'test/e2e/failures.test.ts',
  'test/e2e/first-mistakes.test.ts',
  'test/e2e/full-run-directory.test.ts',
  'test/e2e/hosts-without-disks.test.ts',
  'test/e2e/kill-both.test.ts',
  'test/e2e/lab-run.test.ts',
  'test/e2e/last-users.test.ts',
  'test/e2e/network-namespaces.test.ts',
  'test/e2e/one-node-commands.test.ts',
  'test/e2e/online-grow.test.ts',
  'test/e2e/ordinary-mistakes.test.ts',
  'test/e2e/package.test.ts',
  'test/e2e/readme.test.ts',
  'test/e2e/resident.test.ts',
  'test/e2e/scrub.test.ts',
  'test/e2e/secrets-in-output.test.ts',
  'test/e2e/several-workers.test.ts',
  'test/e2e/stacked-without-devices.test.ts',
  'test/e2e/stacked.test.ts',
  'test/e2e/swapped-disks.test.ts',
  'test/e2e/testing-your-software.test.ts',
  'test/e2e/top.test.ts',
  'test/e2e/unfence.test.ts',
  'test/e2e/unreachable-daemon.test.ts',
  'test/e2e/why-restored-disk.test.ts',
  'test/e2e/why-waits-and-refusals.test.ts',
  'test/e2e/why-wrong-disk.test.ts',
  'test/e2e/why.test.ts',
  'test/engine/data/resync/resync.test.ts',
  'test/engine/hosts/announced-resyncs.test.ts',
  'test/engine/hosts/damaged-disk.test.ts',
  'test/engine/hosts/disk-added-to-degraded-cluster.test.ts',
  'test/engine/hosts/explored-histories.test.ts',
  'test/engine/hosts/extreme-requests.test.ts',
  'test/engine/hosts/flush-after-lost-peer.test.ts',
  'test/engine/hosts/interrupted-move.test.ts',
  'test/engine/hosts/live-migration.test.ts',
  'test/engine/hosts/lost-quorum.test.ts',
  'test/engine/hosts/memory-budget.test.ts',
  'test/engine/hosts/one-of-two-primaries-lost.test.ts',
  'test/engine/hosts/one-sided-replay.test.ts',
  'test/engine/hosts/online-grow.test.ts',
  'test/engine/hosts/pull-ahead.test.ts',
  'test/engine/hosts/quorum-by-timeout.test.ts',
  'test/engine/hosts/reported-quorum.test.ts',
  'test/engine/hosts/restored-disk.test.ts',
  'test/engine/hosts/set-back.test.ts',
  'test/engine/hosts/sparse-resync.test.ts',
  'test/engine/hosts/votes-of-hosts.test.ts',
  'test/engine/restart/restarts.test.ts',
  'test/engine/searched/administration.test.ts',
  'test/engine/searched/current-uuids.test.ts',
  'test/engine/searched/failing-disks.test.ts',
  'test/engine/searched/lost-caches.test.ts',
  'test/engine/searched/outages.test.ts',
  'test/engine/searched/passing.test.ts',
  'test/engine/searched/resyncs.test.ts',
  'test/host-files/host-lock.test.ts',
  'test/lab/own-resources.test.ts',
  'test/placement/without-manager.test.ts',
  'test/proxy/lent-pages.test.ts',
  'test/proxy/streams.test.ts',
  'test/rehearse/command.test.ts',
  'test/security/replication-tls.test.ts',
  'test/security/shared-secret-encrypts.test.ts',
  'test/setup/by-hand.test.ts',
  'test/setup/disk-contents.test.ts',
  'test/setup/full-file-system.test.ts',
  'test/setup/init.test.ts',
  'test/setup/join.test.ts',
  'test/setup/lost-files.test.ts',
  'test/setup/mount-point.test.ts',
  'test/setup/returning-node.test.ts',
  'test/setup/stable-names.test.ts',
  'test/setup/strangers-files.test.ts',
  'test/setup/two-nodes.test.ts',
  'test/setup/used-block-device.test.ts',
  'test/simulation/explorer.test.ts',
  'test/simulation/late-disk-state.test.ts',
  'test/simulation/search.test.ts',
  'test/wire/recorded-streams.test.ts',
];

/** Only a suite runs these. `npx jest PATH` runs any other file. */
const ONLY_IN_SUITES = [
  'test/slow/',
  'test/conformance/.*-current',
  'test/kernel-peer/',
  'test/stock-kernels/',
  'test/soak/',
  'test/shutdown/',
  'test/install/',
  'test/clients/',
  'test/upgrade/',
  'test/power-cuts/',
  'test/kubernetes/cluster/',
];

/** Their suites run these only with UDRBD_RELEASE, so CI does not. */
const ONLY_IN_RELEASE = [
  'test/clients/administrators',
  'test/clients/backups',
  'test/clients/changes',
  'test/clients/daily-work',
  'test/clients/debian',
  'test/clients/fail-over',
  'test/clients/reactor',
  'test/conformance/drbdadm-running',
  'test/drbdmeta/golden-command-lines',
  'test/drbdsetup/ocf-agent',
  'test/drbdsetup/real-clients',
  'test/drbdsetup/scripts-of-drbd-utils',
  'test/e2e/backup-chain',
  'test/e2e/backup-checks',
  'test/e2e/backup-success',
  'test/e2e/demo',
  'test/e2e/disk-warnings',
  'test/e2e/package.test',
  'test/e2e/readme',
  'test/e2e/resident',
  'test/e2e/stacked.test',
  'test/e2e/testing-your-software',
  'test/e2e/top',
  'test/e2e/why-waits-and-refusals',
  'test/e2e/why.test',
  'test/engine/restart/restarts',
  'test/kernel-peer/drbd84-rest',
  'test/kernel-peer/drbd84/moving-disks',
  'test/kernel-peer/drbd84/page',
  'test/kernel-peer/through-proxies',
  'test/rehearse/command',
  'test/setup/full-file-system',
  'test/setup/lost-files',
  'test/setup/mount-point',
  'test/setup/returning-node',
  'test/shutdown/rpm',
  'test/slow/abandoned-suspend',
  'test/slow/adjust-connections',
  'test/slow/apply-during-upgrade',
  'test/slow/apply-sequences',
  'test/slow/apply.test',
  'test/slow/backups-of-postgres',
  'test/slow/damage-on-btrfs',
  'test/slow/drbdadm-84',
  'test/slow/drbdmeta',
  'test/slow/guest',
  'test/slow/join-and-leave',
  'test/slow/joining-the-rest',
  'test/slow/lab-failures',
  'test/slow/lab-hosts',
  'test/slow/large-scrubs',
  'test/slow/links-that-break',
  'test/slow/migrate-real',
  'test/slow/new-secret',
  'test/slow/online-grow-cuts',
  'test/slow/package-version',
  'test/slow/proxy-failures',
  'test/slow/proxy-setups',
  'test/slow/proxy-surroundings',
  'test/slow/rehearsed-layouts',
  'test/slow/rehearsed-scripts',
  'test/slow/stored-votes',
  'test/slow/thirty-nights',
  'test/slow/why-cluster',
  'test/stock-kernels/io-sizes',
  'test/stock-kernels/linux-',
  'test/stock-kernels/volume-life',
];

/** The patterns of the files that jest leaves out. `suite` is undefined for a plain `npx jest`. */
function filesLeftOut(suite, isRelease) {
  if (!suite) return ONLY_IN_SUITES;
  if (suite === 'short') return [...ONLY_IN_SUITES, ...LONG_FILES, ...TIMED_FILES];
  // CI never runs a suite that needs files from outside, so there is no time to save.
  return isRelease || suites[suite]?.needs ? [] : ONLY_IN_RELEASE;
}

const read = (name) => fs.readFileSync(path.join(__dirname, '..', name), 'utf8');
const TESTS = [/^Tests:.* (\d+) passed/, 'tests'];
const passed = (unit) => [/^(\d+) passed, \d+ failed$/, unit];
const EXPLORED = [/: (\d+) histories.* states, 0 failed/, 'histories'];

const node = (words, cases) => ({ command: ['node', ...words.split(' ')], cases });
const tests = (...files) => ({ command: ['node', 'node_modules/jest/bin/jest.js'], files, cases: TESTS });
const inBand = (...files) => ({ ...tests(...files), command: [...tests().command, '--runInBand'] });
const search = (options) => node(`--max-semi-space-size=64 dist/search.cjs ${options}`, passed('histories'));
const inCiOrRelease = (part, whole) => (process.env.UDRBD_RELEASE === undefined ? part : whole);
const onLayouts = (layouts) => layouts.map((name) => `--layout ${name}`).join(' ');
const twoFaultsOn = (what, ...layouts) => ({
  what: `any two faults on ${what}`,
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
const onClock = (minutes) => ({ lane: 'clock', minutes });
const clockless = (minutes) => ({ lane: 'clockless', minutes });

// Each lane keeps this order. In CI, `clockless` runs all the time, `slow` first, then `apart` (one processor, no loop device) and `rest`.
// prettier-ignore
const suites = {
  check: { what: 'lint, types, module boundaries, unused code, links', ...node('scripts/check.cjs', passed('checks')), ci: 'test', release: onClock(1) },
  timed: { what: 'tests that measure real time or memory', ...inBand(...TIMED_FILES), ci: 'test', release: onClock(1) },
  short: { what: 'the quick tests of all modules', ...tests(), ci: 'test', release: onClock(8) },
  slow: { what: 'real daemons, disks, reloads, backups, scrubs', ...tests('test/slow', ...LONG_FILES), ci: 'slow', release: onClock(53) },
  model: { what: 'the models of quorum and of membership changes, and bugs planted in them', ...node('scripts/model-check.cjs', passed('runs')), ci: 'clockless', release: clockless(11) },
  'engine-search': { what: 'the search, with a fixed seed', ...search(`--histories ${inCiOrRelease(600, 1500)} --seed 1 ${onLayouts(threeNodesWith('', '-io-error', '-linstor'))}`), ci: 'clockless', release: clockless(5) },
  worlds: { what: 'the search while nodes are added and guests migrate, and without quorum, with a fixed seed', ...search(`--histories ${inCiOrRelease(160, 1600)} --seed 1 --world all`), ci: 'clockless', release: clockless(20) },
  administration: { what: 'the same with a fresh seed', ...search('--seconds 1800 --world all'), release: clockless(30) },
  search: { what: 'the search with two faults, and a fresh seed', ...search('--seconds 600 --faults 2 --operations 1'), release: clockless(10) },
  'many-faults': { what: 'the same with eight faults', ...search('--seconds 600 --faults 8 --operations 2'), release: clockless(10) },
  'short-faults': { what: 'the same with six faults that are over at once', ...search('--seconds 300 --short-faults --faults 6 --operations 2'), release: clockless(5) },
  splits: { what: 'the same with clusters that split and regroup', ...search('--seconds 300 --splits'), release: clockless(5) },
  explorer: { what: 'any two faults, and each single step', ...node('scripts/explorer-runs.cjs', EXPLORED), ci: 'clockless', release: clockless(22) },
  mutation: { what: 'bugs planted in the engine are found', ...node('scripts/mutation-check.cjs', [/^(\d+) of \d+ mutations found/, 'bugs']), ci: 'rest', release: clockless(2) },
  rules: { what: 'histories that once failed', ...node('scripts/rule-check.cjs', passed('histories')), ci: 'rest', release: clockless(1) },
  generated: { what: "generated configurations, against Debian's drbdadm", ...tests('test/conformance/drbdadm-generated'), ci: 'rest', release: onClock(2) },
  kernel: { what: "the kernel's DRBD 8.4 as the peer", ...inBand('test/kernel-peer'), ci: 'apart', release: onClock(10) },
  'stock-kernels': { what: "ublk, LVM and dm-integrity under Debian's kernels", ...tests('test/stock-kernels'), ci: 'apart', release: onClock(23) },
  shutdown: { what: 'systemd units, shutdowns, the RPM', ...inBand('test/shutdown'), ci: 'rest', release: onClock(2) },
  upgrade: { what: 'an upgrade from 0.2.0 under a mount, and the stored data of all versions', ...inBand('test/upgrade'), release: onClock(6) },
  clients: { what: '`udrbd apply`, Pacemaker and monitoring on Debian 13', ...inBand('test/clients'), release: onClock(60) },
  kubernetes: { what: 'the Helm chart on three nodes', ...inBand('test/kubernetes/cluster/chart'), release: onClock(7) },
  install: { what: 'installing with npm, and the refusal of an older Node', ...inBand('test/install'), release: onClock(2) },
  'power-cuts': { what: 'ext4 after a power cut at any write', ...inBand('test/power-cuts'), cases: [/^(\d+) power cuts were checked/, 'cuts'], release: onClock(3) },
  image: { what: 'two containers of the Containerfile', ...node('scripts/image-check.cjs', [/^The image was built/, 'image']), release: onClock(4) },
  restarts: { what: '50 reloads and 50 crashes under load', ...tests('test/slow/restarts-under-load'), env: { UDRBD_RESTARTS: '50' }, release: onClock(3) },
  'apply-sequences': { what: '25 random sequences of `udrbd apply`', ...tests('test/slow/apply-sequences'), env: { UDRBD_RELEASE: '1', UDRBD_SEQUENCES: '1-25' }, release: onClock(5) },
  'scrub-damage': { what: 'scrubs of random damage, with 150 seeds', ...tests('test/daemon/scrub/random-damage'), env: { UDRBD_RELEASE: '1', UDRBD_SCRUB_SEEDS: '150' }, release: clockless(8) },
  'explore-three-nodes': { ...twoFaultsOn('all layouts of three nodes', ...threeNodesWith('', '-io-error'), 'tiebreaker-both', 'two-disks-client-both'), release: clockless(25) },
  'explore-four-nodes': { ...twoFaultsOn('three disks and a diskless Primary', 'three-disks-client'), release: clockless(26) },
  'explore-four-nodes-io-error': { ...twoFaultsOn('three disks and a diskless Primary, with `io-error`', 'three-disks-client-io-error'), release: clockless(25) },
  soak: { what: 'faults, reloads and crashes on real daemons, with a fresh seed', ...inBand('test/soak'), whole: { UDRBD_SOAK_SECONDS: '400' }, release: onClock(17) },
  'operations-three-disks': operationsOn('three-disks'),
  'operations-tiebreaker': operationsOn('tiebreaker'),
  'operations-two-disks-client': operationsOn('two-disks-client'),
  'drbd-utils': { what: 'the three tools against drbd-utils 9.36.2, and its own tests', ...inBand('test/conformance/.*-current', 'test/conformance/drbd-utils-tests', 'test/drbdsetup/message-scripts'), needs: 'UDRBD_DRBD_UTILS' },
  drbd9: { what: "the kernel's DRBD 9 as the peer", ...inBand('test/kernel-peer/[^/]+$'), needs: 'UDRBD_KERNEL_MODULES' },
  piraeus: { what: 'the chart under the real Piraeus', ...inBand('test/kubernetes/cluster/piraeus'), needs: 'UDRBD_PIRAEUS' },
  reactor: { what: '`udrbd apply` with drbd-reactor', ...inBand('test/clients/reactor', 'test/clients/daily-work'), needs: 'UDRBD_REACTOR' },
  scenarios: { what: "LINBIT's scenarios, except the known failures", get command() { return scenarioCommand(); }, cases: [/^(\d+) passed, \d+ failed/, 'scenarios'], needs: 'UDRBD_SCENARIOS' },
};

module.exports = { suites, filesLeftOut };
