'use strict';
/*
 * Clients of our devices and of C programs, in turn:
 *   node bench/nbd.cjs [--rounds 3] [--seconds 2] [--warm-up 5] [--only LETTERS] [--rows PATTERN] [--against FOLDER] [--disk FOLDER] [--profile]
 * D: one host of ours over NBD against nbdkit's file plugin; cold: an activity log so small that most writes miss it.
 * R: two hosts of ours under protocol C against QEMU's quorum over nbdkit. F: the same with flushes, as databases and file systems commit.
 * G: the same against a volume of GlusterFS with two replicas (root). B: our block device against QEMU's FUSE export under the same kind of loop device (root).
 * S: SQLite on ext4, on our block device with two hosts against a loop device on a file (root).
 * With --disk, on files of 8 GiB in that folder of a real disk, with a cold page cache (and then only these, unless --only says otherwise):
 * L: one host against qemu-nbd with direct I/O, and against fio on the bare file. Q: two hosts against QEMU's quorum with direct I/O.
 * Ours have the activity log that `udrbd init` gives. H: as Q, on 100 GiB (only with --only); H2 has the small log
 * that a block device gets.
 * C: two hosts against Ceph RBD with two OSDs, on 2 GiB (root; only with --only; see ceph.sh).
 * P: pgbench on ext4, two hosts against a loop device (root). T: seconds for mkfs.ext4 and fstrim of 100 GiB, the same way (root).
 * With --vitastor PROGRAMS and --only: two hosts against Vitastor with two OSDs, on 1 GiB, in clear text and encrypted. V is on the real disk, W in
 * memory. PROGRAMS is a folder with vitastor-osd, vitastor-disk and libfio_vitastor.so, outside this repository. Needs etcd.
 * Two hosts of ours have the options that `udrbd init` writes, and replicate in clear text unless a row says otherwise.
 * With --profile, each row is followed by what an operation costs: the servers' time in user space, in the kernel and in their
 * main threads, their wake-ups, their system calls (root and perf), and the whole machine's requests to the disk.
 * With --against, all of them against another build of ours in FOLDER. R5 compares the CPU time of a replicated write with that of a C
 * program of one thread (ceiling.c), which takes its turn where a C compiler is. Otherwise 1 GiB files on /dev/shm; medians, the
 * range of the rounds, and memory under load. Needs fio, nbdkit, qemu-storage-daemon.
 */
const fs = require('node:fs');
const { performance } = require('node:perf_hooks');
const path = require('node:path');
const { execFileSync, spawn, spawnSync } = require('node:child_process');
const { argument, Lab, median, udrbd } = require('./lab.cjs');
const { statusOf, timesOf } = require('./probes.cjs');
const { startVitastor } = require('./vitastor.cjs');

if (process.argv.includes('--help')) {
  process.stdout.write(
    `${/\/\*\n([^]*?) \*\//.exec(fs.readFileSync(process.argv[1], 'utf8'))[1].replace(/^ \* /gm, '')}`,
  );
  process.exit();
}
const rounds = Number(argument('rounds', 3));
const seconds = Number(argument('seconds', 2));
const warmUp = Number(argument('warm-up', 5));
const only = argument('only', '');
const wantedRows = new RegExp(argument('rows', ''));
const against = argument('against', '');
const profiles = process.argv.includes('--profile');
/** As `udrbd init` sets them for files of more than 4.8 GiB, and of more than 25 GiB. */
const USUAL_LOG = { extents: 6433, kibibytes: 32 };
const LARGE_LOG = { extents: 65534, kibibytes: 320 };
const realDisk = argument('disk', '');
/** Of the group that is running: where its files are, and their size in GiB. */
let folder, gibibytes;
const env = { ...process.env };
const GIB = 1024 ** 3;

const pause = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
function awaitFile(file) {
  for (let i = 0; i < 4000 && !fs.existsSync(file); i++) pause(25);
  pause(200);
}
function sparse(name) {
  const file = path.join(folder, name);
  fs.writeFileSync(file, '');
  fs.truncateSync(file, gibibytes * GIB);
  return file;
}
const undo = [];
function background(program, ...args) {
  const child = spawn(program, args, { stdio: 'ignore', env });
  undo.push(() => child.kill());
  return child.pid;
}
const pidsOf = (...words) => execFileSync('pgrep', words).toString().trim().split('\n').map(Number);
const nbd = (socket) => ['--ioengine=nbd', `--uri=nbd+unix:///?socket=${socket}`];
const block = (device) => ['--ioengine=libaio', '--direct=1', `--filename=${device}`];

