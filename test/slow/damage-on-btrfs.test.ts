/** Real daemons whose disks are files on btrfs, which turns a damaged block into a read error. The release check plays more rounds. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { forgetConnections } from '../../src/drbdsetup/connections';
import { disksOf } from '../../src/lab/lab-host';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { ioctl } from '../../src/system/device-files';
import { isRelease } from '../depth';
import { complaintOfPromtool, exportedBy } from '../e2e/alerts';
import { outcome, QuickLab, well } from '../e2e/quick-lab';
import { mountsFileSystems } from '../mount-turns';
import { areInstalled } from '../programs';
import { until } from '../until';

mountsFileSystems();

const [BLOCK, BLOCKS] = [4096, 512];
const ROUNDS = Number(process.env.UDRBD_BTRFS_ROUNDS ?? (isRelease ? 40 : 3));
const HOSTS = ['alpha', 'beta', 'gamma'] as const;
const canRun = areInstalled('mkfs.btrfs', 'filefrag', 'promtool') && process.getuid?.() === 0;
const onBtrfs = canRun ? test : test.skip;
jest.setTimeout(120_000 + 60_000 * ROUNDS);

let folder: string;
let lab: QuickLab;
const expected = Buffer.alloc(BLOCKS * BLOCK, 1);
const expectedBlock = (at: number): Buffer => expected.subarray(at * BLOCK, (at + 1) * BLOCK);
/** Of this round. Half of the writes of one sector go there. */
let damaged: readonly number[] = [];

const tool = (program: string, ...words: readonly string[]): string =>
  execFileSync(program, words, { encoding: 'utf8', stdio: 'pipe' });
const run = (host: string, script: string) =>
  spawnSync('sh', ['-c', script], { env: lab.env(host), encoding: 'utf8' });

const [BTRFS_IOC_TREE_SEARCH, CHUNK_TREE, CHUNK_OBJECT, CHUNK_ITEM] = [0xd0009411, 3n, 256n, 228];
/** Where an address of btrfs lies in the image. btrfs-map-logical exits with 1 for the last extent, so the kernel is asked. */
async function placeInImage(logical: number): Promise<number> {
  const search = Buffer.alloc(4096);
  const key = [CHUNK_TREE, CHUNK_OBJECT, CHUNK_OBJECT, 0n, BigInt(logical), 0n, 2n ** 64n - 1n];
  key.forEach((value, index) => search.writeBigUInt64LE(value, 8 * index));
  [CHUNK_ITEM, CHUNK_ITEM, 4096].forEach((value, index) => search.writeUInt32LE(value, 56 + 4 * index));
  const fd = fs.openSync(path.join(folder, 'mounted'), 'r');
  expect(await ioctl(fd, BTRFS_IOC_TREE_SEARCH, search)).toBe(0);
  fs.closeSync(fd);
  let last = 104;
  for (let found = search.readUInt32LE(64); found > 1; found--) last += 32 + search.readUInt32LE(last + 28);
  const [chunk, stripe] = [last + 16, last + 32 + 56].map((at) => Number(search.readBigUInt64LE(at)));
  return Number(stripe) + logical - Number(chunk);
}

/** Changes a byte behind the back of btrfs. Nothing may write meanwhile: that moves blocks. */
async function damage(host: string, at: number): Promise<void> {
  const [disk = '', image] = [disksOf(lab.host(host))[0], path.join(folder, 'image')];
  tool('sync', '-f', disk);
  const extents = [...tool('filefrag', '-b4096', '-v', disk).matchAll(/^ *\d+: +(\d+)\.\. *(\d+): +(\d+)/gm)];
  const [, first, , place] = extents.find(([, from, to]) => Number(from) <= at && at <= Number(to)) ?? [];
  const logical = (Number(place) + at - Number(first)) * BLOCK;
  const physical = await placeInImage(logical);
  const fd = fs.openSync(image, 'r+');
  fs.writeSync(fd, Buffer.from([0xee]), 0, 1, physical);
  fs.fsyncSync(fd);
  fs.closeSync(fd);
  tool('dd', `if=${disk}`, 'iflag=nocache', 'count=0');
  expect(() =>
    tool('dd', `if=${disk}`, 'of=/dev/null', 'bs=4k', `skip=${at}`, 'count=1', 'iflag=direct'),
  ).toThrow(/Input\/output error/);
}

