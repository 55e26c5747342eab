'use strict';
// For rule-check.cjs: as jest-esbuild.cjs, with a switch around each rule of the engine.
const { readRules, withSwitches } = require('./engine-rules.cjs');
const plain = require('./jest-esbuild.cjs');

const rules = readRules();

module.exports = {
  getCacheKey: (source, path) => plain.getCacheKey(withSwitches(rules, path, source), path),
  process: (source, path) => plain.process(withSwitches(rules, path, source), path),
};
