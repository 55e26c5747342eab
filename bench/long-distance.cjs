'use strict';
/*
 * The figures of docs/internals/profiles.md:
 *   node bench/long-distance.cjs [--only CASE,...] [--plugins lz4,zstd,...] [--tls FOLDER] [--disk FOLDER]
 *     [--device] [--flush] [--rounds NUMBER] [--rest SECONDS]
 * An ext4 image of 96 MiB, with C headers and programs, is written under protocol A over a link of 20 Mbit/s and 50 ms each way.
 * direct, pull-ahead, proxy, proxy+pull-ahead: speed of the burst against that without a peer, seconds until the peer's disk has it,
 * and the processor time of each process during the burst (medians). Each round writes the image to a second Primary, which has no
 * peer, and then to the first; a rest comes before each write, and with --flush a flush ends it.
 * The hosts' disks are in memory, or with --disk in that folder of a real disk. The writer is nbdcopy, with many requests at a time,
 * or with --device (root) dd, which writes 1 MiB at a time to /dev/drbd0.
 * pipe: the image through `zstd -3` over the same link.
 * fast: MiB/s and peak memory of a pair of proxies on the loopback device, between stand-ins for DRBD. FOLDER has their certificates,
 * for the address 127.0.0.1. Needs mkfs.ext4, nbdcopy and zstd.
 */
const { execFileSync, spawn } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const net = require('node:net');
const path = require('node:path');
const { performance } = require('node:perf_hooks');
const { setTimeout: pause } = require('node:timers/promises');
const { parseArgs } = require('node:util');
const { Lab, median } = require('./lab.cjs');
const { statusOf, timesOf } = require('./probes.cjs');

const MIB = 2 ** 20;
const [SIZE, RATE, DELAY] = [96 * MIB, 20e6 / 8, 50];
const text = { type: 'string' };
const {
  only,
  plugins = 'lz4,zstd',
  tls,
  disk: diskFolder,
  device,
  flush,
  rounds = '15',
  rest = '0.6',
} = parseArgs({
  options: {
    only: text,
    plugins: text,
    tls: text,
    disk: text,
    device: { type: 'boolean' },
    flush: { type: 'boolean' },
    rounds: text,
    rest: text,
  },
}).values;
const program = (name) => path.join(__dirname, '../bin', name);
const folder = fs.mkdtempSync('/dev/shm/udrbd-bench-');
const labFolder = fs.mkdtempSync(path.join(diskFolder ?? folder, 'udrbd-bench-'));
const [imageFile, zerosFile] = ['image', 'zeros'].map((name) => path.join(folder, name));
const run = (command, words, env) =>
  execFileSync(command, words, { stdio: 'pipe', env: { ...process.env, ...env } });
const say = (name, line) => process.stdout.write(`${name.padEnd(18)}${line}\n`);
const secondsSince = (began) => (performance.now() - began) / 1000;

function makeImage() {
  const tree = path.join(folder, 'tree');
  for (const source of ['/usr/include', '/usr/bin']) {
    let room = 38 * MIB;
    for (const name of fs.readdirSync(source, { recursive: true }).sort()) {
      const stat = fs.lstatSync(path.join(source, name));
      const size = Math.ceil(stat.size / 4096) * 4096;
      if (!stat.isFile() || size > Math.min(room, 4 * MIB) || name.startsWith('X11/')) continue;
      fs.cpSync(path.join(source, name), path.join(tree, source, name));
      room -= size;
    }
  }
  run('mkfs.ext4', ['-q', '-b', '4096', '-d', tree, imageFile, `${SIZE / MIB}M`]);
  fs.rmSync(tree, { recursive: true });
  fs.writeFileSync(zerosFile, Buffer.alloc(SIZE));
  return fs.readFileSync(imageFile);
}

async function untilDiskHolds(disk, bytes) {
  const [fd, piece] = [fs.openSync(disk, 'r'), Buffer.alloc(MIB / 4)];
  for (let at = 0; at < SIZE;) {
    fs.readSync(fd, piece, 0, piece.length, at);
    if (piece.equals(bytes.subarray(at, at + piece.length))) at += piece.length;
    else await pause(20);
  }
  fs.closeSync(fd);
}

function nanosecondsOf(task) {
  try {
    return parseInt(fs.readFileSync(`${task}/schedstat`, 'latin1'));
  } catch {
    // A worker of io_uring has just ended.
    return 0;
  }
}

