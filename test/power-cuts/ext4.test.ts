/**
 * ext4 on /dev/drbd0 survives a power cut at any point. In a guest, dm-log-writes records both backing disks while files are written
 * and synced. Then every prefix of each log is checked here. Writes between two flushes keep their order, and none is torn.
 */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { destroyLab } from '../../src/lab/lab';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { Cluster } from '../e2e/cluster';
import { imageIfPossible } from '../kernel-peer/vm/available';
import { type BootImage, stockImage } from '../kernel-peer/vm/guest-image';
import { areInstalled } from '../programs';
import { HOSTS, LvmPair, MODULES, PATIENCE, twoHosts } from '../stock-kernels/lvm-pair';
import { until } from '../until';
import { type Cut, cutsOf, type Entry, readWriteLog } from './write-log';

const boot = areInstalled('dmsetup', 'mkfs.ext4', 'e2fsck', 'debugfs', 'xz')
  ? imageIfPossible(() => stockImage('6.12', [...MODULES, 'dm_log_writes']))
  : undefined;
const it = boot === undefined ? test.skip : test;
jest.setTimeout(3 * PATIENCE);

const [SIZE, DATA_SIZE] = [16 * 2 ** 20, 15 * 2 ** 20];
const ROUNDS = 12;

const contentOf = (round: number): string => `${round}\n`.repeat(3000 * round);

/** After mark N, the files 1 to N are synced. beta is marked first, so alpha's activity log covers all that beta has at that mark. */
const WORKLOAD = `mark() { for host in beta alpha; do dmsetup message $host 0 mark $1; done; }
content() { printf "$1\\n%.0s" $(seq $((3000 * $1))); }
round() {
  content $1 >$1; content $1 >next; sync $1 next; mv next current; sync .; mark $1
  content $1 >>unsynced; mkdir folder$1; rm -rf folder$(($1 - 2))
}
mkfs.ext4 -qF -b 4096 -E nodiscard,lazy_itable_init=0 /run/dev-alpha/drbd0 ${DATA_SIZE / 4096}
mount /run/dev-alpha/drbd0 /run/mnt; cd /run/mnt; : >current; sync -f .; mark 0
for n in $(seq ${ROUNDS}); do round $n; done`;

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-cuts-'));
afterAll(() => fs.rmSync(folder, { recursive: true }));
let logs: readonly (readonly Entry[])[] = [];

async function record(image: BootImage): Promise<void> {
  const pair = await LvmPair.boot(image, { countsInstructions: true });
  try {
    await pair.configure(twoHosts((host) => [`/dev/mapper/${host}`]));
    await pair.run(`for both in alpha:vda beta:vdb; do
        host=\${both%:*}; truncate -s ${SIZE} /run/$host.img
        dmsetup create $host --table "0 ${SIZE / 512} log-writes $(losetup -f --show /run/$host.img) /dev/\${both#*:}"
        on $host drbdadm create-md --force r0; on $host drbdadm up r0
      done
      on alpha drbdadm wait-connect r0; on alpha drbdadm new-current-uuid --clear-bitmap r0/0; on alpha drbdadm primary r0`);
    await pair.run(WORKLOAD);
    // The kernel has written a log whole once its device is removed.
    await pair.run(`umount /run/mnt
      for host in alpha beta; do on $host drbdadm down r0; dmsetup remove --retry $host; done`);
    logs = pair.disks.map(readWriteLog);
  } finally {
    await pair.end();
  }
}
if (boot !== undefined) beforeAll(() => record(boot));

