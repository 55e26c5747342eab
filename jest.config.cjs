'use strict';
// ESM-only packages are mapped to one pre-bundled CommonJS file each (scripts/build.cjs makes them).
const vendored = ['chevrotain', 'chalk', 'execa'];
const common = {
  rootDir: __dirname,
  transform: { '\\.ts$': '<rootDir>/scripts/jest-esbuild.cjs' },
  moduleFileExtensions: ['ts', 'js', 'cjs', 'json'],
  moduleNameMapper: Object.fromEntries(
    vendored.map((name) => [`^${name}$`, `<rootDir>/dist/vendor/${name}.cjs`]),
  ),
  testMatch: ['<rootDir>/test/**/*.test.ts'],
  modulePathIgnorePatterns: ['<rootDir>/dist/package'],
};
module.exports = {
  ...common,
  // Suites that take minutes have a script of their own: npm run test:NAME.
  testPathIgnorePatterns: [
    '/node_modules/',
    ...(process.env.UDRBD_SUITE
      ? []
      : [
          '<rootDir>/test/slow/',
          '<rootDir>/test/kernel-peer/',
          '<rootDir>/test/stock-kernels/',
          '<rootDir>/test/soak/',
          '<rootDir>/test/shutdown/',
          '<rootDir>/test/install/',
          '<rootDir>/test/clients/',
          '<rootDir>/test/simulation/(two-nodes|judge)',
        ]),
  ],
  globalSetup: '<rootDir>/scripts/test-run.cjs',
  setupFilesAfterEnv: ['<rootDir>/test/fixed-seed.ts', '<rootDir>/test/own-folders.ts'],
  testTimeout: 240000,
  maxWorkers: 2,
  // A worker grows with every test file, and starting a program takes longer the larger it is.
  workerIdleMemoryLimit: '300MB',
};
