'use strict';
// `drbdadm up all` of many resources: ours with its in-process back ends and an answering daemon, against the real
// drbdadm with /bin/true in place of drbdsetup and drbdmeta. UDRBD_RESIDENT=no: without a resident process.
// node bench/up-all.cjs [resources] [rounds] [hosts] [folder]   (build first; the folder of the disks is in memory by
// default, for the real tool's back ends do no I/O here)
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { awaitResident, endDaemon, median, pidIn } = require('./lab.cjs');
const { timed, timesOf } = require('./probes.cjs');

const root = path.dirname(__dirname);
const count = Number(process.argv[2] ?? 100);
const rounds = Number(process.argv[3] ?? 9);
/** Three hosts, each connected to the others. */
const hosts = ['alpha', 'beta', 'gamma'].slice(0, Number(process.argv[4] ?? 3));
const memory = fs.existsSync('/dev/shm') ? '/dev/shm' : os.tmpdir();
const folder = fs.mkdtempSync(path.join(process.argv[5] ?? memory, 'udrbd-up-'));
const configuration = path.join(folder, 'drbd.conf');
const runDirectory = path.join(folder, 'run');
const env = {
  UDRBD_RUN_DIR: runDirectory,
  UDRBD_USERMODE_HELPER: 'disabled',
  DRBD_DRIVER_VERSION_OVERRIDE: '9.1.0',
  __DRBD_NODE__: 'alpha',
  LC_ALL: 'C',
  UDRBD_RESIDENT: process.env.UDRBD_RESIDENT ?? 'yes',
};

const image = (index) => path.join(folder, `r${index}.img`);
function resource(index) {
  const host = (name, id) =>
    `  on ${name} { node-id ${id}; device /dev/drbd${index} minor ${index}; disk ${image(index)}; ` +
    `meta-disk internal; address 127.0.0.${id + 1}:${21000 + index}; }\n`;
  const sections = hosts.map(host).join('');
  return `resource r${index} {\n${sections}  connection-mesh { hosts ${hosts.join(' ')}; }\n}\n`;
}

function prepare() {
  const indexes = Array.from({ length: count }, (_, index) => index);
  const global = 'global { usage-count no; disable-ip-verification; }\n';
  fs.writeFileSync(configuration, global + indexes.map(resource).join(''));
  fs.writeFileSync(image(0), '');
  fs.truncateSync(image(0), 4 << 20);
  run('drbdmeta', [
    path.join(root, 'bin/drbdmeta'),
    '--force',
    '0',
    'v09',
    image(0),
    'internal',
    'create-md',
    String(hosts.length - 1),
  ]);
  for (const index of indexes.slice(1)) fs.copyFileSync(image(0), image(index));
  fs.mkdirSync(path.join(folder, 'bin'));
  for (const name of ['drbdsetup', 'drbdmeta']) fs.symlinkSync('/bin/true', path.join(folder, 'bin', name));
}

const daemonTime = () => timesOf(pidIn(runDirectory)).cpu;

function run(name, words, extra = {}) {
  const result = timed(words, { ...env, PATH: process.env.PATH, ...extra }, name);
  if (result.status !== 0) throw new Error(`${words.join(' ')}: exit ${result.status}\n${result.stderr}`);
  return result;
}

function ours() {
  run('drbdsetup', [path.join(root, 'bin/drbdsetup'), 'new-resource', 'warm', '9']);
  const before = daemonTime();
  const { wall, cpu } = run('drbdadm', [path.join(root, 'bin/drbdadm'), '-c', configuration, 'up', 'all']);
  const daemon = daemonTime() - before;
  run('drbdsetup', [path.join(root, 'bin/drbdsetup'), 'down', 'all']);
  return { wall, cpu, daemon };
}
const forking = () =>
  run('drbdadm', ['/usr/sbin/drbdadm', '-c', configuration, 'up', 'all'], {
    PATH: `${path.join(folder, 'bin')}:${process.env.PATH}`,
  });

function main() {
  prepare();
  ours();
  if (env.UDRBD_RESIDENT !== 'no')
    awaitResident(runDirectory, () => run('drbdsetup', [path.join(root, 'bin/drbdsetup'), 'status']));
  const pairs = Array.from({ length: rounds }, () => ({ mine: ours(), real: forking() }));
  process.stdout.write(
    `ours, one after the other: ${pairs.map(({ mine }) => mine.wall.toFixed(0)).join(' ')} ms\n`,
  );
  const of = (pick) => median(pairs.map(pick)).toFixed(0);
  process.stdout.write(
    `up all, ${count} resources, ${hosts.length} hosts, median of ${rounds}\n` +
      `ours: ${of(({ mine }) => mine.wall)} ms, processor ${of(({ mine }) => mine.cpu)} ms, daemon ${of(({ mine }) => mine.daemon)} ms\n` +
      `real with /bin/true: ${of(({ real }) => real.wall)} ms, processor ${of(({ real }) => real.cpu)} ms\n` +
      `ratio: ${median(pairs.map(({ mine, real }) => mine.wall / real.wall)).toFixed(3)}\n`,
  );
}
try {
  main();
} finally {
  endDaemon(runDirectory);
  fs.rmSync(folder, { recursive: true, force: true });
}
