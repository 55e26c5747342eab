'use strict';
// What the resident process saves: commands with and without it, in turn. Build first.
// node bench/resident.cjs [rounds]
const { spawnSync } = require('node:child_process');
const { performance } = require('node:perf_hooks');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { awaitResident, endDaemon, median } = require('./lab.cjs');

const root = path.dirname(__dirname);
const rounds = Number(process.argv[2] ?? 15);
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-bench-'));
const runDirectory = path.join(folder, 'run');
const configuration = path.join(folder, 'drbd.conf');
const ours = (name) => path.join(root, 'bin', name);
const RESOURCES = 10;

function resource(index) {
  const host = (name, id) =>
    `  on ${name} { node-id ${id}; device minor ${index}; disk none; address 127.0.0.${id + 1}:${21000 + index}; }\n`;
  return `resource r${index} {\n${host('alpha', 0)}${host('beta', 1)}}\n`;
}

/** Milliseconds. */
function time(resident, [program, ...words]) {
  const start = performance.now();
  const { status, stderr } = spawnSync(program, words, {
    env: {
      PATH: `${path.join(root, 'bin')}:${process.env.PATH}`,
      HOME: folder,
      UDRBD_RUN_DIR: runDirectory,
      UDRBD_RESIDENT: resident ? 'yes' : 'no',
      UDRBD_BLOCK_DEVICES: 'no',
      __DRBD_NODE__: 'alpha',
      DRBD_DRIVER_VERSION_OVERRIDE: '9.1.0',
    },
    stdio: ['ignore', 'ignore', 'pipe'],
    argv0: path.basename(program),
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`${program} ${words.join(' ')}: exit ${status}\n${stderr}`);
  return performance.now() - start;
}

const cases = [
  ['/bin/true', ['/bin/true']],
  ['drbdsetup role r0', [ours('drbdsetup'), 'role', 'r0']],
  ['drbdsetup status', [ours('drbdsetup'), 'status']],
  ['drbdadm sh-resources', [ours('drbdadm'), '-c', configuration, 'sh-resources']],
  ['drbdadm adjust all', [ours('drbdadm'), '-c', configuration, 'adjust', 'all']],
  ['the real drbdadm, up all', ['/usr/sbin/drbdadm', '-c', configuration, 'up', 'all']],
];

function main() {
  const text = Array.from({ length: RESOURCES }, (_, index) => resource(index)).join('');
  fs.writeFileSync(configuration, `global { usage-count no; disable-ip-verification; }\n${text}`);
  time(true, [ours('drbdadm'), '-c', configuration, 'up', 'all']);
  awaitResident(runDirectory, () => time(false, [ours('drbdsetup'), 'status']));
  process.stdout.write(`${RESOURCES} resources, median of ${rounds}, ms: by itself, with the resident\n`);
  for (const [name, words] of cases) {
    const pairs = Array.from({ length: rounds }, () =>
      [false, true].map((resident) => {
        if (name.endsWith('up all')) time(true, [ours('drbdadm'), '-c', configuration, 'down', 'all']);
        return time(resident, words);
      }),
    );
    const [alone, served] = [0, 1].map((which) => median(pairs.map((pair) => pair[which])).toFixed(1));
    process.stdout.write(`${name}: ${alone}, ${served}\n`);
  }
}
try {
  main();
} finally {
  endDaemon(runDirectory);
  fs.rmSync(folder, { recursive: true, force: true });
}
