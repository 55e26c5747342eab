'use strict';
/*
 * Many block devices on one host: node bench/many-mounts.cjs [RESOURCES]
 * Two hosts with 300 resources of 8 MiB, each with ext4. Times `up all`, `primary all`, the mounts one after the other, the unmounts,
 * `secondary all` and `down all` on one host, with the processor time of its workers and supervisors. Needs root.
 */
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');
const { Lab, row } = require('./lab.cjs');
const { processesOf, timesOf } = require('./probes.cjs');

const count = Number(process.argv[2] ?? 300);
const folder = fs.mkdtempSync('/dev/shm/udrbd-bench-');
const lab = new Lab(path.join(folder, 'lab'));
const minors = Array.from({ length: count }, (_, minor) => minor);
const devices = path.join(lab.directory, 'alpha/dev');
const withDevices = ['env', 'UDRBD_BLOCK_DEVICES=yes', `UDRBD_DEVICE_DIR=${devices}`];
const forAll = (command) =>
  execFileSync('sh', ['-ec', `for n in ${minors.join(' ')}; do ${command}; done`], { cwd: folder });

function setUp() {
  lab.command('up', '--resources', String(count), '--size', '8M');
  const file = path.join(lab.directory, 'drbd.conf');
  fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('global {', '$& cmd-timeout-short 600;'));
  lab.command('kill', 'alpha');
  lab.command('kill', 'beta');
  execFileSync('mkfs.ext4', ['-q', '-b', '4096', '-O', '^has_journal', `${folder}/image`, '4M']);
  const image = fs.readFileSync(`${folder}/image`);
  for (const disk of fs.globSync(`${lab.directory}/*/disk*`)) fs.writeFileSync(disk, image, { flag: 'r+' });
  for (const minor of minors) fs.mkdirSync(`${folder}/m${minor}`);
  lab.command('start', 'beta');
  fs.rmSync(path.join(lab.directory, 'alpha/off'));
}

function step(name, action) {
  const spent = () =>
    Object.values(processesOf(lab.runFile('alpha', ''))).map((pids) =>
      pids.reduce((sum, pid) => sum + timesOf(pid).cpu, 0),
    );
  const [before, began] = [spent(), performance.now()];
  action();
  const milliseconds = [performance.now() - began, ...spent().map((cpu, index) => cpu - before[index])];
  row(name, ...milliseconds.map((value) => `${(value / 1000).toFixed(1)} s`));
}

try {
  setUp();
  row(`${count} resources`, 'elapsed', 'workers', 'supervisors');
  row('---', '---:', '---:', '---:');
  const drbdadm = (command) => lab.on('alpha', ...withDevices, 'drbdadm', command, 'all');
  step('`up all`, until connected', () => ['up', 'wait-connect'].forEach(drbdadm));
  step('`primary all`', () => drbdadm('primary'));
  step('mounts', () => forAll(`mount -t ext4 ${devices}/drbd$n m$n`));
  step('10 s at rest', () => execFileSync('sleep', ['10']));
  step('unmounts', () => forAll('umount m$n'));
  step('`secondary all`', () => drbdadm('secondary'));
  step('`down all`', () => drbdadm('down'));
} finally {
  forAll('! mountpoint -q m$n || umount m$n');
  lab.command('down');
  fs.rmSync(folder, { recursive: true, force: true });
}