function wrongBlocksOn(host: string): number[] {
  const disk = fs.readFileSync(disksOf(lab.host(host))[0] ?? '');
  return Array.from({ length: BLOCKS }, (_, at) => at).filter(
    (at) => !expectedBlock(at).equals(disk.subarray(at * BLOCK, (at + 1) * BLOCK)),
  );
}

/** Reads blocks, and writes blocks and sectors, for as long as `fault` takes. */
async function underLoad(host: string, random: RandomStream, fault: () => Promise<void>): Promise<void> {
  const device = await lab.open(host);
  let isOver = false;
  const write = (offset: number, length: number): Promise<void> =>
    device.write(offset, expected.subarray(offset, offset + length).fill(random.below(200)));
  const load = async (): Promise<void> => {
    for (let requests = 0; requests < 50 || !isOver; requests++) {
      const [at, kind] = [random.below(BLOCKS), random.below(10)];
      if (kind === 0) await write(at * BLOCK, BLOCK);
      else if (kind === 1)
        await write((random.chance(0.5) ? random.pick(damaged) : at) * BLOCK + 512 * random.below(8), 512);
      else expect([at, expectedBlock(at).equals(await device.read(at * BLOCK, BLOCK))]).toEqual([at, true]);
    }
  };
  await Promise.all([load(), fault().finally(() => (isOver = true))]);
  await device.flush();
  await device.close();
}

beforeAll(async () => {
  if (!canRun) return;
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-btrfs-'));
  const [image, mounted] = [path.join(folder, 'image'), path.join(folder, 'mounted')];
  fs.mkdirSync(mounted);
  tool('truncate', '-s', '1G', image);
  tool('mkfs.btrfs', '-q', '-d', 'single', image);
  tool('mount', '-o', 'loop', image, mounted);
  process.env.UDRBD_METRICS = 'socket';
  lab = new QuickLab({ size: (BLOCKS + 256) * BLOCK, option: ['verify-alg=crc32c'] }, mounted);
  await lab.beginScene();
  await lab.on('alpha', 'primary', 'r0');
  const device = await lab.open('alpha');
  await device.write(0, expected);
  await device.flush();
  await device.close();
});
afterAll(async () => {
  if (!canRun) return;
  delete process.env.UDRBD_METRICS;
  await lab.down();
  forgetConnections();
  tool('umount', '-l', path.join(folder, 'mounted'));
  fs.rmSync(folder, { recursive: true });
});

onBtrfs('random damage under load, crashes and resyncs is never read, and costs no block', async () => {
  const random = RandomStream.fromSeed(1);
  const restart = async (host: string): Promise<void> => {
    await lab.do('start', host);
    await lab.until(...well);
  };
  const faults: readonly ((other: string) => Promise<void>)[] = [
    async () => {
      await lab.do('power-off', 'alpha');
      await until(
        'beta is promoted',
        async () => (await lab.drbdsetup('beta', 'primary', 'r0')).exitCode === 0,
      );
      await underLoad('beta', random, () => restart('alpha'));
      await lab.on('beta', 'secondary', 'r0');
      await lab.on('alpha', 'primary', 'r0');
    },
    (other) =>
      underLoad('alpha', random, async () => {
        await lab.drbdadm(other, 'invalidate', 'r0');
        await lab.until(...well);
      }),
    (other) => underLoad('alpha', random, () => lab.do('power-off', other).then(() => restart(other))),
  ];
  for (let round = 0; round < ROUNDS; round++) {
    // One disk for each block, so that a good copy is left whichever host fails. Fewer than would detach a disk.
    damaged = [...new Set(Array.from({ length: 6 }, () => random.below(BLOCKS)))];
    for (const at of damaged) await damage(random.pick(HOSTS), at);
    await faults[round % faults.length]?.(random.pick(['beta', 'gamma']));
    await lab.until(...well);
    expect(run('alpha', 'udrbd scrub r0')).toMatchObject({ status: 0 });
    for (const host of HOSTS) expect([round, host, wrongBlocksOn(host)]).toEqual([round, host, []]);
  }
  expect(lab.logs(Infinity)).toContain('Read error repaired from a peer');
  expect(lab.logs(Infinity)).not.toMatch(/Block lost|Detaching/);
  const times = (text: string): number => lab.logs(Infinity).split(text).length - 1;
  process.stderr.write(`${ROUNDS} rounds, ${times('Read error repaired')} repairs from a peer\n`);
});

