'use strict';
// Makes a fresh clone ready: checks Node, installs what is locked, builds what is stale. Node's own modules only.
const fs = require('node:fs');
const path = require('node:path');
const { spawnSync } = require('node:child_process');
const root = path.dirname(__dirname);
require('../bin/check-node.cjs');

function run(command, args) {
  const result = spawnSync(command, args, { cwd: root, stdio: 'inherit' });
  if (result.status !== 0) {
    process.stderr.write(`setup: '${command} ${args.join(' ')}' failed\n`);
    process.exit(result.status ?? 1);
  }
}
function newest(dir) {
  let time = 0;
  for (const entry of fs.readdirSync(dir, { withFileTypes: true })) {
    const name = path.join(dir, entry.name);
    time = Math.max(time, entry.isDirectory() ? newest(name) : fs.statSync(name).mtimeMs);
  }
  return time;
}
const mtime = (name) =>
  fs.existsSync(path.join(root, name)) ? fs.statSync(path.join(root, name)).mtimeMs : 0;

// npm runs this file, too, to make a package of a clone. For `--global` it installs the clone itself, which it then removes.
if (process.env.npm_config_global === 'true' && /\/git-clone[^/]*$/.test(root)) {
  process.stderr.write(
    'udrbd: npm cannot install this for all users from a git address. In a clone:\n' +
      '  npm run setup && npm pack && npm install --global ./udrbd-*.tgz\n',
  );
  process.exit(1);
}
/** Whether a package that is locked is missing, or there in another version. What is there besides does no harm. */
function lacksPackages() {
  const packagesOf = (name) => JSON.parse(fs.readFileSync(path.join(root, name), 'utf8')).packages;
  if (!fs.existsSync(path.join(root, 'node_modules/.package-lock.json'))) return true;
  const present = packagesOf('node_modules/.package-lock.json');
  return Object.entries(packagesOf('package-lock.json')).some(
    ([name, { version, optional }]) => name !== '' && optional !== true && present[name]?.version !== version,
  );
}
if (lacksPackages()) run('npm', ['ci', '--include=dev', '--ignore-scripts', '--no-fund', '--no-audit']);
const sources = Math.max(
  ...['src', 'grammar', 'scripts'].map((dir) => newest(path.join(root, dir))),
  mtime('package.json'),
);
if (mtime('dist/.built') < sources) run(process.execPath, ['scripts/build.cjs']);
