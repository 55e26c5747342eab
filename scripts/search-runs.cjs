'use strict';
// The search's run in CI (npm run suite engine-search). Each change of the engine draws new histories, and one engine always gets the same.
const { spawnSync } = require('node:child_process');
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');

const root = path.dirname(__dirname);
/** About five minutes of a processor. */
const HISTORIES = 1500;
const LAYOUTS = ['three-disks', 'tiebreaker', 'two-disks-client'].flatMap((name) =>
  ['', '-io-error', '-linstor'].flatMap((options) => ['--layout', name + options]),
);

function seedOfEngine() {
  const engine = path.join(root, 'src/engine');
  const hash = createHash('sha256');
  for (const file of fs.readdirSync(engine, { recursive: true }).toSorted())
    if (file.endsWith('.ts')) hash.update(fs.readFileSync(path.join(engine, file)));
  return hash.digest().readUInt32BE(0);
}

const options = ['--histories', HISTORIES, '--seed', seedOfEngine(), ...LAYOUTS].map(String);
const node = ['--max-semi-space-size=64', path.join(root, 'dist/search.cjs')];
const { status } = spawnSync(process.execPath, [...node, ...options, ...process.argv.slice(2)], {
  stdio: 'inherit',
});
process.exitCode = status === 0 ? 0 : 1;
