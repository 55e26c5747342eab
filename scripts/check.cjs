'use strict';
// npm run check, on two processors.
const { spawn } = require('node:child_process');
const { once } = require('node:events');

const LANES = [
  ['boundaries', 'citations'],
  ['types', 'lint', 'unused'],
];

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
