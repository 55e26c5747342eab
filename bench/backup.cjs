'use strict';
/*
 * udrbd backup and udrbd scrub on two hosts whose disks are files in FOLDER, which should be on a real disk:
 *   node bench/backup.cjs [--disk /var/tmp] [--gibibytes 2] [--rounds 3] [--seconds 2] [--only speed|application|holes|incremental|rollback] [--job backup|scrub]
 * A backup against nbdcopy from the bare file, both from a cold cache to stable storage; a scrub against dd on both copies at
 * once; fio on the Primary alone, during backups from the Secondary and during scrubs; and a disk of 1 TiB that is nearly all
 * holes. Medians of rounds that take turns, and the range of the rounds' ratios. Needs fio and nbdcopy, and takes about two minutes.
 * `--only incremental --gibibytes 50` has the three targets of incremental backups, and needs qemu-utils and 2.1 times that space.
 * `--only rollback --gibibytes 24` compares going back after 1 % has changed with a whole restore, and needs the same.
 */
const { execFileSync, spawn } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { performance } = require('node:perf_hooks');
const { setTimeout: pause } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { Lab, median, ratio, row, udrbd } = require('./lab.cjs');
const { fioJobs } = require('./probes.cjs');

const given = (otherwise) => ({ type: 'string', default: otherwise });
const { values } = parseArgs({
  options: {
    disk: given('/var/tmp'),
    gibibytes: given('2'),
    rounds: given('3'),
    seconds: given('2'),
    only: given(''),
    job: given(''),
  },
});
const folder = fs.mkdtempSync(path.join(path.resolve(values.disk), 'udrbd-bench-'));
const [directory, image] = [path.join(folder, 'lab'), path.join(folder, 'image')];
const env = { ...process.env, UDRBD_RUN_DIR: path.join(directory, 'beta/run') };

const run = (program, ...words) => execFileSync(program, words, { env, encoding: 'utf8', stdio: 'pipe' });
const pair = new Lab(directory, env);
const lab = pair.command;
const backupWords = ['backup', '--scratch', folder, 'r0'];
const JOBS = ['backup', 'scrub'].filter((job) => job.startsWith(values.job));

const fio = (...job) => fioJobs('--name=job', ...pair.nbd(), ...job)[0].write;

async function withLab(size, use) {
  lab('up', '--size', size, '--option', 'verify-alg=sha256');
  try {
    pair.usePlainDaemons();
    lab('exec', 'alpha', 'drbdadm', 'primary', 'r0');
    await use();
  } finally {
    lab('down');
  }
}

function removeImage() {
  for (const file of [image, `${image}.json`]) fs.rmSync(file, { force: true });
}

function secondsOf(program, ...words) {
  const began = performance.now();
  run(program, ...words);
  const seconds = (performance.now() - began) / 1000;
  removeImage();
  return seconds;
}

/** The results of each of the measurements, which take turns. */
async function inTurn(...measurements) {
  const results = measurements.map(() => []);
  for (let round = 0; round < Number(values.rounds); round++)
    for (const [index, measure] of measurements.entries()) results[index].push(await measure());
  return results;
}

function ofBeta(file) {
  const pid = pair.pid('beta');
  return fs.readFileSync(`/proc/${pid}/${file}`, 'latin1');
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
  row('scrub', rate(ours), `dd on both copies at once: ${rate(theirs)}`, ratio(times[1], times[0]));
}

async function backupSpeed() {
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
    ratio(times[1], times[0]),
  );
}

/** KiB that the Secondary's daemon has read from its disk, also for a backup. */
const readOnBeta = () => Number(/^read_bytes: (\d+)/m.exec(ofBeta('io'))[1]) / 1024;

/** Repeats a command from before `work` until after it. */
async function during(words, work) {
  const loop = 'image=$1; shift; while "$@"; do rm -f "$image"; done';
  const child = spawn('sh', ['-c', loop, '-', image, ...words], { env, detached: true });
  const closed = new Promise((resolve) => child.once('close', resolve));
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (said += text));
  for (const before = readOnBeta(); readOnBeta() < before + 8192 && child.exitCode === null;) await pause(5);
  const result = work();
  await pause(10);
  if (child.exitCode !== null) throw new Error(said);
  process.kill(-child.pid, 'SIGKILL');
  await closed;
  removeImage();
  while (fs.readdirSync(folder).length > 1) await pause(20);
  // Freeing the image is not part of the next measurement.
  run('sync', '--file-system', folder);
  return result;
}