/** Milliseconds of processor time: of the lab's processes, with all their threads, and of the programs that were run from here. */
function processorTimes(directory) {
  const read = (file) => fs.readFileSync(file, 'latin1');
  const [user, system] = read('/proc/self/stat').split(' ').slice(15, 17);
  const times = { writer: 10 * (Number(user) + Number(system)) };
  for (const host of ['alpha', 'beta'])
    for (const name of ['drbdd', 'drbd-proxy']) {
      const pidFile = path.join(directory, host, `run/${name}.pid`);
      if (!fs.existsSync(pidFile)) continue;
      const tasks = `/proc/${read(pidFile).trim()}/task`;
      const nanoseconds = fs.readdirSync(tasks).map((task) => nanosecondsOf(`${tasks}/${task}`));
      times[`${host}'s ${name}`] = nanoseconds.reduce((sum, one) => sum + one) / 1e6;
    }
  return times;
}

const timesText = (writes) =>
  Object.keys(writes[0].times)
    .map((name) => `${name} ${median(writes.map(({ times }) => times[name])).toFixed(0)}`)
    .join(', ');

/** A lab of two hosts, whose Primary is alpha. */
class Pair extends Lab {
  up(flags, options) {
    const optionFlags = ['protocol=A', ...options].flatMap((one) => ['--option', one]);
    this.command('up', '--size', '128M', ...(device ? ['--block-devices'] : []), ...flags, ...optionFlags);
    // Without proxies the daemons themselves have to slow the link down, which makes their disks slower too.
    if (flags.includes('--proxy')) this.usePlainDaemons();
    this.on('alpha', 'drbdadm', 'primary', 'r0');
  }
  down() {
    if (fs.existsSync(this.directory)) this.command('down');
  }
  writer(file) {
    const alpha = path.join(this.directory, 'alpha');
    const [socket, node] = [`nbd+unix:///?socket=${alpha}/run/drbd0.sock`, `of=${alpha}/dev/drbd0`];
    if (device)
      return ['dd', [`if=${file}`, node, 'bs=1M', 'oflag=direct', `conv=nocreat${flush ? ',fsync' : ''}`]];
    return ['nbdcopy', ['--no-extents', '-S', '0', '-C', '1', ...(flush ? ['--flush'] : []), file, socket]];
  }
  write(file) {
    const before = processorTimes(this.directory);
    const began = performance.now();
    run(...this.writer(file));
    const [seconds, times] = [secondsSince(began), processorTimes(this.directory)];
    for (const name of Object.keys(times)) times[name] -= before[name];
    return { began, seconds, times };
  }
  async untilPeerHolds(bytes) {
    await untilDiskHolds(path.join(this.directory, 'beta/disk'), bytes);
  }
}

/** The same burst in both labs, each over zeros and after a rest. `isWaitedFor`: the link stays slow until the peer has it all. */
async function round(paired, single, image, isWaitedFor) {
  single.write(zerosFile);
  paired.write(zerosFile);
  await paired.untilPeerHolds(Buffer.alloc(SIZE));
  paired.command('wait', '--timeout', '120s', '--for', 'replication=Established', '--for', 'disk=UpToDate');
  paired.command('slow', 'alpha', 'beta', '--rate', '20mbit', '--delay', `${DELAY}ms`);
  await pause(1000 * Number(rest));
  const solo = single.write(imageFile);
  await pause(1000 * Number(rest));
  const burst = paired.write(imageFile);
  if (!isWaitedFor) paired.command('heal');
  await paired.untilPeerHolds(image);
  const whole = secondsSince(burst.began);
  if (isWaitedFor) paired.command('heal');
  return { solo, burst, whole };
}

function report(name, results) {
  const [bursts, solos] = ['burst', 'solo'].map((kind) => results.map((result) => result[kind]));
  const speed = (writes) => `${(SIZE / MIB / median(writes.map(({ seconds }) => seconds))).toFixed(1)} MiB/s`;
  const shares = results.map(({ solo, burst }) => solo.seconds / burst.seconds);
  const whole = `all there after ${results[0].whole.toFixed(1)} s`;
  say(
    name,
    `burst ${speed(bursts)}, ${median(shares).toFixed(2)} of ${speed(solos)} without a peer; ${whole}`,
  );
  say('', `in each round: ${shares.map((share) => share.toFixed(2)).join(' ')}`);
  say('', `ms of processor time: ${timesText(bursts)}; without a peer: ${timesText(solos)}`);
}

async function replicate(name, image, flags, options) {
  const [paired, single] = ['paired', 'single'].map((one) => new Pair(path.join(labFolder, one)));
  try {
    for (const lab of [paired, single]) lab.up(flags, options);
    single.on('alpha', 'drbdadm', 'disconnect', 'r0');
    single.on('beta', 'drbdadm', 'down', 'r0');
    const results = [];
    while (results.length < (name === 'direct' ? 1 : Number(rounds)))
      results.push(await round(paired, single, image, results.length === 0));
    report(name, results);
  } finally {
    for (const lab of [paired, single]) lab.down();
  }
}

