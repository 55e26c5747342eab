'use strict';
/*
 * Two busy resources on one host: node bench/workers.cjs [--rounds 5] [--seconds 3]
 * With one worker, with two, and on two separate daemons, which is the most that this machine's processors allow. The disks are in memory
 * and there is no peer, so the processors set the rate. Also shows the processor time that the host spends outside its workers,
 * and the memory of an idle host. Needs fio.
 */
const fs = require('node:fs');
const path = require('node:path');
const { argument, Lab, median, ratio, row } = require('./lab.cjs');
const { fioJobs, processesOf, timesOf } = require('./probes.cjs');

const [rounds, seconds] = [Number(argument('rounds', 5)), Number(argument('seconds', 3))];
const folder = fs.mkdtempSync('/dev/shm/udrbd-bench-');
const labs = [];

function host(resources, workers) {
  const lab = new Lab(path.join(folder, `lab${labs.length}`), { UDRBD_WORKERS: String(workers) });
  labs.push(lab);
  lab.command('up', '--hosts', '1', '--resources', String(resources), '--size', '256M');
  lab.usePlainDaemons(['alpha']);
  lab.on('alpha', 'drbdadm', 'primary', '--force', 'all');
  return Array.from({ length: resources }, (_, minor) => ({ lab, minor }));
}

function measure(volumes, job) {
  const hosts = [...new Set(volumes.map(({ lab }) => lab))].map((lab) =>
    processesOf(lab.runFile('alpha', '')),
  );
  const spent = (kind) => hosts.flatMap((one) => one[kind]).reduce((sum, pid) => sum + timesOf(pid).cpu, 0);
  const before = [spent('workers'), spent('supervisors')];
  const jobs = volumes.flatMap(({ lab, minor }, index) => [`--name=${index}`, ...lab.nbd(minor)]);
  const common = ['--thread', '--time_based', `--runtime=${seconds}`, '--norandommap', '--size=200M'];
  const rate = fioJobs(...common, ...job.split(' '), ...jobs).reduce((sum, one) => sum + one.write.iops, 0);
  return { rate, inside: spent('workers') - before[0], outside: spent('supervisors') - before[1] };
}

/** MiB of all of a host's processes, without the code that they share. */
function memoryOf([{ lab }]) {
  const { workers, supervisors } = processesOf(lab.runFile('alpha', ''));
  const own = (pid) => /^Pss_Anon:\s+(\d+)/m.exec(fs.readFileSync(`/proc/${pid}/smaps_rollup`, 'latin1'))[1];
  return Math.round([...workers, ...supervisors].reduce((sum, pid) => sum + Number(own(pid)), 0) / 1024);
}

const JOBS = {
  '4 KiB writes, depth 32': '--rw=randwrite --bs=4k --iodepth=32',
  '1 MiB writes, depth 8': '--rw=write --bs=1m --iodepth=8',
};

try {
  const setups = [host(2, 1), host(2, 2), [...host(1, 1), ...host(1, 1)]];
  console.log(`Idle: ${memoryOf(setups[0])} MiB with one worker, ${memoryOf(setups[1])} MiB with two\n`);
  row(
    'job',
    'one worker',
    'two, divided by one',
    'two daemons, divided by one',
    'ms in workers',
    'ms outside',
  );
  row('---', '---:', '---:', '---:', '---:', '---:');
  for (const [name, job] of Object.entries(JOBS)) {
    const all = Array.from({ length: rounds + 1 }, () =>
      setups.map((volumes) => measure(volumes, job)),
    ).slice(1);
    const [one, two, apart] = setups.map((_, index) => all.map((round) => round[index].rate));
    const total = (part) => all.reduce((sum, round) => sum + round[1][part], 0);
    row(name, median(one).toFixed(0), ratio(two, one), ratio(apart, one), total('inside'), total('outside'));
  }
} finally {
  for (const lab of labs) lab.command('down');
  fs.rmSync(folder, { recursive: true, force: true });
}
