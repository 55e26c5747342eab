'use strict';
const { filesLeftOut } = require('./scripts/suites.cjs');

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
const leftOut = filesLeftOut(suite, release !== undefined);

module.exports = {
  ...common,
  testPathIgnorePatterns: ['/node_modules/', ...leftOut.map((name) => `<rootDir>/${name}`)],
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