onBtrfs('a write of one sector into a damaged block costs no disk, and nothing that a peer has', async () => {
  await lab.beginScene();
  await damage('alpha', 20);
  await damage('beta', 21);
  for (const host of HOSTS) await damage(host, 22);
  const device = await lab.open('alpha');
  for (const at of [20, 21, 22]) await device.write(at * BLOCK, expectedBlock(at).subarray(0, 512).fill(201));
  expect(await device.read(22 * BLOCK, 512)).toEqual(Buffer.alloc(512, 201));
  expect(await outcome(device.read(22 * BLOCK + 512, 512))).not.toBe('done');
  await device.write(22 * BLOCK, expectedBlock(22));
  await device.close();
  await until('every disk has all blocks', () => HOSTS.every((host) => wrongBlocksOn(host).length === 0));
  expect(lab.logs(Infinity)).not.toContain('Detaching');
});

onBtrfs('a block without a good copy is named everywhere, and the printed command ends that', async () => {
  await damage('alpha', 4);
  await damage('beta', 4);
  await lab.drbdadm('gamma', 'invalidate', 'r0');
  await lab.untilLogged('gamma', /Block lost/);
  await lab.until(...well);
  await lab.do('power-off', 'gamma');
  await lab.do('start', 'gamma');
  await lab.until(...well);
  const device = await lab.open('alpha');
  expect(await outcome(device.read(4 * BLOCK, BLOCK))).not.toBe('done');
  expect(await device.read(5 * BLOCK, BLOCK)).toEqual(expectedBlock(5));
  await device.close();
  expect(run('gamma', `udrbd backup r0 ${folder}/backup`)).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('16384+4096'),
  });
  const advice = run('gamma', 'drbdadm why r0').stdout;
  expect(run('alpha', 'udrbd scrub r0 --repair')).toMatchObject({
    status: 2,
    stdout: expect.stringContaining('16384+4096: unreadable on alpha, beta and gamma'),
  });
  await lab.untilLogged('gamma', /scrub: 1 block damaged/);
  let metrics = '';
  await until('the finding is exported', async () =>
    /^udrbd_scrub_damaged_blocks.* 1$/m.test((metrics = await exportedBy(lab.host('gamma')))),
  );
  const alerts = ['DrbdBadBlocks', 'DrbdDamagedBlocks'];
  // The clock of promtool begins in 1970.
  const scrubbed = (days: number): string =>
    `udrbd_scrub_last_finished_timestamp_seconds{name="r0",volume="0"} ${-days * 86400}`;
  const cases = [
    { metrics, alerts },
    { metrics: scrubbed(31), alerts: [] },
    { metrics: scrubbed(41), alerts: ['DrbdScrubOverdue'] },
  ];
  expect(
    complaintOfPromtool(
      folder,
      cases.map((one) => ({ ...one, resource: 'r0' })),
    ),
  ).toBe('');
  const steps = /on (\w+):\n(?:(?! +on \w+:).*\n)*? *\$ (udrbd scrub .*--zero-lost.*)/;
  const [, where = '', command = ''] = steps.exec(advice) ?? [advice];
  expect([advice, run(where, command).status]).toEqual([advice, 0]);
  for (const host of HOSTS) {
    await until(`all is well on ${host}`, () =>
      run(host, 'drbdadm why r0').stdout.includes('all is as it should be'),
    );
    expect(lab.onDisk(host, 5)[4]).toBe(0);
  }
});
