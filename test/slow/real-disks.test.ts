/** Two daemons on disks that hang, fail, fill up and lose their power. Needs root, loop devices and FUSE. */
import { execFile, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { deviceSocket } from '../../src/lab/lab-host';
import { type NbdClient } from '../../src/lab/nbd-client';
import { makeReady } from '../../src/lab/ready-cluster';
import { Cluster } from '../e2e/cluster';
import { areInstalled } from '../programs';
import { asRoot, run, Storage } from '../storage';
import { until } from '../until';

const [MiB, GiB] = [1024 ** 2, 1024 ** 3];
const [ALPHA, BETA] = [0, 1];
const it = areInstalled('xfs_io', 'nbdinfo', 'mkfs.ext4', 'fincore') ? asRoot : test.skip;
const storage = new Storage();
afterEach(async () => {
  delete process.env.UDRBD_DISK_IO;
  await storage.clear();
});

interface Setup {
  /** For each resource the disks of alpha and beta. */
  readonly disks: readonly (readonly [string, string])[];
  readonly options?: readonly string[];
  readonly blockDevices?: boolean;
}
/** Plain daemons: those of a lab only pretend to flush. */
async function hosts({ disks, options = [], blockDevices = false }: Setup): Promise<Cluster> {
  const shape = { resources: disks.length, volumes: 1, options };
  const cluster = await Cluster.plain(2, blockDevices, (all) =>
    all.reduce(
      (text, { disk }, host) =>
        disks.reduce(
          (done, pair, minor) =>
            done.replace(`"${disk}${minor === 0 ? '' : `-r${minor}-0`}"`, `"${pair[host]}"`),
          text,
        ),
      labConfiguration(all, shape),
    ),
  );
  storage.afterwards(() => cluster.destroy());
  return cluster;
}
async function ready(setup: Setup): Promise<Cluster> {
  const cluster = await hosts(setup);
  await makeReady(cluster.lab);
  await cluster.run(ALPHA, 'drbdadm', 'primary', 'all');
  return cluster;
}
async function client(cluster: Cluster, minor = 0): Promise<NbdClient> {
  const opened = await cluster.open(ALPHA, minor);
  storage.afterwards(() => opened.abandon());
  return opened;
}
const image = (): string => storage.image(16 * MiB);
const fileSystem = (size = 64 * MiB): string => storage.ext4(storage.loop(storage.image(size)));
const usedMiB = (file: string): number => (fs.statSync(file).blocks * 512) / MiB;
const block = (fill: number): Buffer => Buffer.alloc(4096, fill);

describe.each(['auto', 'threads'])('UDRBD_DISK_IO=%s', (diskIo) => {
  beforeEach(() => void (process.env.UDRBD_DISK_IO = diskIo));

  it('six hanging disks hold up no other, and a forced detach and down end meanwhile', async () => {
    const frozen = fileSystem(256 * MiB);
    const sick = Array.from({ length: 6 }, (_, index) => {
      const file = storage.image(16 * MiB, frozen);
      return [index % 2 === 0 ? file : storage.loop(file), image()] as const;
    });
    const cluster = await ready({ disks: [...sick, [image(), image()]] });
    const clients = await Promise.all(Array.from({ length: 7 }, (_, minor) => client(cluster, minor)));
    for (const one of clients) await one.write(0, block(1));
    storage.freeze(frozen);
    const hanging = clients.slice(0, 6).map((one) => one.write(4096, block(2)));
    await clients[6]?.write(4096, block(2));
    await clients[6]?.flush();
    expect(await cluster.run(ALPHA, 'drbdadm', 'dstate', 'all')).toBe('UpToDate/UpToDate\n'.repeat(7));

    await cluster.run(ALPHA, 'drbdadm', 'detach', '--force', 'r0');
    await hanging[0];
    await cluster.untilDisks(ALPHA, 'Diskless/UpToDate');
    expect(await clients[0]?.read(4096, 4096)).toEqual(block(2));

    await cluster.run(ALPHA, 'drbdsetup', 'disk-options', '1', '--disk-timeout=1');
    await hanging[1];
    await clients[1]?.close();
    await cluster.run(ALPHA, 'drbdadm', 'down', 'r1');

    storage.thaw();
    await Promise.all(hanging);
    await until(
      'r0 is attached',
      async () => (await cluster.ask(ALPHA, 'drbdadm', 'attach', 'r0')).exitCode === 0,
    );
    await cluster.untilDisks(ALPHA, 'UpToDate/UpToDate');
    expect(fs.readFileSync(sick[0]?.[0] ?? '').subarray(4096, 8192)).toEqual(block(2));
  });
});

it('down ends on a Secondary whose disk hangs, and the Primary goes on', async () => {
  const frozen = fileSystem();
  const cluster = await ready({ disks: [[image(), storage.image(16 * MiB, frozen)]] });
  const writer = await client(cluster);
  storage.freeze(frozen);
  const written = writer.write(0, block(1));
  await cluster.run(BETA, 'drbdadm', 'down', 'r0');
  await written;
  expect(cluster.logs(100)).toContain('Local backing device has not answered for 8 s');
});

it.each(['auto', 'cached'])('verify reads the medium, not a cache (%s)', async (diskIo) => {
  process.env.UDRBD_DISK_IO = diskIo;
  const medium = image();
  const cluster = await ready({ disks: [[image(), storage.loop(medium)]], options: ['verify-alg=sha1'] });
  const writer = await client(cluster);
  await writer.write(0, Buffer.alloc(MiB, 1));
  await writer.flush();
  const fd = fs.openSync(medium, 'r+');
  fs.writeSync(fd, block(9), 0, 4096, 8192);
  fs.closeSync(fd);
  await cluster.run(ALPHA, 'drbdadm', 'verify', 'r0');
  await until('the verify is over', () => cluster.logs(100).includes('Online verify found'));
  expect(cluster.logs(100)).toContain('Online verify found 1 4k block');
});

it.each(['auto', 'cached'])(
  'a checksum resync brings what a full storage has dropped (%s)',
  async (diskIo) => {
    process.env.UDRBD_DISK_IO = diskIo;
    const pool = storage.tmpfs(8 * MiB);
    const medium = storage.image(16 * MiB, pool);
    const cluster = await ready({ disks: [[image(), storage.loop(medium)]], options: ['csums-alg=sha1'] });
    spawnSync('dd', ['if=/dev/zero', `of=${pool}/others`, 'bs=4k']);
    const writer = await client(cluster);
    await writer.write(0, Buffer.alloc(MiB, 1));
    await writer.flush();
    await cluster.untilDisks(BETA, 'Diskless/UpToDate');
    fs.rmSync(`${pool}/others`);
    await cluster.run(BETA, 'drbdadm', 'adjust', 'r0');
    await cluster.untilDisks(BETA, 'UpToDate/UpToDate');
    await cluster.run(BETA, 'drbdadm', 'down', 'r0');
    expect(fs.readFileSync(medium).subarray(0, MiB).equals(Buffer.alloc(MiB, 1))).toBe(true);
  },
);

it('mkfs and discards of any size give the space of thin devices back, and take none', async () => {
  const media = [storage.image(256 * MiB), storage.image(256 * MiB)] as const;
  const cluster = await ready({
    disks: [[storage.loop(media[0]), storage.loop(media[1])]],
    blockDevices: true,
  });
  const device = path.join(cluster.host(ALPHA).directory, 'dev/drbd0');
  run('mkfs.ext4', '-q', device);
  expect(Math.max(...media.map(usedMiB))).toBeLessThan(40);
  run('dd', 'if=/dev/urandom', `of=${device}`, 'bs=1M', 'count=8', 'seek=64', 'oflag=direct', 'conv=fsync');
  const before = media.map(usedMiB);
  run('blkdiscard', '-f', '--step', '32K', '-o', '64M', '-l', '16M', device);
  expect(media.map((medium, host) => Math.round((before[host] ?? 0) - usedMiB(medium)))).toEqual([8, 8]);
});

it('the first sync of a sparse disk leaves it sparse, and NBD shows its holes', async () => {
  const disks = [storage.image(64 * GiB), storage.image(64 * GiB)] as const;
  for (const at of [0, 40 * 1024])
    run(
      'dd',
      'if=/dev/urandom',
      `of=${disks[0]}`,
      'bs=1M',
      'count=2',
      `seek=${at}`,
      'conv=notrunc',
      'oflag=direct',
    );
  const cluster = await hosts({ disks: [disks] });
  for (const host of [ALPHA, BETA]) {
    await cluster.run(host, 'drbdadm', 'create-md', '--force', 'r0');
    await cluster.run(host, 'drbdadm', 'up', 'r0');
  }
  await cluster.run(ALPHA, 'drbdadm', 'primary', '--force', 'r0');
  // At c-max-rate it would take eleven minutes.
  await cluster.untilDisks(BETA, 'UpToDate/UpToDate');
  expect(usedMiB(disks[1])).toBeLessThan(8);
  expect(run('fincore', '-nb', '-o', 'RES', disks[1])).toBe('0');
  run('cmp', '-i', '40G', '-n', '4M', ...disks);
  const map = run('nbdinfo', '--map', `nbd+unix:///?socket=${deviceSocket(cluster.host(ALPHA), 0)}`);
  const data = map.split('\n').filter((line) => line.endsWith('data'));
  expect(data.map((line) => line.trim().split(/\s+/, 2).map(Number))).toEqual([
    [0, 2 * MiB],
    [40 * GiB, 2 * MiB],
  ]);
});

it('a mounted ext4 survives a disk that hangs, one that fails and a power cut of both hosts', async () => {
  const devices = [storage.loop(storage.image(256 * MiB)), storage.loop(storage.image(256 * MiB))];
  const points = devices.map((device) => storage.ext4(device));
  const [alphaDisk = '', betaDisk = ''] = points.map((point) => storage.image(128 * MiB, point));
  run('sync', '-f', alphaDisk, betaDisk);
  const cluster = await ready({ disks: [[alphaDisk, betaDisk]], blockDevices: true });
  const deviceOf = (host: number): string => path.join(cluster.host(host).directory, 'dev/drbd0');
  /** The file system below forgets what was not flushed, and fails all I/O until it is mounted again. */
  const stopStorage = (host: number): string => run('xfs_io', '-x', '-c', 'shutdown', points[host] ?? '');
  const restartStorage = async (host: number): Promise<void> => {
    await until('the storage is free', () => spawnSync('umount', [points[host] ?? '']).status === 0);
    run('mount', devices[host] ?? '', points[host] ?? '');
  };
  const mounted = storage.ext4(deviceOf(ALPHA));
  let files = 0;
  const commit = async (): Promise<void> => {
    for (const end = files + 10; files < end; files++) {
      await fs.promises.writeFile(`${mounted}/${files}`, Buffer.alloc(100_000, files));
      await promisify(execFile)('sync', [`${mounted}/${files}`, mounted]);
    }
  };
  await commit();

  await cluster.run(ALPHA, 'drbdsetup', 'disk-options', '0', '--disk-timeout=20');
  storage.freeze(points[ALPHA] ?? '');
  await commit();
  await cluster.untilDisks(ALPHA, 'Diskless/UpToDate');
  storage.thaw();
  await until(
    'alpha is attached',
    async () => (await cluster.ask(ALPHA, 'drbdadm', 'attach', 'r0')).exitCode === 0,
  );
  await cluster.untilDisks(ALPHA, 'UpToDate/UpToDate');

  stopStorage(BETA);
  await commit();
  await cluster.untilDisks(BETA, 'Diskless/UpToDate');
  await restartStorage(BETA);
  await cluster.run(BETA, 'drbdadm', 'attach', 'r0');
  await cluster.untilDisks(BETA, 'UpToDate/UpToDate');

  await commit();
  await cluster.killAll(() => [ALPHA, BETA].forEach(stopStorage));
  await until('ext4 is unmounted', () => spawnSync('umount', [mounted]).status === 0);
  for (const host of [ALPHA, BETA]) await restartStorage(host);
  for (const host of [ALPHA, BETA]) await cluster.run(host, 'drbdadm', 'up', 'r0');
  await cluster.untilDisks(BETA, 'UpToDate/UpToDate');
  await cluster.run(BETA, 'drbdadm', 'primary', 'r0');
  run('mount', deviceOf(BETA), mounted);
  const intact = Array.from({ length: files }, (_, index) =>
    fs.readFileSync(`${mounted}/${index}`).equals(Buffer.alloc(100_000, index)),
  );
  expect(intact).toEqual(new Array<boolean>(40).fill(true));
  run('umount', mounted);
  run('e2fsck', '-fn', deviceOf(BETA));
  await cluster.run(BETA, 'drbdadm', 'secondary', 'r0');
  run('cmp', '-n', '127M', alphaDisk, betaDisk);
});
