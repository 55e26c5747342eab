'use strict';
// Plays the histories of test/engine/histories, each of which once broke a promise (docs/internals/simulation.md).
//   node scripts/rule-check.cjs [PART-OF-A-NAME...] [--trace]
const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const esbuild = require('esbuild');

const root = path.dirname(__dirname);
const folder = path.join(root, 'test/engine/histories');
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { trace: { type: 'boolean' } },
});

function buildPlayer() {
  const outfile = path.join(root, 'dist', `player-${process.pid}.cjs`);
  esbuild.buildSync({
    stdin: {
      contents: "export * from './parse-history'; export * from './play-history';",
      resolveDir: path.join(root, 'src/simulation/history'),
    },
    outfile,
    bundle: true,
    platform: 'node',
    logLevel: 'error',
  });
  try {
    return require(outfile);
  } finally {
    fs.rmSync(outfile);
  }
}

const files = fs
  .readdirSync(folder, { recursive: true })
  .filter((file) => file.endsWith('.history'))
  .filter((file) => positionals.length === 0 || positionals.some((part) => file.includes(part)))
  .sort();
if (files.length === 0) {
  console.error(`no history in test/engine/histories has such a name: ${positionals.join(' ')}`);
  process.exit(1);
}

const { parseHistory, playHistory } = buildPlayer();
let failed = 0;
for (const file of files) {
  const text = fs.readFileSync(path.join(folder, file), 'utf8').replace(/#.*/g, '').trim();
  const failure = playHistory(parseHistory(text), values.trace ? console.log : undefined);
  if (failure === undefined) continue;
  console.log(`${file}: FAILED: ${failure}`);
  failed++;
}
console.log(`${files.length - failed} passed, ${failed} failed`);
process.exitCode = failed === 0 ? 0 : 1;
