'use strict';
/*
 * The resync after a fail-over, with the options that `udrbd init` gives to each size of the activity log:
 *   node bench/crash-resync.cjs FOLDER [--gibibytes 4] [--seconds 15]
 * The Primary fills its disk, so that all extents are active, and is killed. It returns beside a new Primary that is idle, or
 * commits as fast as it can. A resync that takes longer than --seconds is measured for that long. Needs fio.
 */
const { execFileSync, spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: pause } = require('node:timers/promises');
const { argument, Lab, row } = require('./lab.cjs');

const size = `${argument('gibibytes', 4)}G`;
const seconds = Number(argument('seconds', 15));
const OPTIONS = { usual: [], large: ['csums-alg=sha256', 'c-max-rate=1G', 'c-min-rate=40M'] };

const fioOn = (lab, host, job) =>
  `--name=x --ioengine=nbd --uri=nbd+unix:///?socket=${lab.runFile(host, 'drbd0.sock')} ${job}`.split(' ');

function sample(lab) {
  const [{ devices, connections }] = JSON.parse(lab.on('beta', 'drbdsetup', 'status', '--json'));
  const [{ sent, 'out-of-sync': left, 'replication-state': state }] = connections[0].peer_devices;
  return { at: performance.now() / 1000, sent, left, state, written: devices[0].written };
}

function failOver(lab) {
  lab.on('alpha', 'drbdadm', 'primary', 'r0');
  execFileSync('fio', fioOn(lab, 'alpha', '--rw=write --bs=1m --iodepth=8 --end_fsync=1'));
  fs.writeFileSync(lab.runFile('alpha', 'no-restart'), '');
  process.kill(lab.pid('alpha'), 'SIGKILL');
  lab.on('beta', 'drbdadm', 'primary', 'r0');
  execFileSync('fio', fioOn(lab, 'beta', '--rw=write --bs=4k --size=4k --end_fsync=1'));
}

async function measure(lab) {
  lab.startPlain('alpha');
  lab.on('beta', 'drbdadm', 'wait-connect', 'r0');
  let first = sample(lab);
  while (first.state === 'WFBitMapS') first = sample(lab);
  if (first.state !== 'SyncSource') throw new Error(`no resync runs: ${first.state}`);
  let last = first;
  for (; last.left > 0 && last.at - first.at < seconds; last = sample(lab)) await pause(1000);
  const rate = (name) => Math.abs(last[name] - first[name]) / (last.at - first.at);
  return [rate('left') / 1024, rate('sent') / 1024, rate('written') / 4].map(Math.round);
}

async function run(options, isBusy) {
  const directory = fs.mkdtempSync(path.resolve(process.argv[2], 'udrbd-crash-'));
  const lab = new Lab(directory, { UDRBD_BLOCK_DEVICES: 'no' });
  let writer;
  try {
    lab.command('up', '--size', size, ...['al-extents=6433', ...options].map((one) => `--option=${one}`));
    lab.usePlainDaemons();
    failOver(lab);
    const commits = `--rw=randwrite --bs=4k --fsync=1 --time_based --runtime=${seconds + 60}`;
    if (isBusy) writer = spawn('fio', fioOn(lab, 'beta', commits), { stdio: 'ignore' });
    return await measure(lab);
  } finally {
    if (writer?.kill()) await once(writer, 'exit');
    lab.command('down');
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

async function main() {
  row('options of the log', 'application', 'resynced MiB/s', 'sent MiB/s', 'commits a second');
  for (const [name, options] of Object.entries(OPTIONS))
    for (const isBusy of [false, true])
      row(name, isBusy ? 'commits' : 'idle', ...(await run(options, isBusy)));
}

void main();
