'use strict';
// npm run check [NAME...], on two processors.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const path = require('node:path');
require('../bin/check-node.cjs');

const root = path.dirname(__dirname);
const LANES = [
  {
    boundaries:
      'depcruise --config .dependency-cruiser.cjs src && node scripts/check-writers.cjs && node scripts/check-lockfile.cjs',
    citations: 'node scripts/check-citations.cjs',
  },
  {
    types: 'tsc --noEmit && tsc -p src/dashboard/page',
    lint: 'oxlint --deny-warnings && oxfmt --check',
    unused: 'knip --no-progress --no-config-hints',
  },
];
const all = LANES.flatMap(Object.keys);
const names = process.argv.length > 2 ? process.argv.slice(2) : all;
const env = { ...process.env, PATH: `${root}/node_modules/.bin:${process.env.PATH}` };

async function passedIn(lane) {
  const passed = [];
  for (const [name, command] of Object.entries(lane).filter(([key]) => names.includes(key))) {
    const [status] = await once(spawn(command, { cwd: root, env, shell: true, stdio: 'inherit' }), 'exit');
    if (status === 0) passed.push(name);
  }
  return passed;
}

void Promise.all(LANES.map(passedIn)).then((lanes) => {
  const failed = names.filter((name) => !lanes.flat().includes(name));
  for (const name of failed)
    console.error(
      all.includes(name) ? `FAILED: npm run check ${name}` : `no check '${name}'. Use: ${all.join(', ')}`,
    );
  console.log(`${names.length - failed.length} passed, ${failed.length} failed`);
  process.exitCode = failed.length === 0 ? 0 : 1;
});