// --- what is measured

function nbdkit() {
  const socket = path.join(folder, 'nbdkit.sock');
  const pid = background('nbdkit', '-f', '-U', socket, 'file', sparse('nbdkit.img'));
  awaitFile(socket);
  return { target: nbd(socket), pids: [pid] };
}
const directQemuNbd = (name, ...place) =>
  background('qemu-nbd', '-t', '-f', 'raw', '--cache=none', '--aio=native', ...place, sparse(name));
function qemuNbd() {
  const socket = path.join(folder, 'qemu.sock');
  const pid = directQemuNbd('qemu.img', '-k', socket);
  awaitFile(socket);
  return { target: nbd(socket), pids: [pid] };
}
const bareFile = () => ({
  target: ['--ioengine=io_uring', '--direct=1', `--filename=${sparse('bare.img')}`],
  pids: [],
});
function quorum(isDirect = false) {
  const socket = path.join(folder, 'quorum.sock');
  const peer = isDirect
    ? directQemuNbd('remote.img', '-p', '10923', '-b', '127.0.0.1')
    : background('nbdkit', '-f', '-p', '10923', '-i', '127.0.0.1', 'file', sparse('remote.img'));
  pause(500);
  const local = `driver=file,node-name=l,filename=${sparse('local.img')}${isDirect ? ',cache.direct=on,aio=native' : ''}`;
  const far = 'driver=nbd,node-name=r,server.type=inet,server.host=127.0.0.1,server.port=10923';
  const both = 'driver=quorum,node-name=q,children.0=l,children.1=r,vote-threshold=2';
  const blockdevs = [local, far, both].flatMap((text) => ['--blockdev', text]);
  const server = ['--nbd-server', `addr.type=unix,addr.path=${socket}`];
  const exported = ['--export', 'nbd,id=e,node-name=q,name=,writable=on'];
  const pid = background('qemu-storage-daemon', ...blockdevs, ...server, ...exported);
  awaitFile(socket);
  return { target: nbd(socket), pids: [pid, peer] };
}
/** Two replicas on one host, and fio as the client that writes to both. */
function gluster() {
  const bricks = path.join(folder, 'gluster');
  fs.mkdirSync(bricks);
  const world = background('sh', path.join(__dirname, 'gluster.sh'), bricks);
  // unshare(1) ignores SIGTERM.
  undo.push(() => process.kill(world, 'SIGKILL'));
  awaitFile(path.join(bricks, 'ready'));
  const [inside] = pidsOf('-n', '-x', 'glusterd');
  return {
    target: ['--ioengine=gfapi', '--volume=v', '--brick=10.9.9.1', '--filename=f'],
    enter: ['nsenter', '--target', String(inside), '--net', '--mount', '--pid'],
    pids: pidsOf('-x', 'glusterfsd'),
  };
}
/** Both OSDs and the monitor count as servers. librbd, the client, runs in fio. */
function ceph() {
  const cluster = path.join(folder, 'ceph');
  fs.mkdirSync(cluster);
  const world = background('sh', path.join(__dirname, 'ceph.sh'), cluster, String(gibibytes));
  undo.push(() => process.kill(world, 'SIGKILL'));
  awaitFile(path.join(cluster, 'ready'));
  const [inside] = pidsOf('-P', String(world));
  return {
    target: ['--ioengine=rbd', '--pool=rbd', '--rbdname=image', '--clientname=admin'],
    enter: ['nsenter', '--target', String(inside), '--net', 'env', `CEPH_CONF=${cluster}/ceph.conf`],
    pids: pidsOf('-P', String(inside)),
  };
}
function vitastor() {
  const programs = argument('vitastor', '');
  if (programs === '') throw new Error('these rows need --vitastor PROGRAMS');
  return startVitastor({ programs: path.resolve(programs), folder, gibibytes, background, undo, pause });
}
/** Undefined without a C compiler. */
function ceiling() {
  const [program, socket] = ['ceiling', 'ceiling.sock'].map((name) => path.join(folder, name));
  const made = spawnSync('cc', ['-O2', '-o', program, path.join(__dirname, 'ceiling.c')], {
    stdio: 'inherit',
  });
  if (made.status !== 0) return undefined;
  const peer = background(program, 'secondary', '10924', sparse('ceiling-remote.img'));
  pause(300);
  const pid = background(program, 'primary', socket, sparse('ceiling.img'), '10924');
  awaitFile(socket);
  return { target: nbd(socket), pids: [pid, peer] };
}
function qemuFuse() {
  const point = path.join(folder, 'fuse');
  fs.writeFileSync(point, '');
  const file = `driver=file,node-name=f,filename=${sparse('fuse.img')}`;
  const exported = `fuse,id=e,node-name=f,mountpoint=${point},writable=on`;
  const pid = background('qemu-storage-daemon', '--blockdev', file, '--export', exported);
  return loopOver(point, [pid]);
}
function nbdFuse({ target, pids }) {
  const point = fs.mkdtempSync(path.join(folder, 'fuse-'));
  const pid = background('nbdfuse', point, target[1].slice('--uri='.length));
  awaitFile(`${point}/nbd`);
  return loopOver(`${point}/nbd`, [pid, ...pids]);
}
function loopOver(point, pids) {
  for (let i = 0; i < 200 && fs.statSync(point).size === 0; i++) pause(25);
  const loop = execFileSync('losetup', ['-f', '--show', '--direct-io=on', point]).toString().trim();
  undo.push(() => execFileSync('losetup', ['-d', loop]));
  return { target: block(loop), pids };
}
/** Nothing is replicated, and no process serves. A file system made on QEMU 7.2's FUSE export cannot be mounted. */
function plainLoop() {
  const loop = execFileSync('losetup', ['-f', '--show', sparse('plain.img')])
    .toString()
    .trim();
  undo.push(() => execFileSync('losetup', ['-d', loop]));
  return { target: block(loop), pids: [] };
}
/** The options of `udrbd lab up` for two hosts with the text of `udrbd init`. */
function asInitWrites(program) {
  const file = path.join(fs.mkdtempSync(path.join(folder, 'init-')), 'r0.res');
  const nodes = ['--node', 'alpha=127.0.0.1', '--node', 'beta=127.0.0.2'];
  const rest = ['--disk', '/r0.img', '--size', `${gibibytes}G`, '--output', file];
  execFileSync(process.execPath, [program, 'init', 'r0', ...nodes, ...rest], { stdio: 'pipe' });
  return ['--config', file];
}
const ours =
  (hosts, variables = {}, prepare = () => undefined, program = udrbd, chosenLog) =>
  () => {
    const log = chosenLog ?? (gibibytes > 25 ? LARGE_LOG : USUAL_LOG);
    const directory = fs.mkdtempSync(path.join(folder, 'lab-'));
    const devices = path.join(directory, 'alpha/dev');
    const lab = new Lab(directory, { UDRBD_ENCRYPT: 'no', ...variables }, program);
    lab.command(
      'up',
      ...(variables.UDRBD_BLOCK_DEVICES ? ['--block-devices'] : []),
      ...(hosts === 2 ? asInitWrites(program) : ['--hosts', String(hosts)]),
      '--size',
      `${gibibytes}G`,
    );
    undo.push(() => lab.command('down'));
    const { on } = lab;
    const exec = (...words) => on('alpha', ...words);
    const names = ['alpha', 'beta'].slice(0, hosts);
    // A write is marked for every peer that there is room for and that lacks it: as much room in each build.
    for (const host of names) {
      on(host, 'drbdadm', 'down', 'all');
      on(host, 'drbdadm', 'wipe-md', '--force', 'all');
      on(
        host,
        'drbdadm',
        'create-md',
        '--force',
        '--max-peers=1',
        `--al-stripe-size-kB=${log.kibibytes}`,
        'all',
      );
    }
    const server = {
      target: variables.UDRBD_BLOCK_DEVICES
        ? block(`${devices}/drbd0`)
        : nbd(lab.runFile('alpha', 'drbd0.sock')),
      pids: [],
      restart() {
        lab.usePlainDaemons(names);
        if (hosts > 1 && this.pids.length === 0)
          exec('drbdadm', 'new-current-uuid', '--clear-bitmap', 'r0/0');
        exec('drbdadm', 'primary', ...(hosts > 1 ? [] : ['--force']), 'r0');
        if (gibibytes > 4)
          for (const host of names) on(host, 'drbdsetup', 'disk-options', '0', `--al-extents=${log.extents}`);
        prepare(exec);
        this.pids = names.map(lab.pid);
      },
      /** A Primary that has lost its peer is fast. */
      check() {
        const status = exec('drbdadm', 'status');
        if (status.split('disk:UpToDate').length - 1 === hosts) return;
        const logs = names.map((host) => execFileSync('tail', ['-20', lab.runFile(host, 'drbdd.log')]));
        throw new Error(`not all disks are UpToDate:\n${status}${logs.join('\n')}`);
      },
    };
    server.restart();
    return server;
  };
