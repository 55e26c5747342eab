'use strict';
/*
 * What grows with the size of a disk, or with the number of resources:
 *   node bench/sizes.cjs [--gib 8,64,256] [--tib 15] [--resources 500] [--rounds 3] [--data 2]
 * The worst write of a Primary while a peer returns that lacks one block, beside the worst write without that; how soon the peer of a
 * large disk is in sync; a full sync and a verify of --data GiB beside nbdcopy from nbdkit over TCP, in turn, and writes during a resync; many resources that go up,
 * lose their peer, get it back and go down. Disks are sparse files on /dev/shm. Needs fio, nbdkit, nbdcopy.
 */
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { performance } = require('node:perf_hooks');
const { execFileSync, spawn } = require('node:child_process');
const { argument, Lab, median, row, udrbd } = require('./lab.cjs');
const { statusOf } = require('./probes.cjs');

const gib = argument('gib', '8,64,256').split(',').filter(Boolean).map(Number);
const tib = Number(argument('tib', 15));
const resources = Number(argument('resources', 500));
const rounds = Number(argument('rounds', 3));
const data = Number(argument('data', 2));
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-sizes-'));
const memory = fs.mkdtempSync('/dev/shm/udrbd-sizes-');
const env = { ...process.env, UDRBD_BLOCK_DEVICES: 'no' };

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
async function seconds(action) {
  const began = performance.now();
  await action();
  return (performance.now() - began) / 1000;
}

/** Two hosts, taken down whatever happens. */
async function withLab(wishes, action) {
  const directory = fs.mkdtempSync(path.join(memory, 'lab-'));
  const pair = new Lab(directory, env);
  const { command: lab, on, runFile, pid, startPlain: start } = pair;
  try {
    lab('up', ...wishes);
    const kill = (host) => {
      fs.writeFileSync(runFile(host, 'no-restart'), '');
      process.kill(pid(host), 'SIGKILL');
    };
    pair.usePlainDaemons();
    lab('wait', '--for', 'disk=UpToDate', '--for', 'connection=Connected');
    return await action({
      lab,
      on,
      kill,
      start,
      /** When `drbdsetup events2` says so: asking again and again would cost what is measured. */
      said: (host, wanted) =>
        new Promise((resolve) => {
          const words = [udrbd, 'lab', 'exec', '--dir', directory, host, '--', 'drbdsetup', 'events2', 'r0'];
          const events = spawn(process.execPath, words, { env, stdio: ['ignore', 'pipe', 'inherit'] });
          events.stdout.on('data', (text) => {
            if (text.includes(wanted)) events.kill();
          });
          events.on('close', resolve);
        }),
      socket: runFile('alpha', 'drbd0.sock'),
      resident: (host) => Math.round(statusOf(pid(host), 'VmRSS') / 1024),
    });
  } finally {
    lab('down');
    fs.rmSync(directory, { recursive: true, force: true });
  }
}

/** What fio says of 4k writes. */
function writes(socket, runtime, more) {
  const words = `--name=x --ioengine=nbd --uri=nbd+unix:///?socket=${socket} --rw=randwrite --bs=4k ${more} --time_based --runtime=${runtime} --output-format=json`;
  return new Promise((resolve, reject) => {
    const fio = spawn('fio', words.split(' '), { cwd: folder, env, stdio: ['ignore', 'pipe', 'inherit'] });
    let text = '';
    fio.stdout.on('data', (chunk) => (text += chunk));
    fio.on('error', reject);
    fio.on('close', () => {
      const { write, error } = JSON.parse(text.slice(text.indexOf('{'))).jobs[0];
      if (error === 0) resolve(write);
      else reject(new Error(`fio reports error ${error}`));
    });
  });
}

/** Milliseconds that the longest of 50 writes a second took. */
const worstWrite = async (socket, runtime) =>
  (await writes(socket, runtime, '--size=4m --rate_iops=50')).clat_ns.max / 1e6;

async function returningPeer(size) {
  await withLab(['--size', `${size}G`], async ({ lab, on, kill, start, socket }) => {
    on('alpha', 'drbdadm', 'primary', 'r0');
    const quiet = [];
    const returning = [];
    for (let round = 0; round < rounds; round++) {
      quiet.push(await worstWrite(socket, 4));
      kill('beta');
      const writes = worstWrite(socket, 8);
      await pause(1000);
      start('beta');
      returning.push(await writes);
      lab('wait', '--for', 'disk=UpToDate');
    }
    const [without, during] = [quiet, returning].map(median);
    row(
      `worst write while a peer returns, ${size} GiB`,
      `${during.toFixed(0)} ms`,
      `${without.toFixed(0)} ms without`,
      `+${(during - without).toFixed(0)} ms`,
    );
  });
}

async function largeDisk() {
  await withLab(['--size', `${tib}T`], async ({ lab, on, kill, start, socket, resident }) => {
    on('alpha', 'drbdadm', 'primary', 'r0');
    kill('beta');
    await worstWrite(socket, 1);
    const took = await seconds(() => {
      start('beta');
      lab('wait', '--for', 'disk=UpToDate');
    });
    row(
      `${tib} TiB: the peer starts, and is in sync`,
      `${took.toFixed(1)} s`,
      '',
      `${resident('alpha')} and ${resident('beta')} MiB of memory`,
    );
  });
}