async function pipe() {
  const began = performance.now();
  const sender = spawn('zstd', ['-3', '-c', imageFile], { stdio: ['ignore', 'pipe', 'inherit'] });
  const receiver = spawn('zstd', ['-d'], { stdio: ['pipe', 'ignore', 'inherit'] });
  let [busyUntil, sent] = [0, 0];
  for await (const piece of sender.stdout) {
    sent += piece.length;
    busyUntil = Math.max(busyUntil, performance.now() - 5) + (1000 * piece.length) / RATE;
    await pause(busyUntil - performance.now());
    receiver.stdin.write(piece);
  }
  await pause(DELAY);
  receiver.stdin.end();
  await once(receiver, 'close');
  say('pipe', `all there after ${secondsSince(began).toFixed(1)} s; ratio ${(SIZE / sent).toFixed(2)}`);
}

const INITIAL = { data: '83740267fff20000', control: '83740267fff10000' };

/** A proxy, and a stand-in for DRBD that opens the stream that it has not accepted. */
async function site(index, plugin) {
  const port = (of, kind) => 17700 + 10 * of + kind;
  const env = { UDRBD_RUN_DIR: path.join(folder, `proxy${index}`), ...(tls && { UDRBD_PROXY_TLS: tls }) };
  const ctl = (command) => String(run(program('drbd-proxy-ctl'), ['-c', command], env));
  const own = { received: 0, data: undefined, ctl };
  const onread = { buffer: Buffer.alloc(MIB), callback: (length) => void (own.received += length) };
  const server = net.createServer((accepted) => {
    accepted
      .on('error', () => undefined)
      .once('data', (first) => {
        const isData = first.toString('hex', 0, 8) === INITIAL.data;
        const opened = net
          .connect({ host: '127.0.0.1', port: port(index, 1), onread })
          .on('error', () => undefined);
        opened.write(Buffer.from(isData ? INITIAL.control : INITIAL.data, 'hex'));
        Object.assign(own, { data: isData ? accepted : opened, counts: !isData });
      });
  });
  await once(server.listen(port(index, 0), '127.0.0.1'), 'listening');
  const addresses = [port(index, 1), port(1 - index, 2), port(index, 2), port(index, 0)];
  ctl(`add connection r0 ${addresses.map((one) => `127.0.0.1:${one}`).join(' ')} --memlimit=100M`);
  ctl(`set plugin r0 0 ${plugin}`);
  own.end = () => {
    const pid = fs.readFileSync(path.join(env.UDRBD_RUN_DIR, 'drbd-proxy.pid'), 'latin1').trim();
    const [peak, { cpu }] = [statusOf(pid, 'VmHWM'), timesOf(pid)];
    ctl('shutdown');
    server.close();
    return `${Math.round(peak / 1024)} MiB and ${cpu / 1000} s of CPU`;
  };
  return own;
}

async function fast(image, plugin) {
  const sites = [await site(0, plugin), await site(1, plugin)];
  while (!sites.every(({ ctl }) => / Connected/.test(ctl('show')))) await pause(300);
  const [from, to] = sites[0].counts ? sites.toReversed() : sites;
  const began = performance.now();
  for (let at = 0; secondsSince(began) < 5; at = (at + MIB) % SIZE)
    if (!from.data.write(image.subarray(at, at + MIB))) await once(from.data, 'drain');
  const speed = to.received / MIB / secondsSince(began);
  const ratio = Number(/^udrbd_proxy_compression_ratio.* (.*)/m.exec(from.ctl('print statistics'))[1]);
  const memory = `with memlimit 100M the sender took ${from.end()}, the receiver ${to.end()}`;
  say(`fast, ${plugin}`, ` ${speed.toFixed(0)} MiB/s; ratio ${ratio.toFixed(2)}; ${memory}`);
  await pause(200);
}

async function main() {
  const image = makeImage();
  const ahead = (fill) => ['on-congestion=pull-ahead', `congestion-fill=${fill}`];
  const cases = {
    direct: (name) => replicate(name, image, [], []),
    'pull-ahead': (name) => replicate(name, image, [], ahead('1M')),
    proxy: (name) => replicate(name, image, ['--proxy'], []),
    'proxy+pull-ahead': (name) => replicate(name, image, ['--proxy'], ahead('32M')),
    pipe,
    fast: async () => {
      for (const plugin of plugins.split(',')) await fast(image, plugin);
    },
  };
  for (const name of only?.split(',') ?? Object.keys(cases)) await cases[name](name);
}
main().finally(() => {
  for (const one of [labFolder, folder]) fs.rmSync(one, { recursive: true });
});