/** `theirs`, or another build of ours that does the same. */
const others = (theirs, hosts, variables, prepare) =>
  against === '' ? theirs : ours(hosts, variables, prepare, path.resolve(against, 'bin/udrbd'));
/** 67 extents of 4 MiB, for 1 GiB of data. Older builds take the size only when the disk is attached. */
function smallLog(exec) {
  exec('drbdadm', 'secondary', 'r0');
  const steps = exec('drbdadm', '-d', 'attach', 'r0').toString().trim().split('\n');
  exec('drbdadm', 'detach', 'r0');
  for (const step of steps) {
    const words = step.trim().split(/\s+/);
    exec(...words, ...(words[1] === 'attach' ? ['--al-extents=67'] : []));
  }
  exec('drbdadm', 'primary', 'r0');
}

const job = (rw, bs, iodepth) => ({ rw, bs, iodepth, unit: bs === '1m' ? 'MB/s' : 'iops' });
const w32 = job('randwrite', '4k', 32);
const w1 = job('randwrite', '4k', 1);
const r32 = job('randread', '4k', 32);
const seq = job('write', '1m', 8);
/** Each round is the first that a new daemon serves. */
const afterUp = (kind) => ({ ...kind, isFirst: true });
const fill = { ...seq, once: true };
/** A flush after so many writes, which takes its turn like one. */
const committed = (iodepth, fsync) => ({ ...job('randwrite', '4k', iodepth), fsync });
const transactions = { custom: pgbench, unit: 'a second' };
const onBlockDevice = { UDRBD_BLOCK_DEVICES: 'yes' };
/** `inC` is a block device in user space that replicates nothing: what the way through FUSE costs any program. */
const besidePlainLoop = () => ({
  ours: ours(2, onBlockDevice),
  theirs: others(plainLoop, 2, onBlockDevice),
  inC: () => nbdFuse(nbdkit()),
});
const besideVitastor = (key) => ({
  key,
  isExtra: true,
  needs: ['fio', 'etcd', 'etcdctl'],
  servers: {
    ours: ours(2),
    encrypted: ours(2, { UDRBD_ENCRYPT: 'yes' }),
    theirs: others(vitastor, 2),
    bareFile,
  },
  rows: [
    ['commits', committed(1, 1)],
    ['4k write qd32, a flush every 32', committed(32, 32)],
    ['4k read qd1', job('randread', '4k', 1)],
    ['4k read qd32', r32],
    ['1m write qd8, a flush every 32', { ...seq, fsync: 32 }],
    ['1m read qd8', job('read', '1m', 8)],
  ].flatMap(([name, kind], index) => [
    [`${key}${index + 1}: against Vitastor, ${name}`, kind],
    // Reads do not reach the peer.
    ...(kind.rw.includes('read') ? [] : [[`${key}${index + 1}, encrypted`, kind, 'encrypted']]),
    // One copy and no server: the most that the disk allows.
    ...(key === 'V' ? [[`V${index + 1}, the bare file in our place`, kind, 'bareFile']] : []),
  ]),
});
const groups = [
  { ...besideVitastor('V'), realGibibytes: 1 },
  besideVitastor('W'),
  {
    key: 'D',
    needs: ['fio', 'nbdkit'],
    servers: {
      ours: ours(1),
      theirs: others(nbdkit, 1),
      cold: ours(1, {}, smallLog),
      theirsCold: others(() => undefined, 1, {}, smallLog),
    },
    rows: [
      ['D1: local, 4k write qd32', w32],
      ['D1, activity log cold', w32, 'cold', against === '' ? 'theirs' : 'theirsCold'],
      ['D2: local, 4k write qd1', w1],
      ['local, 4k read qd32', r32],
      ['D3: local, 1m write qd8', seq],
    ],
  },
  {
    key: 'R',
    needs: ['fio', 'nbdkit', 'qemu-storage-daemon'],
    servers: { ours: ours(2), theirs: others(quorum, 2), ceiling },
    rows: [
      ['R1: replicated, 4k write qd32', w32],
      ['R3: replicated, 4k write qd1', w1],
      ['R4: replicated, 1m write qd8', seq],
      ['R5: the same as R1, against C', w32, 'ours', 'ceiling'],
    ],
  },
  {
    key: 'G',
    needs: ['fio', 'glusterd', 'nsenter'],
    servers: { ours: ours(2), theirs: others(gluster, 2) },
    rows: [['G1: replicated, 4k write qd32, against GlusterFS', w32]],
  },
  {
    key: 'F',
    needs: ['fio', 'nbdkit', 'qemu-storage-daemon'],
    servers: { ours: ours(2), theirs: others(quorum, 2) },
    rows: [
      ['F1: replicated, 4k write and flush in turn', committed(1, 1)],
      ['F2: replicated, 4k write qd16, a flush every 16', committed(16, 16)],
    ],
  },
  {
    key: 'B',
    needs: ['fio', 'qemu-storage-daemon', 'losetup'],
    servers: { ours: ours(1, onBlockDevice), theirs: others(qemuFuse, 1, onBlockDevice) },
    rows: [
      ['B1: block device, 4k write qd32', w32],
      ['block device, 4k write qd1', w1],
    ],
  },
  {
    key: 'S',
    needs: ['sqlite3', 'mkfs.ext4', 'losetup', 'nbdkit', 'nbdfuse'],
    servers: besidePlainLoop(),
    rows: [
      ['S1: SQLite transaction', { custom: sqlite, unit: 'a second' }],
      ['S1, nbdkit under nbdfuse in our place', { custom: sqlite, unit: 'a second' }, 'inC'],
    ],
  },
  {
    key: 'L',
    realGibibytes: 8,
    needs: ['fio', 'qemu-nbd'],
    servers: { ours: ours(1), theirs: others(qemuNbd, 1), bareFile },
    rows: [
      ['L1: real disk, 4k read qd32', r32],
      ['L1, against the bare file', r32, 'ours', 'bareFile'],
      ['L2: real disk, 4k write qd32, a flush every 256', committed(32, 256)],
      ['L3: real disk, 4k write and flush in turn', committed(1, 1)],
      ['L4: real disk, 1m write qd8', seq],
      ['L5: as L3, the first seconds after up', afterUp(committed(1, 1))],
    ],
  },
  {
    key: 'Q',
    realGibibytes: 8,
    needs: ['fio', 'qemu-nbd', 'qemu-storage-daemon'],
    servers: { ours: ours(2), theirs: others(() => quorum(true), 2) },
    rows: [
      ['Q1: real disk, replicated, 4k write and flush in turn', committed(1, 1)],
      ['Q2: real disk, replicated, 1m write qd8', seq],
      ['Q3: real disk, replicated, 4k write qd32, a flush every 256', committed(32, 256)],
      ['Q4: as Q2, the first seconds after up', afterUp(seq)],
    ],
  },
  {
    key: 'H',
    realGibibytes: 100,
    isExtra: true,
    needs: ['fio', 'qemu-nbd', 'qemu-storage-daemon'],
    servers: {
      ours: ours(2),
      small: ours(2, {}, undefined, udrbd, USUAL_LOG),
      theirs: others(() => quorum(true), 2),
    },
    rows: [
      ['H1: real disk, replicated, 4k write and flush in turn, 100 GiB', committed(1, 1)],
      ['H2: the same with al-extents 6433', committed(1, 1), 'small'],
    ],
  },
  {
    key: 'C',
    realGibibytes: 2,
    isExtra: true,
    needs: ['fio', 'nsenter', 'ip'],
    servers: { ours: ours(2), theirs: others(ceph, 2) },
    rows: [
      ['C1: against Ceph, 4k write and flush in turn', committed(1, 1)],
      ['C2: against Ceph, 4k write qd32, a flush every 32', committed(32, 32)],
      ['C3: against Ceph, 4k read qd32', r32],
      ['C4: against Ceph, 1m write qd8, a flush every 8', { ...seq, fsync: 8 }],
    ],
  },
  {
    key: 'P',
    realGibibytes: 8,
    needs: ['pg_config', 'qemu-storage-daemon', 'nbdfuse', 'runuser', 'mkfs.ext4', 'losetup'],
    servers: {
      ours: ours(2, onBlockDevice),
      theirs: others(plainLoop, 2, onBlockDevice),
      single: ours(1, onBlockDevice),
      quorum: () => nbdFuse(quorum(true)),
    },
    rows: [
      ['P1: real disk, pgbench with 8 clients', transactions],
      ['P2: as P1, with one host', transactions, 'single'],
      ["P3: as P1, against QEMU's quorum under nbdfuse and a loop device", transactions, 'ours', 'quorum'],
    ],
  },
  {
    key: 'T',
    realGibibytes: 100,
    needs: ['mkfs.ext4', 'fstrim', 'losetup', 'nbdkit', 'nbdfuse'],
    servers: besidePlainLoop(),
    rows: [
      ['T1: real disk, mkfs.ext4 of 100 GiB', { custom: mkfs, unit: 'ms' }],
      ['T2: real disk, fstrim of 100 GiB', { custom: fstrim, unit: 'ms' }],
      ['T2, nbdkit under nbdfuse in our place', { custom: fstrim, unit: 'ms' }, 'inC'],
    ],
  },
];