/** Times nbdcopy, which brings `data` GiB over TCP into a file: the pages of both are there already, as those of our disks. */
async function withCopy(action) {
  const [from, to] = ['from', 'to'].map((name) => path.join(memory, name));
  for (const name of [from, to]) {
    const file = fs.openSync(name, 'w');
    for (let mib = 0; mib < data * 1024; mib++) fs.writeSync(file, Buffer.alloc(1 << 20, 7));
    fs.closeSync(file);
  }
  const server = spawn('nbdkit', ['-f', '-p', '10925', '-i', '127.0.0.1', 'file', to], {
    stdio: 'ignore',
    env,
  });
  try {
    await pause(500);
    await action(() =>
      seconds(() => execFileSync('nbdcopy', ['--flush', from, 'nbd://127.0.0.1:10925'], { env })),
    );
  } finally {
    server.kill();
  }
}

async function wholeDisk() {
  const fast = ['c-plan-ahead=0', 'resync-rate=4194304', 'verify-alg=crc32c'].flatMap((option) => [
    '--option',
    option,
  ]);
  await withLab(['--size', `${data}G`, ...fast], async ({ on, said, socket }) => {
    on('alpha', 'drbdadm', 'primary', 'r0');
    execFileSync(
      'fio',
      `--name=x --ioengine=nbd --uri=nbd+unix:///?socket=${socket} --rw=write --bs=1m --size=${data * 1024 - 16}m --iodepth=8`.split(
        ' ',
      ),
      { cwd: folder, env, stdio: 'ignore' },
    );
    const times = { copy: [], sync: [], verify: [] };
    const until = (...words) =>
      seconds(async () => {
        on('alpha', ...words);
        await said('alpha', 'replication:Established');
      });
    await withCopy(async (copy) => {
      for (let round = 0; round < rounds; round++) {
        times.copy.push(await copy());
        times.sync.push(await until('drbdadm', 'invalidate-remote', 'r0'));
        times.verify.push(await until('drbdadm', 'verify', 'r0'));
      }
    });
    const rate = (name) => (data * 1024) / median(times[name]);
    for (const [name, title] of Object.entries({ sync: 'full sync', verify: 'verify with crc32c' }))
      row(
        `${title}, ${data} GiB`,
        `${rate(name).toFixed(0)} MiB/s`,
        `nbdcopy ${rate('copy').toFixed(0)} MiB/s`,
        (rate(name) / rate('copy')).toFixed(2),
      );
  });
}

/** A Primary that writes as fast as it can, without a resync and with one. */
async function duringResync(minRate) {
  await withLab(['--size', `${data}G`, '--option', `c-min-rate=${minRate}`], async ({ on, socket }) => {
    on('alpha', 'drbdadm', 'primary', 'r0');
    const load = async () => {
      const { iops, clat_ns } = await writes(socket, 4, `--size=${data}g --iodepth=8`);
      return { iops, late: clat_ns.percentile['99.000000'] / 1e6 };
    };
    await load();
    const without = await load();
    on('alpha', 'drbdadm', 'invalidate-remote', 'r0');
    const during = await load();
    const words = ({ iops, late }) => `${late.toFixed(1)} ms at ${iops.toFixed(0)} iops`;
    row(
      `99 of 100 writes during a resync, c-min-rate ${minRate}`,
      words(during),
      `${words(without)} without`,
      (during.late / without.late).toFixed(1),
    );
  });
}

async function manyResources() {
  await withLab(['--size', '4M', '--resources', String(resources)], async ({ on, kill, start, resident }) => {
    const connected = () => on('alpha', 'drbdsetup', 'status').split('peer-disk:UpToDate').length - 1;
    const untilConnected = (count) =>
      seconds(async () => {
        while (connected() !== count) await pause(100);
      });
    kill('beta');
    const lost = await untilConnected(0);
    const up = await seconds(() => start('beta'));
    const back = up + (await untilConnected(resources));
    const down = await seconds(() => on('alpha', 'drbdadm', 'down', 'all'));
    const title = `${resources} resources: `;
    row(
      `${title}the loss of the peer is seen everywhere`,
      `${lost.toFixed(1)} s`,
      '',
      `${resident('beta')} MiB of memory`,
    );
    row(`${title}the peer is back, all connected`, `${back.toFixed(1)} s`, '', '');
    row(`${title}\`down all\``, `${down.toFixed(1)} s`, `its start ${up.toFixed(1)} s`, '');
  });
}

async function main() {
  try {
    row('what', 'ours', 'beside', '');
    row('---', '---:', '---:', '---:');
    for (const size of gib) await returningPeer(size);
    if (tib > 0) await largeDisk();
    if (data > 0) {
      await wholeDisk();
      for (const rate of ['250k', '2500k']) await duringResync(rate);
    }
    if (resources > 0) await manyResources();
  } finally {
    for (const place of [folder, memory]) fs.rmSync(place, { recursive: true, force: true });
  }
}
main().catch((error) => {
  process.stderr.write(`${error.stack}\n`);
  process.exitCode = 1;
});
