'use strict';
/*
 * udrbd backup and udrbd scrub on two hosts whose disks are files in FOLDER, which should be on a real disk:
 *   node bench/backup.cjs [--disk /var/tmp] [--gibibytes 2] [--rounds 3] [--seconds 3] [--only backup|scrub]
 * Its speed against nbdcopy from the bare file, both from a cold cache to stable storage; fio on the Primary with and without
 * backups from the Secondary; and a disk of 1 TiB that is nearly all holes. A scrub on the Primary against dd on both
 * copies at once, and fio with and without scrubs. Medians. Needs fio and nbdcopy.
 */
const { execFileSync, spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { performance } = require('node:perf_hooks');
const { parseArgs } = require('node:util');
const { withPlainDaemons } = require('./plain-daemons.cjs');

const given = (otherwise) => ({ type: 'string', default: otherwise });
const { values } = parseArgs({
  options: {
    disk: given('/var/tmp'),
    gibibytes: given('2'),
    rounds: given('3'),
    seconds: given('3'),
    only: given(''),
  },
});
const udrbd = path.join(__dirname, '../bin/udrbd');
const folder = fs.mkdtempSync(path.join(path.resolve(values.disk), 'udrbd-bench-'));
const [directory, image] = [path.join(folder, 'lab'), path.join(folder, 'image')];
const env = { ...process.env, UDRBD_RUN_DIR: path.join(directory, 'beta/run') };
delete env.NODE_EXTRA_CA_CERTS;

const run = (program, ...words) => execFileSync(program, words, { env, encoding: 'utf8', stdio: 'pipe' });
const lab = (command, ...words) => run(udrbd, 'lab', command, '--dir', directory, ...words);
const backupWords = ['backup', '--scratch', folder, 'r0'];
const median = (list) => list.toSorted((a, b) => a - b)[list.length >> 1];
const row = (...cells) => console.log(`| ${cells.join(' | ')} |`);

function fio(...job) {
  const uri = `nbd+unix:///?socket=${directory}/alpha/run/drbd0.sock`;
  const output = run('fio', '--name=job', '--ioengine=nbd', `--uri=${uri}`, '--output-format=json', ...job);
  return JSON.parse(output.slice(output.indexOf('{'))).jobs[0].write;
}

async function withLab(size, use) {
  lab('up', '--size', size, '--option', 'verify-alg=sha256');
  try {
    withPlainDaemons(directory, ['alpha', 'beta'], (...words) => lab('exec', ...words));
    lab('exec', 'alpha', 'drbdadm', 'primary', 'r0');
    await use();
  } finally {
    lab('down');
  }
}

function secondsOf(program, ...words) {
  const began = performance.now();
  run(program, ...words);
  const seconds = (performance.now() - began) / 1000;
  fs.rmSync(image, { force: true });
  return seconds;
}

/** The results of two measurements that take turns. */
async function inTurn(one, other) {
  const [ones, others] = [[], []];
  for (let round = 0; round < Number(values.rounds); round++) {
    ones.push(await one());
    others.push(await other());
  }
  return [ones, others];
}

const diskOf = (host) =>
  JSON.parse(lab('exec', host, 'drbdsetup', 'show', '--json'))[0]._this_host.volumes[0]['backing-disk'];
const rate = (seconds) => `${Math.round((Number(values.gibibytes) * 1024) / seconds)} MiB/s`;
const scrubWords = [`UDRBD_RUN_DIR=${directory}/alpha/run`, udrbd, 'scrub', '--restart', 'r0'];

async function scrubSpeed() {
  const both = 'for disk; do dd "if=$disk" of=/dev/null bs=1M iflag=direct & done; wait';
  const disks = ['alpha', 'beta'].map(diskOf);
  const times = await inTurn(
    () => secondsOf('env', ...scrubWords),
    () => secondsOf('sh', '-c', both, '-', ...disks),
  );
  const [ours, theirs] = times.map(median);
  row('scrub', rate(ours), `dd on both copies at once: ${rate(theirs)}`, (theirs / ours).toFixed(2));
}

/** One scrub after the other, from before `work` until after it. */
async function duringScrubs(work) {
  const scrubs = spawn('sh', ['-c', 'while env "$@"; do :; done', '-', ...scrubWords], {
    env,
    detached: true,
  });
  const closed = new Promise((resolve) => scrubs.once('close', resolve));
  // The first one has ended, and the second is at work.
  await Promise.race([closed, new Promise((resolve) => scrubs.stdout.once('data', resolve))]);
  await new Promise((resolve) => setTimeout(resolve, 300));
  const result = work();
  await new Promise((resolve) => setTimeout(resolve, 10));
  if (scrubs.exitCode !== null) throw new Error(`a scrub has failed: ${scrubs.stderr.read()}`);
  process.kill(-scrubs.pid, 'SIGKILL');
  scrubs.stderr.resume();
  await closed;
  return result;
}

async function speed() {
  const bare = diskOf('beta');
  const cold = (...words) => {
    run('dd', `if=${bare}`, 'iflag=nocache', 'count=0');
    return secondsOf(...words);
  };
  const times = await inTurn(
    () => secondsOf(udrbd, ...backupWords, image),
    () => cold('nbdcopy', '--flush', bare, image),
  );
  const [ours, theirs] = times.map(median);
  row(
    'backup to a file',
    rate(ours),
    `nbdcopy from the bare file: ${rate(theirs)}`,
    (theirs / ours).toFixed(2),
  );
}

/** One backup after the other, from before `work` until after it. */
async function duringBackups(work) {
  const loop = 'image=$1; shift; while "$@" "$image"; do rm "$image"; done';
  const backups = spawn('sh', ['-c', loop, '-', image, udrbd, ...backupWords], { env, detached: true });
  const closed = new Promise((resolve) => backups.once('close', resolve));
  let said = '';
  await Promise.race([
    closed,
    new Promise((resolve) => backups.stderr.on('data', (text) => resolve((said += text)))),
  ]);
  const result = work();
  process.kill(-backups.pid, 'SIGKILL');
  await closed;
  if (said.includes('udrbd:')) throw new Error(said);
  fs.rmSync(image, { force: true });
  while (fs.readdirSync(folder).length > 1) await new Promise((resolve) => setTimeout(resolve, 20));
  return result;
}

async function application(name, beside, ...job) {
  // Each run writes other blocks, as an application would.
  const measure = () => fio(...job, '--randrepeat=0', '--time_based', `--runtime=${values.seconds}`);
  const [during, alone] = await inTurn(() => beside(measure), measure);
  const iops = (runs) => median(runs.map((one) => one.iops));
  const text = (runs) =>
    `${Math.round(iops(runs))} iops, longest write ${Math.round(median(runs.map((one) => one.clat_ns.max)) / 1e6)} ms`;
  row(name, text(during), `alone: ${text(alone)}`, (iops(during) / iops(alone)).toFixed(2));
}

function holes() {
  const pid = fs.readFileSync(path.join(directory, 'beta/run/drbdd.pid'), 'latin1').trim();
  const peak = () =>
    Math.round(/^VmHWM:\s*(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/status`, 'latin1'))[1] / 1024);
  fio('--rw=write:16g', '--bs=1m', '--io_size=63m');
  const before = peak();
  const seconds = secondsOf(udrbd, ...backupWords, image);
  row(
    '1 TiB with 63 MiB of data',
    `${seconds.toFixed(2)} s`,
    `the daemon's peak: ${before}, then ${peak()} MiB`,
    '',
  );
}

async function main() {
  row('what', 'ours', 'compared with', 'ratio');
  row('---', '---:', '---', '---:');
  await withLab(`${values.gibibytes}G`, async () => {
    fio('--rw=write', '--bs=1m', '--iodepth=8', '--end_fsync=1');
    for (const [what, alone, beside] of [
      ['backup', speed, duringBackups],
      ['scrub', scrubSpeed, duringScrubs],
    ].filter(([what]) => what.startsWith(values.only))) {
      const writes = [beside, '--rw=randwrite', '--bs=4k'];
      await alone();
      await application(`4k write and flush in turn, during a ${what}`, ...writes, '--fsync=1');
      await application(`4k write, depth 32, during a ${what}`, ...writes, '--iodepth=32', '--fsync=256');
    }
  });
  if (values.only !== 'scrub') await withLab('1024G', holes);
}

void main().finally(() => fs.rmSync(folder, { recursive: true }));
