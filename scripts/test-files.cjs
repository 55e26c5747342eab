'use strict';
// A test file's path says when it runs. CONTRIBUTING.md has the same rule as a table.
const fs = require('node:fs');
const path = require('node:path');

/** Their tests start guests, whole hosts or other releases, or run for many minutes. */
const RELEASE_FOLDERS =
  /^test\/(clients|install|kernel-peer|kubernetes\/cluster|power-cuts|soak|stock-kernels|upgrade)(\/|$)/;
const CI_FOLDERS = /^test\/(e2e|engine\/searched|shutdown|slow)\//;

const needsMachines = (file) => RELEASE_FOLDERS.test(file);

/** `test` and `timed` are parts of `npm test`. CI runs those and `ci`. */
function stageOf(file) {
  if (file.endsWith('.timed.test.ts')) return 'timed';
  if (file.endsWith('.ci.test.ts') || CI_FOLDERS.test(file)) return 'ci';
  return needsMachines(file) ? 'release' : 'test';
}

const testFiles = () => fs.globSync('test/**/*.test.ts', { cwd: path.dirname(__dirname) }).sort();

module.exports = { needsMachines, stageOf, testFiles };