// --- measuring

/** Microseconds so far. */
const time = (pids, part) => pids.reduce((sum, pid) => sum + 1000 * timesOf(pid)[part], 0);
const cpu = (pids) => time(pids, 'cpu');
/** By thread. Those that end meanwhile take their counts along. */
function wakeUps(pids) {
  const threads = pids.flatMap((pid) => fs.readdirSync(`/proc/${pid}/task`));
  return new Map(
    threads.flatMap((thread) => {
      try {
        return [[thread, statusOf(thread, 'voluntary_ctxt_switches')]];
      } catch {
        return [];
      }
    }),
  );
}
function counters({ pids }) {
  const numbers = execFileSync('stat', ['-c', '%Hd:%Ld', folder]).toString().trim();
  const file = `/sys/dev/block/${numbers}/stat`;
  const disk = fs.existsSync(file) ? fs.readFileSync(file, 'latin1').trim().split(/\s+/).map(Number) : [];
  const mainThreads = pids.map((pid) => `${pid}/task/${pid}`);
  return {
    'us user': time(pids, 'user'),
    'us kernel': time(pids, 'system'),
    'us main threads': cpu(mainThreads),
    // The kernel counts a flush as a write, too.
    ...(disk.length > 0 && { 'disk writes': disk[4] - disk[15], 'disk flushes': disk[15] }),
  };
}
/** Returns a function that ends the counting. */
function countSystemCalls(pids) {
  if (pids.length === 0 || process.getuid() !== 0 || !isInstalled('perf')) return () => ({});
  const file = path.join(folder, 'perf.csv');
  const perf = background(
    'perf',
    'stat',
    '-x,',
    '-o',
    file,
    '-e',
    'raw_syscalls:sys_enter',
    '-p',
    pids.join(),
  );
  pause(300);
  return () => {
    process.kill(perf, 'SIGINT');
    while (fs.existsSync(`/proc/${perf}/exe`)) pause(20);
    return { 'system calls': Number(/^(\d+),/m.exec(fs.readFileSync(file, 'latin1'))?.[1] ?? NaN) };
  };
}
function profile(server, kind) {
  if (kind.isFirst) server.restart?.();
  const systemCalls = countSystemCalls(server.pids);
  const [before, slept] = [counters(server), wakeUps(server.pids)];
  const { operations } = measure(server, kind);
  const spent = Object.entries(counters(server)).map(([name, value]) => [name, value - before[name]]);
  const woken = [...wakeUps(server.pids)].reduce((sum, [id, count]) => sum + count - (slept.get(id) ?? 0), 0);
  return [...spent, ['wake-ups', woken], ...Object.entries(systemCalls())]
    .map(([name, value]) => `${(value / operations).toFixed(1)} ${name}`)
    .join(', ');
}

