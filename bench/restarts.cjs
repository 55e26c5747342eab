'use strict';
/*
 * How long I/O pauses when a daemon is reloaded or killed (root, Linux 6.9, fio):
 *   node bench/restarts.cjs [--rounds 3] [--gib 100] [--resources 100] [--only large,manager,many] [--logs FOLDER]
 * Three hosts with the text of `udrbd init`, on sparse files in TMPDIR. fio writes all over a file of 5 GiB
 * on ext4, and the pause is the longest write and fsync beside it. With many resources all are Primary on one host, and the
 * first and the last one are mounted. Then the supervisor's memory, and its processor time while nothing happens.
 */
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { execFile, spawn } = require('node:child_process');
const { performance } = require('node:perf_hooks');
const { setTimeout: pause } = require('node:timers/promises');
const { promisify } = require('node:util');
const { argument, endDaemon, median, pidIn, row } = require('./lab.cjs');
const { statusOf } = require('./probes.cjs');

const rounds = Number(argument('rounds', 3));
const gib = Number(argument('gib', 100));
const many = Number(argument('resources', 100));
const only = argument('only', 'large,manager,many').split(',');
const logs = argument('logs', undefined);
const HOSTS = ['alpha', 'beta', 'gamma'];
/** Of the activity log, by default, and their size. */
const [EXTENTS, EXTENT_MIB] = [1237, 4];
const IDLE_SECONDS = 5;

const environment = { ...process.env, PATH: `${path.join(__dirname, '../bin')}:${process.env.PATH}` };
const run = async ([program, ...words], env = environment) =>
  (await promisify(execFile)(program, words, { env, maxBuffer: 1 << 26 })).stdout;

async function until(what, holds) {
  for (const deadline = performance.now() + 90_000; !(await holds()); await pause(200))
    if (performance.now() > deadline) throw new Error(`waited in vain: ${what}`);
}

class Cluster {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-restarts-'));
  mounts = [];

  file = (...names) => path.join(this.folder, ...names);
  pid = (host) => pidIn(this.file(host, 'run'));
  supervisor = async (host) =>
    Number(await run(['pgrep', '-fx', `udrbd-supervisor ${this.file(host, 'run')}`]));
  on = (host, ...words) =>
    run(words, {
      ...environment,
      __DRBD_NODE__: host,
      UDRBD_CONFIG: this.file('drbd.conf'),
      UDRBD_RUN_DIR: this.file(host, 'run'),
      UDRBD_BLOCK_DEVICES: 'yes',
      UDRBD_DEVICE_DIR: this.file(host, 'dev'),
    });
  onAll = (...words) => Promise.all(HOSTS.map((host) => this.on(host, ...words)));