/** What is wrong with the file system after its journal is replayed, if the files 1 to `synced` have to be there. */
function damageOf(image: Buffer, synced: number): string | undefined {
  const [file, files] = [path.join(folder, 'image'), path.join(folder, 'files')];
  fs.writeFileSync(file, image);
  spawnSync('e2fsck', ['-y', '-E', 'journal_only', file]);
  const { status, stdout } = spawnSync('e2fsck', ['-fn', file], { encoding: 'utf8' });
  if (status !== 0) return `e2fsck: ${stdout}`;
  fs.rmSync(files, { recursive: true, force: true });
  fs.mkdirSync(files);
  spawnSync('debugfs', ['-R', 'rdump / .', file], { cwd: files });
  const read = (name: string | number): string | undefined =>
    fs.existsSync(`${files}/${name}`) ? fs.readFileSync(`${files}/${name}`, 'latin1') : undefined;
  for (let round = 1; round <= synced; round++)
    if (read(round) !== contentOf(round)) return `file ${round} is lost`;
  return [synced, synced + 1].map(contentOf).includes(read('current') ?? '-') ? undefined : 'current is torn';
}

function* cutsOfHost(host: number): Generator<Cut> {
  for (const cut of cutsOf(logs[host] ?? [], SIZE)) {
    yield cut;
    if (Number(cut.mark) === ROUNDS) return;
  }
  throw new Error(`the log of ${HOSTS[host]} ends early`);
}
function imageAt(host: number, mark: number): Buffer {
  for (const cut of cutsOf(logs[host] ?? [], SIZE)) if (Number(cut.mark) === mark) return cut.image;
  throw new Error(`the log of ${HOSTS[host]} has no mark ${mark}`);
}

it.each([0, 1])('disk %i alone has a sound file system with all synced files, after every write', (host) => {
  const found = Array.from(cutsOfHost(host), ({ image, mark }) => damageOf(image, Number(mark)));
  expect(found.flatMap((damage, index) => (damage === undefined ? [] : `${index}: ${damage}`))).toEqual([]);
  expect(found.length).toBeGreaterThan(4 * ROUNDS);
  process.stderr.write(`${found.length} power cuts were checked\n`);
});

it('the check finds a lost file and a damaged file system', () => {
  expect(damageOf(imageAt(0, 3), 4)).toBe('file 4 is lost');
  expect(damageOf(imageAt(0, 3).fill(0, 0, 8192), 3)).toMatch(/^e2fsck/);
});

/** Starts real daemons on these disks, and gives the disks' data after the resync. */
async function afterRestart(cluster: Cluster, images: readonly Buffer[]): Promise<readonly Buffer[]> {
  for (const [host, image] of images.entries()) {
    fs.writeFileSync(cluster.host(host).disk, image);
    await cluster.run(host, 'drbdadm', 'up', 'r0');
  }
  for (const host of images.keys())
    await until('the resync has ended', async () =>
      /disk:UpToDate[^]*replication:Established peer-disk:UpToDate[^]*out-of-sync:0 /.test(
        await cluster.run(host, 'drbdsetup', 'status', '--verbose', '--statistics'),
      ),
    );
  for (const host of images.keys()) await cluster.run(host, 'drbdadm', 'down', 'r0');
  return images.map((_, host) => fs.readFileSync(cluster.host(host).disk).subarray(0, DATA_SIZE));
}

it('both hosts restart after a cut in the middle of each round, and end with equal disks and all synced files', async () => {
  const cluster = await Cluster.create(2, (hosts) =>
    labConfiguration(hosts).replace('global {', '$& cmd-timeout-short 120;'),
  );
  const marks = Array.from(cutsOfHost(0), ({ mark }) => mark);
  let [index, restarts] = [0, 0];
  try {
    for (const { mark, image } of cutsOfHost(0)) {
      if (index++ !== (marks.indexOf(mark) + marks.lastIndexOf(mark)) >> 1) continue;
      const [alpha = image, beta] = await afterRestart(cluster, [image, imageAt(1, Number(mark))]);
      expect([mark, beta?.equals(alpha), damageOf(alpha, Number(mark))]).toEqual([mark, true, undefined]);
      restarts++;
    }
  } finally {
    await destroyLab(cluster.lab);
  }
  expect(restarts).toBe(ROUNDS + 1);
  process.stderr.write(`${restarts} power cuts were checked\n`);
});