const deviceOf = ({ target }) =>
  target.find((word) => word.startsWith('--filename=')).slice('--filename='.length);
/** Where a file system of its own is mounted. */
function fileSystemOf(server) {
  if (server.mounted === undefined) {
    const point = fs.mkdtempSync(path.join(folder, 'mnt-'));
    execFileSync('mkfs.ext4', ['-q', '-F', '-E', 'lazy_itable_init=0,lazy_journal_init=0', deviceOf(server)]);
    execFileSync('mount', [deviceOf(server), point]);
    // The processes of a database that was stopped at once may outlast it.
    undo.push(() =>
      execFileSync('sh', ['-c', 'for try in $(seq 100); do umount "$0" && exit; sleep 0.1; done', point]),
    );
    server.mounted = point;
  }
  return server.mounted;
}
function timed(server, program, ...words) {
  const [before, began] = [cpu(server.pids), performance.now()];
  execFileSync(program, words);
  return { value: performance.now() - began, cpu: cpu(server.pids) - before, operations: 1 };
}
function mkfs(server) {
  return timed(server, 'mkfs.ext4', '-q', '-F', deviceOf(server));
}
/** ext4 trims all of its free space only once after it was mounted. */
function fstrim(server) {
  const point = fileSystemOf(server);
  execFileSync('umount', [point]);
  execFileSync('mount', [deviceOf(server), point]);
  return timed(server, 'fstrim', point);
}
function pgbench(server, runtime) {
  const data = path.join(fileSystemOf(server), 'data');
  const programs = execFileSync('pg_config', ['--bindir']).toString().trim();
  const run = (program, ...words) =>
    execFileSync('runuser', ['-u', 'nobody', '--', path.join(programs, program), ...words], {
      cwd: '/',
      stdio: 'pipe',
    }).toString();
  if (!fs.existsSync(data)) {
    fs.chmodSync(folder, 0o755);
    fs.chmodSync(server.mounted, 0o777);
    run('initdb', data);
    run('pg_ctl', 'start', '-w', '-D', data, '-l', `${data}/log`, '-o', `-k ${data} -c listen_addresses=`);
    undo.push(() => run('pg_ctl', 'stop', '-D', data, '-m', 'immediate'));
    run('pgbench', '-h', data, '-i', '-s', '10', 'postgres');
  }
  const before = cpu(server.pids);
  const value = Number(
    /tps = ([\d.]+)/.exec(run('pgbench', '-h', data, '-c', '8', '-T', String(runtime), 'postgres'))[1],
  );
  return { value, cpu: (cpu(server.pids) - before) / (value * runtime), operations: value * runtime };
}
/** Rows put into a database, one a transaction. */
function sqlite(server) {
  const count = 1000;
  const database = path.join(fileSystemOf(server), 'bench.db');
  const insert = 'INSERT INTO t(text) VALUES (hex(randomblob(50)));\n'.repeat(count);
  const before = cpu(server.pids);
  const began = process.hrtime.bigint();
  execFileSync('sqlite3', [database], {
    input: `CREATE TABLE IF NOT EXISTS t(id INTEGER PRIMARY KEY, text);\n${insert}`,
  });
  const took = Number(process.hrtime.bigint() - began) / 1e9;
  return { value: count / took, cpu: (cpu(server.pids) - before) / count, operations: count };
}
function emptyPageCache() {
  const script = 'for file do sync -d "$file"; dd if="$file" iflag=nocache count=0 status=none; done';
  execFileSync('find', [folder, '-type', 'f', '-size', '+1G', '-exec', 'sh', '-c', script, 'sh', '{}', '+']);
}
function measure(server, kind, runtime = seconds) {
  const { rw, bs, iodepth, unit, fsync, custom, once } = kind;
  if (custom !== undefined) return custom(server, runtime);
  if (gibibytes > 1) emptyPageCache();
  const before = cpu(server.pids);
  const args = [
    '--name=x',
    ...server.target,
    `--rw=${rw}`,
    `--bs=${bs}`,
    `--iodepth=${iodepth}`,
    `--size=${gibibytes * 1000}m`,
    ...(fsync === undefined ? [] : [`--fsync=${fsync}`]),
  ];
  if (!once) args.push('--time_based', `--runtime=${runtime}`, '--norandommap', '--randrepeat=0');
  args.push('--output-format=json');
  const [program, ...words] = [...(server.enter ?? []), 'fio', ...args];
  const text = execFileSync(program, words, { cwd: folder, env, timeout: (runtime + 600) * 1000 }).toString();
  const { read, write, error } = JSON.parse(text.slice(text.indexOf('{'))).jobs[0];
  if (error !== 0) throw new Error(`fio reports error ${error}`);
  const side = rw.includes('read') ? read : write;
  const value = unit === 'iops' ? side.iops : side.bw / 1000;
  return { value, cpu: (cpu(server.pids) - before) / side.total_ios, operations: side.total_ios };
}