  async configure(count, bytes, options) {
    const network = `127.${100 + (process.pid % 100)}.56`;
    const places = HOSTS.flatMap((host, index) => [
      ...['--node', `${host}=${network}.${index + 1}`],
      ...['--disk', `${host}=${this.file(host, 'r0.img')}`],
    ]);
    await run([
      'udrbd',
      'init',
      'r0',
      ...places,
      '--minor',
      '0',
      '--port',
      '7789',
      '--mount',
      '/srv',
      ...options,
      `--size=${bytes / 1024 ** 2}M`,
      '--output',
      this.file('r0.res'),
    ]);
    const first = fs.readFileSync(this.file('r0.res'), 'utf8');
    this.logKibibytes = /udrbd: activity-log (\d+)K/.exec(first)?.[1] ?? 32;
    this.names = Array.from({ length: count }, (_, index) => `r${index}`);
    const textOf = (name, index) =>
      first
        .replace(/\br0\b/g, name)
        .replace('drbd0 minor 0', `drbd${index} minor ${index}`)
        .replaceAll(':7789', `:${7789 + index}`);
    fs.writeFileSync(
      this.file('drbd.conf'),
      `global { cmd-timeout-short 120; }\n${this.names.map(textOf).join('')}`,
    );
    for (const host of HOSTS) {
      fs.mkdirSync(this.file(host));
      await run([
        'truncate',
        '--size',
        String(bytes),
        ...this.names.map((name) => this.file(host, `${name}.img`)),
      ]);
    }
  }
  async start() {
    await this.onAll(
      'drbdadm',
      'create-md',
      '--force',
      '--max-peers=7',
      `--al-stripe-size-kB=${this.logKibibytes}`,
      'all',
    );
    await this.onAll('drbdadm', 'up', 'all');
    await this.untilAll('connection:Connected');
    await this.on('alpha', 'drbdadm', 'new-current-uuid', '--clear-bitmap', 'all');
    await this.becomeHealthy();
    await this.on('alpha', 'drbdadm', 'primary', 'all');
  }
  untilAll(text) {
    const isSo = (events) => events.split(text).length - 1 === 2 * this.names.length;
    return until(text, async () => (await this.onAll('drbdsetup', 'events2', '--now')).every(isSo));
  }
  becomeHealthy = () => this.untilAll('replication:Established peer-disk:UpToDate');
  async mount(minor) {
    const [device, point] = [this.file('alpha/dev', `drbd${minor}`), this.file(`mnt${minor}`)];
    fs.mkdirSync(point);
    await run(['mkfs.ext4', '-q', '-T', 'largefile4', '-E', 'nodiscard,lazy_journal_init', device]);
    await run(['mount', '-o', 'noinit_itable', device, point]);
    this.mounts.push(point);
  }
  async end(name) {
    for (const point of this.mounts) await run(['umount', '--lazy', point]);
    for (const host of HOSTS) {
      const log = this.file(host, 'run/drbdd.log');
      if (logs && fs.existsSync(log)) fs.copyFileSync(log, path.join(logs, `${name}-${host}.log`));
      endDaemon(this.file(host, 'run'));
    }
    await run(['rm', '-rf', '--one-file-system', this.folder]);
  }
}

/** Writes and flushes one block again and again. */
class Probe {
  longest = 0;
  count = 0;
  isOn = true;
  rests = false;

  constructor(point) {
    this.ended = this.write(path.join(point, 'probe')).catch((error) => (this.error = error));
  }
  async write(name) {
    const file = await fs.promises.open(name, 'w');
    try {
      for (; this.isOn; this.count++, await pause(5)) {
        if (this.rests) continue;
        const start = performance.now();
        await file.write(Buffer.alloc(4096, this.count), 0, 4096, 0);
        await file.sync();
        this.longest = Math.max(this.longest, performance.now() - start);
      }
    } finally {
      await file.close();
    }
  }
  async goesOn() {
    const goal = this.count + 10;
    await until('I/O goes on', () => this.count >= goal || this.error !== undefined);
    if (this.error !== undefined) throw this.error;
  }
}

/** Resolves once the activity log is full. */
async function startLoad(point, mib) {
  const job = [
    '--name=load',
    `--filename=${point}/table`,
    `--size=${mib}m`,
    '--direct=1',
    '--bs=4k',
    '--thread',
  ];
  const queued = ['--ioengine=libaio', '--iodepth=16', '--output=/dev/null'];
  await run(['fio', ...job, ...queued, `--rw=write:${EXTENT_MIB * 1024 - 4}k`, `--io_size=${mib}k`]);
  // Not --rate_iops, which would catch up after a rest.
  const paced = ['--thinktime=16ms', '--thinktime_blocks=8'];
  const endless = [
    '--rw=randwrite',
    '--norandommap',
    `--blockalign=${EXTENT_MIB}m`,
    ...paced,
    '--time_based',
    '--runtime=600',
  ];
  const fio = spawn('fio', [...job, ...queued, ...endless], { stdio: ['ignore', 'ignore', 'inherit'] });
  const ended = new Promise((resolve) => fio.on('close', resolve));
  const stop = async () => {
    if (fio.exitCode !== null) throw new Error(`fio has ended with ${fio.exitCode}`);
    fio.kill('SIGKILL');
    await ended;
  };
  return { stop, rest: (rests) => fio.kill(rests ? 'SIGSTOP' : 'SIGCONT') };
}

