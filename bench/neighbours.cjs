'use strict';
/*
 * Many resources in one worker: node bench/neighbours.cjs [RESOURCES] [FOLDER]
 * Two hosts with 50 resources of 128 MiB, on /dev/shm unless FOLDER is given. The rate of all at once; then the commits of a quiet one,
 * 100 a second, alone and beside a neighbour that writes flat out or resyncs. With FOLDER also without udrbd: fio does the work of
 * both hosts on bare files. Three rounds of 2 s. Needs fio.
 */
const fs = require('node:fs');
const path = require('node:path');
const { Lab } = require('./lab.cjs');
const { fioJobs } = require('./probes.cjs');

const count = Number(process.argv[2] ?? 50);
const folder = fs.mkdtempSync(path.join(process.argv[3] ?? '/dev/shm', 'udrbd-bench-'));
const HOSTS = ['alpha', 'beta'];
const minors = Array.from({ length: count }, (_, minor) => minor);
const [MIB, ROUNDS] = [128, 3];
const disk = (host, minor) => `${folder}/${host}-${minor}.img`;
const lab = new Lab(path.join(folder, 'lab'));
const { on } = lab;

function setUp() {
  lab.command('up', '--resources', String(count), '--size', `${MIB + 1}M`);
  const file = path.join(lab.directory, 'drbd.conf');
  fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('global {', '$& cmd-timeout-short 60;'));
  lab.usePlainDaemons();
  on('alpha', 'drbdadm', 'primary', 'all');
}

const job = (minor, options) => [`--name=r${minor}`, ...lab.nbd(minor), ...options.split(' ')];
const fio = (seconds, ...jobs) =>
  fioJobs('--thread', '--time_based', `--runtime=${seconds}`, '--norandommap', ...jobs.flat());
const RANDOM = '--rw=randwrite --bs=4k --size=8M';
const rateOfAll = (options) => () =>
  fio(2, ...minors.map((minor) => job(minor, `${RANDOM} ${options}`))).reduce(
    (sum, { write }) => sum + write.iops,
    0,
  );
const QUIET = `${RANDOM} --fsync=1 --rate_iops=100`;
const large = (depth) => `--rw=write --bs=1M --iodepth=${depth} --size=${MIB}M`;
/** Milliseconds: the longest write and the longest flush, added. */
const worstOf = ({ write, sync }) => (write.lat_ns.max + sync.lat_ns.max) / 1e6;
const worstCommit = (seconds, ...neighbours) => worstOf(fio(seconds, job(0, QUIET), ...neighbours)[0]);
const onBareFiles = (depth) => () => {
  const both = (name, options) =>
    HOSTS.map((host) => `--name=${name} --filename=${disk(host, name)} --direct=1 ${options}`.split(' '));
  const jobs = fio(2, ...both('quiet', QUIET), ...both('large', `--ioengine=libaio ${large(depth)}`));
  return Math.max(...jobs.slice(0, HOSTS.length).map(worstOf));
};
/** The default rates let it take longer than fio runs. */
function besideResync() {
  on('beta', 'drbdadm', 'invalidate', 'r1');
  const worst = worstCommit(1);
  on('beta', 'drbdadm', 'wait-sync', 'r1');
  return worst;
}

const ROWS = [
  [`${count} resources, 4k writes at depth 4`, 'iops', rateOfAll('--iodepth=4')],
  [`${count} resources, 4k write and flush in turn`, 'iops', rateOfAll('--fsync=1')],
  ['worst commit of a quiet one', 'ms', () => worstCommit(2)],
  ['beside 4k writes at depth 32', 'ms', () => worstCommit(2, job(1, `${RANDOM} --iodepth=32`))],
  ['beside 1 MiB writes at depth 8', 'ms', () => worstCommit(2, job(1, large(8)))],
  ['beside a resync', 'ms', besideResync],
  ...(process.argv[3] === undefined ? [] : [8, 1]).map((depth) => [
    `bare files, beside 1 MiB writes at depth ${depth}`,
    'ms',
    onBareFiles(depth),
  ]),
];

try {
  setUp();
  for (const [name, unit, measure] of ROWS) {
    measure();
    const values = Array.from({ length: ROUNDS }, measure).sort((a, b) => a - b);
    const [least, median, most] = values.map((value) => value.toFixed(unit === 'ms' ? 1 : 0));
    process.stdout.write(`| ${name} | ${median} ${unit} (${least} to ${most}) |\n`);
  }
} finally {
  lab.command('down');
  fs.rmSync(folder, { recursive: true, force: true });
}
