'use strict';
// Jest's globalSetup.
const path = require('node:path');
const bundleEngine = require('./engine-bundle.cjs');
const beginRun = require('./test-run.cjs');

module.exports = async function setUp() {
  beginRun();
  // The run's folder is removed after it.
  process.env.UDRBD_TEST_BUNDLE = path.join(path.dirname(process.env.TEST_RUN_OF_UDRBD), 'engine.cjs');
  await bundleEngine(process.env.UDRBD_TEST_BUNDLE);
};
