'use strict';
/*
 * What checksums below udrbd cost: two hosts whose disks are files on btrfs, against the same on ext4.
 *   node bench/checksums.cjs [--disk /var/tmp] [--rounds 3] [--seconds 2] [--mebibytes 512]
 * Each file system is on a loop device with direct I/O to a file in that folder, which should be on a real disk. Medians of
 * rounds that take turns, and the range of the rounds' ratios. Needs root, fio and btrfs-progs, and takes about 90 seconds.
 */
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const { Lab, median, ratio, row } = require('./lab.cjs');
const { fioJobs } = require('./probes.cjs');

const given = (otherwise) => ({ type: 'string', default: otherwise });
const { values } = parseArgs({
  options: { disk: given('/var/tmp'), rounds: given('3'), seconds: given('2'), mebibytes: given('512') },
});
const folder = fs.mkdtempSync(path.join(path.resolve(values.disk), 'udrbd-bench-'));

const run = (program, ...words) => execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' });

const JOBS = {
  commits: ['--rw=randwrite', '--bs=4k', '--fsync=1'],
  '4k writes, depth 32': ['--rw=randwrite', '--bs=4k', '--iodepth=32'],
  '4k reads, depth 32': ['--rw=randread', '--bs=4k', '--iodepth=32'],
  '1 MiB writes': ['--rw=write', '--bs=1M', '--iodepth=4'],
};
/** In the order of their making. */
const undo = [];

function fio(lab, ...job) {
  const [{ read, write }] = fioJobs('--name=job', ...lab.nbd(), '--end_fsync=1', ...job);
  return { rate: read.iops + write.iops, writes: write.total_ios };
}

function setUp(type, ...options) {
  const [image, mounted] = [path.join(folder, `${type}.img`), path.join(folder, type)];
  fs.mkdirSync(mounted);
  // btrfs writes each block to a new place, and frees the old ones late.
  run('fallocate', '-l', `${6 * Number(values.mebibytes) + 1024}M`, image);
  const loop = run('losetup', '--find', '--show', '--direct-io=on', image).trim();
  undo.push(() => run('losetup', '-d', loop));
  run(`mkfs.${type}`, '-q', ...options, loop);
  run('mount', loop, mounted);
  undo.push(() => run('umount', mounted));
  const lab = new Lab(path.join(mounted, 'lab'));
  lab.command('up', '--size', `${values.mebibytes}M`);
  undo.push(() => lab.command('down'));
  lab.usePlainDaemons();
  lab.on('alpha', 'drbdadm', 'primary', 'r0');
  fio(lab, ...JOBS['1 MiB writes']);
  return { lab, mounted, stat: `/sys/block/${path.basename(loop)}/stat` };
}

/** KiB written and flushes so far (Documentation/block/stat.rst of Linux). */
function counters({ mounted, stat }) {
  run('sync', '-f', mounted);
  const fields = fs.readFileSync(stat, 'utf8').trim().split(/\s+/).map(Number);
  return [fields[6] / 2, fields[15]];
}

function measure(side, job) {
  const before = counters(side);
  const { rate, writes } = fio(side.lab, ...job, '--time_based', `--runtime=${values.seconds}`);
  const [kibibytes, flushes] = counters(side).map((count, index) => (count - before[index]) / writes / 2);
  return { rate, kibibytes, flushes };
}

try {
  const sides = [
    setUp('btrfs', '-K'),
    setUp('ext4', '-E', 'nodiscard,lazy_itable_init=0,lazy_journal_init=0'),
  ];
  row('job', 'btrfs, a second', 'ext4', 'ratio', 'KiB and flushes of a write, per host: btrfs', 'ext4');
  row('---', '---:', '---:', '---', '---', '---');
  for (const [name, job] of Object.entries(JOBS)) {
    const rounds = Array.from({ length: Number(values.rounds) }, () =>
      sides.map((side) => measure(side, job)),
    );
    const of = (side, key) => median(rounds.map((round) => round[side][key]));
    const [btrfs, ext4] = [0, 1].map((side) => rounds.map((round) => round[side].rate));
    const cost = (side) =>
      name.includes('reads') ? '' : `${of(side, 'kibibytes').toFixed(1)}, ${of(side, 'flushes').toFixed(2)}`;
    row(name, Math.round(median(btrfs)), Math.round(median(ext4)), ratio(btrfs, ext4), cost(0), cost(1));
  }
} finally {
  for (const step of undo.toReversed()) step();
  fs.rmSync(folder, { recursive: true });
}
