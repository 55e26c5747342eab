'use strict';
const path = require('node:path');
const { suites } = require('./scripts/suites.cjs');
const { needsMachines, testFiles } = require('./scripts/test-files.cjs');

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
  modulePathIgnorePatterns: ['<rootDir>/dist/package'],
};
// Without a suite, `npx jest` starts guests and hosts only if an argument is a path in one of their folders.
const asksForMachines = process.argv.some((word) => needsMachines(path.relative(__dirname, word)));
const isChosen = suites[process.env.UDRBD_SUITE]?.has ?? ((file) => asksForMachines || !needsMachines(file));

module.exports = {
  ...common,
  testRegex: `/(${testFiles().filter(isChosen).map(RegExp.escape).join('|')})$`,
  globalSetup: '<rootDir>/scripts/jest-setup.cjs',
  runtime: '<rootDir>/scripts/jest-runtime.cjs',
  setupFilesAfterEnv: [
    '<rootDir>/test/fixed-seed.ts',
    '<rootDir>/test/equal-bytes.ts',
    '<rootDir>/test/own-folders.ts',
  ],
  reporters: ['default', '<rootDir>/scripts/jest-skipped.cjs'],
  testTimeout: 240000,
  maxWorkers: 2,
  // A worker grows with every test file, and starting a program takes longer the larger it is.
  workerIdleMemoryLimit: '300MB',
};
