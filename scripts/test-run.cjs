'use strict';
// Jest's globalSetup. Starts a process that outlives the run, however that ends, and removes what the run left behind.
// A run owns the processes that inherit TEST_RUN_OF_UDRBD, and the temporary folders that are listed in the file of that name.
const { spawn } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');

module.exports = function beginRun() {
  const list = path.join(fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-tests-')), 'folders');
  fs.writeFileSync(list, '');
  const sweeper = spawn(process.execPath, [path.join(__dirname, 'sweep-test-run.cjs'), list], {
    detached: true,
    cwd: '/',
    env: { PATH: `${process.env.PATH}:/usr/sbin:/sbin` },
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  sweeper.unref();
  sweeper.stdin.unref();
  process.env.TEST_RUN_OF_UDRBD = list;
  // A run that ends by itself may have kept a folder on purpose, to show why a test failed.
  process.once('exit', () => fs.existsSync(list) && fs.writeFileSync(`${list}.keep`, ''));
};

module.exports.ownFolder = (folder) => {
  const list = process.env.TEST_RUN_OF_UDRBD;
  if (list !== undefined) fs.appendFileSync(list, `${fs.realpathSync(folder)}\n`);
  return folder;
};
