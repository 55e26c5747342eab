'use strict';
// npm run check. The linter takes as long as all other checks together, so it runs beside them.
const { spawn } = require('node:child_process');
const { once } = require('node:events');

const LANES = [['lint'], ['types', 'boundaries', 'unused', 'citations']];

async function failuresOf(names) {
  const failed = [];
  for (const name of names) {
    const [status] = await once(spawn('npm', ['run', '-s', name], { stdio: 'inherit' }), 'exit');
    if (status !== 0) failed.push(name);
  }
  return failed;
}

void Promise.all(LANES.map(failuresOf)).then((lanes) => {
  for (const name of lanes.flat()) console.error(`FAILED: npm run ${name}`);
  process.exitCode = lanes.flat().length === 0 ? 0 : 1;
});
