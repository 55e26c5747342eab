'use strict';
const fs = require('node:fs');

// ESM-only packages are mapped to one pre-bundled CommonJS file each (scripts/build.cjs makes them).
const vendored = ['chevrotain', 'chalk', 'commander', 'execa'];
const common = {
  rootDir: __dirname,
  transform: { '\\.ts$|/(fast-check|pure-rand)/.*\\.js$': '<rootDir>/scripts/jest-esbuild.cjs' },
  transformIgnorePatterns: ['/node_modules/(?!fast-check/|pure-rand/)'],
  moduleFileExtensions: ['ts', 'js', 'cjs', 'json'],
  moduleNameMapper: Object.fromEntries(
    vendored.map((name) => [`^${name}$`, `<rootDir>/dist/vendor/${name}.cjs`]),
  ),
  // Each use of a global otherwise passes through the sandbox's interceptor, which takes longer than most uses.
  sandboxInjectedGlobals:
    'Array ArrayBuffer BigInt DataView Int32Array Map Math Number Object Set Uint8Array Uint32Array'.split(
      ' ',
    ),
  testMatch: ['<rootDir>/test/**/*.test.ts'],
  modulePathIgnorePatterns: ['<rootDir>/dist/package'],
};
const { UDRBD_SUITE: suite, UDRBD_RELEASE: release } = process.env;
/** They take minutes, and are suites of their own (scripts/suites.cjs). */
const SUITES = ['slow/', 'kernel-peer/', 'stock-kernels/', 'soak/', 'shutdown/', 'install/', 'clients/']
  .concat('upgrade/', 'older-nodes/', 'power-cuts/', 'kubernetes/cluster/', 'simulation/(two-nodes|checker)')
  .map((name) => `test/${name}`);
const LONG_FILES = fs.readFileSync(`${__dirname}/test/long-files.txt`, 'utf8').match(/^test.*/gm);
const RELEASE_ONLY = [
  'test/clients/administrators',
  'test/clients/backups',
  'test/clients/changes',
  'test/clients/debian',
  'test/clients/earlier-releases',
  'test/clients/fail-over',
  'test/clients/reactor',
  'test/conformance/drbdadm-running',
  'test/drbdmeta/golden-command-lines',
  'test/drbdsetup/ocf-agent',
  'test/drbdsetup/real-clients',
  'test/drbdsetup/scripts-of-drbd-utils',
  'test/e2e/demo',
  'test/e2e/disk-warnings',
  'test/e2e/package.test',
  'test/e2e/resident',
  'test/e2e/stacked.test',
  'test/e2e/testing-your-software',
  'test/e2e/top',
  'test/e2e/why-waits-and-refusals',
  'test/e2e/why.test',
  'test/kernel-peer/drbd84-rest',
  'test/kernel-peer/through-proxies',
  'test/rehearse/command',
  'test/shutdown/rpm',
  'test/simulation/two-nodes',
  'test/slow/abandoned-suspend',
  'test/slow/adjust-connections',
  'test/slow/apply-during-upgrade',
  'test/slow/apply-sequences',
  'test/slow/apply.test',
  'test/slow/backups-of-postgres',
  'test/slow/drbdadm-84',
  'test/slow/drbdmeta',
  'test/slow/guest',
  'test/slow/join-and-leave',
  'test/slow/joining-the-rest',
  'test/slow/lab-failures',
  'test/slow/lab-hosts',
  'test/slow/large-scrubs',
  'test/slow/migrate-real',
  'test/slow/online-grow-cuts',
  'test/slow/proxy-failures',
  'test/slow/proxy-setups',
  'test/slow/proxy-surroundings',
  'test/slow/rehearsed-layouts',
  'test/slow/rehearsed-scripts',
  'test/slow/why-cluster',
  'test/stock-kernels/io-sizes',
  'test/stock-kernels/linux-',
  'test/stock-kernels/volume-life',
];

function leftOut() {
  if (!suite) return SUITES;
  if (suite === 'short') return [...SUITES, ...LONG_FILES];
  return release === undefined ? RELEASE_ONLY : [];
}

module.exports = {
  ...common,
  testPathIgnorePatterns: ['/node_modules/', ...leftOut().map((name) => `<rootDir>/${name}`)],
  globalSetup: '<rootDir>/scripts/test-run.cjs',
  setupFilesAfterEnv: [
    '<rootDir>/test/fixed-seed.ts',
    '<rootDir>/test/equal-bytes.ts',
    '<rootDir>/test/own-folders.ts',
    '<rootDir>/test/no-inlining.ts',
  ],
  testTimeout: 240000,
  maxWorkers: 2,
  // A worker grows with every test file, and starting a program takes longer the larger it is.
  workerIdleMemoryLimit: '300MB',
};