function eventsOf(cluster) {
  const kill = async (host) => {
    const log = () => fs.readFileSync(cluster.file(host, 'run/drbdd.log'), 'utf8');
    const returns = () => log().split('Goes on after the restart').length;
    const goal = returns() + cluster.names.length;
    process.kill(cluster.pid(host), 'SIGKILL');
    await until(`${host} is back`, () => returns() >= goal);
  };
  return {
    nothing: () => pause(500),
    'reload of the Primary': () => cluster.on('alpha', 'drbdd', '--reload'),
    'crash of the Primary': () => kill('alpha'),
    'reload of a Secondary': () => cluster.on('beta', 'drbdd', '--reload'),
    'crash of a Secondary': () => kill('beta'),
  };
}

async function measurePauses(title, cluster, probes, load) {
  const rest = (rests) => {
    load.rest(rests);
    for (const probe of probes) probe.rests = rests;
  };
  const goesOn = () => Promise.all(probes.map((probe) => probe.goesOn()));
  for (const [name, event] of Object.entries(eventsOf(cluster))) {
    const [seconds, wholes] = [[], []];
    for (let round = 0; round < rounds; round++) {
      await goesOn();
      for (const probe of probes) probe.longest = 0;
      const began = performance.now();
      await event();
      wholes.push((performance.now() - began) / 1000);
      await goesOn();
      await cluster.untilAll(/replication:(?:Established|Sync|PausedSync)/);
      await goesOn();
      // Beside writes a resync is held to c-min-rate, and would take most of the time.
      rest(true);
      await cluster.becomeHealthy();
      rest(false);
      seconds.push(Math.max(...probes.map(({ longest }) => longest)) / 1000);
    }
    row(
      title,
      name,
      `median ${median(seconds).toFixed(2)} s`,
      `longest ${Math.max(...seconds).toFixed(2)} s`,
      `all resources back after ${median(wholes).toFixed(1)} s`,
    );
  }
}

/** Milliseconds, of all threads. */
const processorTime = (pid) =>
  fs
    .readdirSync(`/proc/${pid}/task`)
    .map((thread) => parseInt(fs.readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'latin1')) / 1e6)
    .reduce((sum, time) => sum + time);

async function measureSupervisor(title, state, cluster) {
  const pid = await cluster.supervisor('alpha');
  await pause(8000);
  const before = processorTime(pid);
  await pause(IDLE_SECONDS * 1000);
  const share = (processorTime(pid) - before) / (IDLE_SECONDS * 10);
  const mib = (field) => (statusOf(pid, field) / 1024).toFixed(1);
  const memory = `${mib('VmRSS')} MiB, ${mib('RssAnon')} of them its own`;
  row(title, `idle supervisor, ${state}`, memory, `${share.toFixed(2)} % of a processor`);
}

async function measure(name, title, count, mib, options) {
  if (!only.includes(name)) return;
  const cluster = new Cluster();
  try {
    await cluster.configure(count, mib * 2 ** 20, options);
    await cluster.start();
    for (const minor of new Set([0, count - 1])) await cluster.mount(minor);
    const load = await startLoad(cluster.mounts[0], Math.min(mib / 2, (EXTENTS + 100) * EXTENT_MIB));
    const probes = cluster.mounts.map((point) => new Probe(point));
    try {
      await measurePauses(title, cluster, probes, load);
    } finally {
      for (const probe of probes) probe.isOn = false;
      await Promise.all([load.stop(), ...probes.map(({ ended }) => ended)]);
    }
    if (name === 'manager') return;
    await measureSupervisor(title, 'mounted', cluster);
    for (const point of cluster.mounts.splice(0)) await run(['umount', point]);
    await measureSupervisor(title, 'not mounted', cluster);
  } finally {
    await cluster.end(name);
  }
}

async function main() {
  await measure('large', `${gib} GiB`, 1, gib * 1024, []);
  await measure('manager', `${gib} GiB, --manager`, 1, gib * 1024, ['--manager', 'pacemaker']);
  await measure('many', `${many} resources`, many, 256, []);
}
main().catch((error) => {
  process.stderr.write(`${error.stack}\n`);
  process.exitCode = 1;
});