async function application(name, ...job) {
  // Each run writes other blocks, as an application would.
  const timed = ['--randrepeat=0', '--time_based', `--runtime=${values.seconds}`];
  const measure = () => fio('--rw=randwrite', '--bs=4k', ...job, ...timed);
  const commands = { backup: [udrbd, ...backupWords, image], scrub: ['env', ...scrubWords] };
  const [alone, ...others] = await inTurn(
    measure,
    ...JOBS.map((name) => () => during(commands[name], measure)),
  );
  const iops = (runs) => runs.map((one) => one.iops);
  const text = (runs) =>
    `${Math.round(median(iops(runs)))} iops, longest write ${Math.round(median(runs.map((one) => one.clat_ns.max)) / 1e6)} ms`;
  for (const [index, runs] of others.entries()) {
    const what = `${name}, during a ${JOBS[index]}`;
    row(what, text(runs), `alone: ${text(alone)}`, ratio(iops(runs), iops(alone)));
  }
}

function holes() {
  const peak = () => Math.round(/^VmHWM:\s*(\d+)/m.exec(ofBeta('status'))[1] / 1024);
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

const chain = path.join(folder, 'chain');
/** From a cold cache, as a night after the last one. */
function addPoint() {
  for (const name of fs.existsSync(chain) ? fs.readdirSync(chain) : [])
    run('dd', `if=${path.join(chain, name)}`, 'iflag=nocache', 'count=0');
  run('sync', '--file-system', folder);
  return secondsOf(udrbd, ...backupWords, chain, '--incremental');
}
const COMMIT_MEBIBYTES = 512;
const verdict = (isMet) => (isMet ? 'met' : 'MISSED');

/** Only beta has a disk, which saves a third of the space. */
function incrementalSpeed() {
  lab('exec', 'alpha', 'drbdadm', 'detach', 'r0');
  fio('--rw=write', '--bs=1m', '--iodepth=8', '--end_fsync=1');
  const full = addPoint();
  const timed = (what, note) => {
    const seconds = addPoint();
    const share = `${(seconds / full).toFixed(3)}${note(seconds / full)}`;
    row(what, `${seconds.toFixed(2)} s`, `full, ${values.gibibytes} GiB: ${full.toFixed(1)} s`, share);
  };
  timed('nothing changed', () => '');
  const hundredth = `--io_size=${Math.ceil(Number(values.gibibytes) * 10.24)}m`;
  for (const size of ['1m', '64k', '8k']) {
    fio(
      '--rw=randwrite',
      '--randrepeat=0',
      `--bs=${size}`,
      '--iodepth=32',
      '--refill_buffers',
      hundredth,
      '--end_fsync=1',
    );
    timed(`1 % changed in pieces of ${size}`, (share) => `; at most 0.05: ${verdict(share <= 0.05)}`);
  }
}

/**
 * On both hosts. After a checkpoint the first write to each region waits for the superblock, which is measured by itself.
 * Tracking ends when its files are gone and the disk is attached again.
 */
async function trackingCost() {
  const timed = ['--randrepeat=0', '--time_based', `--runtime=${values.seconds}`];
  const commits = () => fio('--rw=randwrite', '--bs=4k', '--fsync=1', ...timed).iops;
  const everywhere = () =>
    fio('--rw=write:1020k', '--bs=4k', '--fsync=1', `--number_ios=${COMMIT_MEBIBYTES}`).runtime;
  const hosts = ['alpha', 'beta'];
  const [first, firstPlain] = [[], []];
  fio('--rw=write', '--bs=1m', '--iodepth=8', '--end_fsync=1');
  const measure = (times) => {
    times.push(everywhere() / COMMIT_MEBIBYTES);
    return commits();
  };
  const [tracked, plain] = await inTurn(
    () => {
      for (const host of hosts)
        lab('exec', host, '--', udrbd, ...backupWords, '--incremental', '--unchecked', '--', 'true');
      return measure(first);
    },
    () => {
      for (const host of hosts) fs.rmSync(path.join(directory, host, 'run/lib/changes'), { recursive: true });
      for (const host of hosts) {
        lab('exec', host, '--', 'sh', '-c', 'drbdadm detach r0 && drbdadm attach r0');
        lab('wait', '--for', 'replication=Established', '--for', `${host}.disk=UpToDate`);
      }
      return measure(firstPlain);
    },
  );
  const [iops, ms] = [
    (runs) => `${Math.round(median(runs))} iops`,
    (runs) => `${median(runs).toFixed(2)} ms`,
  ];
  const isMet = median(tracked.map((value, round) => value / plain[round])) >= 0.97;
  row(
    'commits',
    iops(tracked),
    `untracked: ${iops(plain)}`,
    `${ratio(tracked, plain)}; at least 0.97: ${verdict(isMet)}`,
  );
  row(
    "a region's first commit after a checkpoint",
    ms(first),
    `untracked: ${ms(firstPlain)}`,
    ratio(first, firstPlain),
  );
}

/** A write in each 32 MiB touches every page of the bitmap. */
function trackingMemory() {
  const resident = () => /^RssAnon:\s*(\d+)/m.exec(ofBeta('status'))[1] / 1024;
  const writeEverywhere = () => fio('--rw=write:32764k', '--bs=4k', '--iodepth=32', '--io_size=127m');
  writeEverywhere();
  run(udrbd, 'backup', '--incremental', '--unchecked', 'r0', '--', 'true');
  const before = resident();
  writeEverywhere();
  const more = resident() - before;
  row('memory for tracking 1 TiB', `${Math.round(more)} MiB`, '', `at most 32: ${verdict(more <= 32)}`);
}

/** Only alpha has a disk. It takes the point, so it knows what changes afterwards. */
function rollbackSpeed() {
  const onAlpha = (...words) => secondsOf('env', `UDRBD_RUN_DIR=${directory}/alpha/run`, udrbd, ...words);
  const restore = (...options) => {
    for (const name of fs.readdirSync(chain))
      run('dd', `if=${path.join(chain, name)}`, 'iflag=nocache', 'count=0');
    return onAlpha('restore', '--yes', ...options, 'r0', chain);
  };
  lab('exec', 'beta', 'drbdadm', 'detach', 'r0');
  fio('--rw=write', '--bs=1m', '--iodepth=8', '--end_fsync=1');
  const hundredth = `--io_size=${Math.ceil(Number(values.gibibytes) * 10.24)}m`;
  const times = ['1m', '64k', '8k'].map((size) => {
    onAlpha(...backupWords, chain, '--incremental');
    fio(
      '--rw=randwrite',
      '--randrepeat=0',
      `--bs=${size}`,
      '--iodepth=32',
      '--refill_buffers',
      hundredth,
      '--end_fsync=1',
    );
    return [size, restore()];
  });
  // Last, because it changes every block.
  const whole = restore('--whole');
  for (const [size, seconds] of times) {
    const share = `${(seconds / whole).toFixed(3)}; at most 0.05: ${verdict(seconds / whole <= 0.05)}`;
    row(
      `going back, 1 % changed in pieces of ${size}`,
      `${seconds.toFixed(2)} s`,
      `whole, ${values.gibibytes} GiB: ${whole.toFixed(1)} s`,
      share,
    );
  }
}

async function incremental() {
  await withLab(`${values.gibibytes}G`, incrementalSpeed);
  fs.rmSync(chain, { recursive: true });
  await withLab(`${COMMIT_MEBIBYTES}M`, trackingCost);
  await withLab('1024G', trackingMemory);
}

async function main() {
  row('what', 'ours', 'compared with', 'ratio');
  row('---', '---:', '---', '---:');
  const isWanted = (part) => part.startsWith(values.only);
  if (isWanted('speed') || isWanted('application'))
    await withLab(`${values.gibibytes}G`, async () => {
      fio('--rw=write', '--bs=1m', '--iodepth=8', '--end_fsync=1');
      if (isWanted('speed')) for (const job of JOBS) await { backup: backupSpeed, scrub: scrubSpeed }[job]();
      if (!isWanted('application')) return;
      await application('4k write and flush in turn', '--fsync=1');
      await application('4k write, depth 32', '--iodepth=32', '--fsync=256');
    });
  if (values.only === 'incremental') await incremental();
  if (values.only === 'rollback') await withLab(`${values.gibibytes}G`, rollbackSpeed);
  if (isWanted('holes')) await withLab('1024G', holes);
}

void main().finally(() => fs.rmSync(folder, { recursive: true }));