const isInstalled = (program) => spawnSync('which', [program]).status === 0;
const range = (values, digits) =>
  `${median(values).toFixed(digits)} (${Math.min(...values).toFixed(digits)} to ${Math.max(...values).toFixed(digits)})`;

function compare(name, kind, pair) {
  const results = [[], []];
  // Extents that are not active yet, and code that is not compiled yet, are not what is compared.
  if (!kind.isFirst) for (const server of pair) measure(server, kind, warmUp);
  // Who goes first changes with each round: it may find the processors in another state.
  for (let round = 0; round < rounds; round++)
    for (const i of round % 2 === 0 ? [0, 1] : [1, 0]) {
      if (kind.isFirst) pair[i].restart?.();
      results[i].push(measure(pair[i], kind));
    }
  for (const server of pair) server.check?.();
  const [a, b] = results.map((list) => list.map(({ value }) => value));
  const [c, d] = results.map((list) => median(list.map((one) => one.cpu)));
  const ratios = a.map((value, i) => value / b[i]);
  const used = d === 0 ? c.toFixed(1) : `${c.toFixed(1)} / ${d.toFixed(1)} = ${(c / d).toFixed(2)}`;
  process.stdout.write(
    `| ${name}, ${kind.unit} | ${range(a, 0)} | ${range(b, 0)} | ${range(ratios, 2)} | ${used} |\n`,
  );
  if (profiles)
    process.stderr.write(`  ours: ${profile(pair[0], kind)}\n  theirs: ${profile(pair[1], kind)}\n`);
}
function run({ key, needs, servers, rows }) {
  const missing = needs.filter((program) => !isInstalled(program));
  if (missing.length > 0 || ('BCGSPT'.includes(key) && process.getuid() !== 0)) {
    process.stderr.write(`SKIPPED ${key}: ${missing.length > 0 ? `no ${missing.join(', ')}` : 'not root'}\n`);
    return;
  }
  // The first touch of a page costs more than the write, and a hole is read without the disk.
  const isFilled = gibibytes < 100 && rows.every(([, { custom }]) => custom === undefined);
  const running = new Map();
  const started = (name) => {
    if (running.has(name)) return running.get(name);
    const server = servers[name]();
    running.set(name, server);
    if (server && isFilled) measure(server, fill);
    return server;
  };
  for (const [name, kind, own = 'ours', other = 'theirs'] of rows.filter(([text]) => wantedRows.test(text))) {
    const pair = [started(own), started(other)];
    if (pair.includes(undefined)) process.stderr.write(`SKIPPED ${name}: no C compiler\n`);
    else compare(name, kind, pair);
  }
  for (const [name, server] of running) {
    const peaks = (server?.pids ?? []).map((pid) => (statusOf(pid, 'VmHWM') / 1024).toFixed(0));
    if (peaks.length > 0) process.stderr.write(`${key}, ${name}: peak memory ${peaks.join(', ')} MiB\n`);
  }
}
/** Servers of the next group use the same names and ports. */
function stopServers() {
  for (const step of undo.splice(0).reverse()) {
    try {
      step();
    } catch (error) {
      process.stderr.write(`${error.message}\n`);
    }
  }
  pause(500);
  fs.rmSync(folder, { recursive: true, force: true });
}

process.stdout.write(
  '| job | ours | theirs | ratio | CPU us/op ours / theirs |\n|---|---:|---:|---:|---:|\n',
);
for (const group of groups) {
  const isReal = group.realGibibytes !== undefined;
  if (only === '' ? group.isExtra || isReal !== (realDisk !== '') : !only.includes(group.key)) continue;
  if (isReal && realDisk === '') throw new Error(`${group.key} needs --disk FOLDER`);
  folder = fs.mkdtempSync(path.join(isReal ? path.resolve(realDisk) : '/dev/shm', 'udrbd-bench-'));
  gibibytes = group.realGibibytes ?? 1;
  try {
    run(group);
  } finally {
    stopServers();
  }
}
