/** `udrbd scrub` on real daemons: three hosts, of which alpha is Primary. The release check repeats the test under load. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import {
  readAllScrubRecords,
  readScrubRecords,
  scrubFileOf,
  scrubFolderOf,
} from '../../src/host-files/scrub/records';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { type Report } from '../../src/scrub/report';
import { isRelease } from '../depth';
import { Running } from '../running';
import { until } from '../until';
import { block } from './lab-driver';
import { QuickLab, well } from './quick-lab';

const [BLOCK, BLOCKS, ROT] = [4096, 2048, 0xee];
const HOSTS = ['alpha', 'beta', 'gamma'] as const;
const lab = new QuickLab({ size: (BLOCKS + 256) * BLOCK, option: ['verify-alg=sha256'] });
jest.setTimeout(120_000);

const start = (host: string, script: string): Running =>
  new Running(['sh', '-c', `exec ${script}`], { env: lab.env(host) });
const run = (host: string, script: string) => start(host, script).ended();

const rot = (host: string, at: number, fill = ROT): void => lab.damage(host, [at], fill);
const rotten = (): string[] => HOSTS.filter((host) => lab.onDisk(host, BLOCKS).includes(ROT));
const untilWhy = (host: string, holds: (text: string) => boolean): Promise<void> =>
  until(`why on ${host}`, async () => holds((await run(host, 'drbdadm why r0')).stdout));
const untilBegun = (): Promise<void> =>
  until('the scrub has begun', async () => {
    const [record] = (await readScrubRecords(lab.host('alpha').runDirectory, 'r0')).scrub ?? [];
    return (record?.unfinished?.position ?? 0) > 0;
  });

lab.serveEachTest();

test('a Secondary finds the damage, why reports it, and its commands repair it and save the old block', async () => {
  rot('alpha', 3);
  const found = await run('beta', 'udrbd scrub r0');
  const repair = 'udrbd scrub r0 --repair --only 12288+4096';
  expect([found.status, rotten()]).toEqual([2, ['alpha']]);
  expect(found.stdout).toContain(`12288+4096: wrong on alpha; beta and gamma agree\nOn alpha: ${repair}\n`);
  expect((await run('beta', 'drbdadm why r0')).stdout).toContain(repair);
  for (const host of ['alpha', 'gamma']) {
    await lab.untilLogged(host, /scrub: 1 block damaged; at byte 12288 wrong on alpha/);
    await untilWhy(host, (text) => text.includes(repair));
  }
  const repaired = await run('alpha', `${repair} --json`);
  const { result, saved = '' } = JSON.parse(repaired.stdout) as Report;
  expect([repaired.status, result, rotten()]).toEqual([0, 'repaired', []]);
  expect(execFileSync('tar', ['xOf', saved, 'alpha/0/12288']).equals(block(ROT))).toBe(true);
  for (const host of HOSTS) await untilWhy(host, (text) => !text.includes('scrub'));
});

test('a node that was away learns of a finding, and its timer sees that a write has ended it', async () => {
  rot('alpha', 4);
  await lab.drbdadm('gamma', 'down', 'r0');
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(2);
  await lab.drbdadm('gamma', 'up', 'r0');
  await untilWhy('gamma', (text) => text.includes('disks differ'));
  await lab.until(...well);
  await lab.fill('alpha', 4, 1);
  // The timer's command scrubs only on the Primary, and elsewhere looks at what was found.
  expect(await run('gamma', 'udrbd scrub --every 30 -- r0')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('compared 4 KiB'),
  });
  await untilWhy('alpha', (text) => !text.includes('scrub'));
});

test('the host that --keep names is not overwritten, also against a majority', async () => {
  rot('beta', 6);
  const { status, stderr } = await run('alpha', 'udrbd scrub r0 --repair --keep beta');
  expect([status, rotten(), stderr]).toEqual([2, ['beta'], expect.stringContaining('never overwritten')]);
  expect([(await run('alpha', 'udrbd scrub r0 --repair')).status, rotten()]).toEqual([0, []]);
});

test('without a Primary and without auto-promote, the printed commands repair every disk', async () => {
  await lab.on('alpha', 'secondary', 'r0');
  for (const host of HOSTS) await lab.on(host, 'resource-options', 'r0', '--auto-promote=no');
  rot('beta', 7);
  rot('gamma', 8);
  // No majority.
  rot('beta', 9);
  rot('gamma', 9, ROT + 1);
  const { stdout } = await run('alpha', 'udrbd scrub r0 --json');
  const commands = (JSON.parse(stdout) as Report).volumes[0]?.commands ?? [];
  const chosen = commands.filter(({ command }) => !/--keep (beta|gamma)/.test(command));
  for (const { where = 'alpha', command } of chosen) await run(where, `sh -c '${command}'`);
  for (const host of HOSTS) await lab.on(host, 'resource-options', 'r0', '--auto-promote=yes');
  expect([chosen.length, rotten()]).toEqual([3, []]);
  expect(await lab.on('alpha', 'role', 'r0')).toBe('Secondary\n');
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(0);
});

test('a resync from a disk with known damage repairs it, and does not copy it', async () => {
  rot('alpha', 5);
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(2);
  await lab.drbdadm('alpha', 'invalidate-remote', 'r0:beta');
  await until('the damage is gone', () => rotten().length === 0);
  await lab.until(...well);
  expect([(await run('alpha', 'udrbd scrub r0')).status, rotten()]).toEqual([0, []]);
});

// A kernel module cannot be told of its damage, so its resyncs still copy it.
test('damage that was found wins no majority by being copied', async () => {
  rot('alpha', 5);
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(2);
  rot('beta', 5);
  // The second one reads what the first has recorded.
  for (let times = 0; times < 2; times++) {
    const { status, stdout } = await run('alpha', 'udrbd scrub r0 --repair');
    expect([status, rotten()]).toEqual([2, ['alpha', 'beta']]);
    expect(stdout).toContain('no majority: alpha and beta against gamma; it was wrong on alpha before');
  }
  expect([(await run('alpha', 'udrbd scrub r0 --repair --keep gamma')).status, rotten()]).toEqual([0, []]);
});

test('damage that was copied to every disk is reported on every node, until it is accepted', async () => {
  rot('alpha', 10);
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(2);
  await untilWhy('gamma', (text) => text.includes('damaged blocks on alpha'));
  for (const host of ['beta', 'gamma']) rot(host, 10);
  expect(await run('gamma', 'udrbd scrub r0 --repair --keep gamma')).toMatchObject({
    status: 2,
    stdout: expect.stringContaining('40960+4096: it was wrong on alpha, and has been copied to every disk'),
    stderr: expect.stringContaining('cannot be kept'),
  });
  const accept = 'udrbd scrub r0 --repair --keep alpha --only 40960+4096';
  await untilWhy('beta', (text) => text.includes('damage on every disk') && text.includes(accept));
  expect((await run('beta', accept)).status).toBe(0);
  await lab.fill('alpha', 10, 1);
  for (const host of HOSTS) await untilWhy(host, (text) => !text.includes('scrub'));
});

test('every --only counts, a second --keep is refused, and one command repairs two disks', async () => {
  rot('beta', 22);
  rot('gamma', 24);
  const found = await run('beta', 'udrbd scrub r0 --only 90112+4096 --only 98304+4096 --json');
  const [volume] = (JSON.parse(found.stdout) as Report).volumes;
  const command = 'udrbd scrub r0 --repair --only 90112+4096,98304+4096';
  expect([found.status, volume?.commands]).toMatchObject([2, [{ where: 'alpha', command }]]);
  const refused = await run('alpha', 'udrbd scrub r0 --repair --keep beta --keep alpha --json');
  expect([refused.status, JSON.parse(refused.stdout), rotten()]).toMatchObject([
    1,
    { result: 'failed', error: expect.stringContaining('one host') },
    ['beta', 'gamma'],
  ]);
  await untilWhy('alpha', (text) => text.includes(command));
  await lab.drbdadm('gamma', 'down', 'r0');
  await untilWhy('alpha', (text) => /bring\s+gamma\s+back/.test(text));
  await lab.drbdadm('gamma', 'up', 'r0');
  await lab.until(...well);
  expect([(await run('alpha', command)).status, rotten()]).toEqual([0, []]);
  for (const host of HOSTS) await untilWhy(host, (text) => !text.includes('scrub'));
});

test.each([
  ['cut off', (file: string) => fs.writeFileSync(file, '{"volumes":[{'), 'is damaged'],
  ['of another shape', (file: string) => fs.writeFileSync(file, '{"volumes":[1]}'), 'is damaged'],
  ['unreadable', (file: string) => fs.mkdirSync(file), 'cannot be read'],
])('a record that is %s is reported until a whole scrub has replaced it', async (_, spoil, problem) => {
  const { runDirectory } = lab.host('alpha');
  const file = scrubFileOf(runDirectory, 'r0');
  const forMetrics = async () => (await readAllScrubRecords(runDirectory))('r0').scrubProblem;
  fs.mkdirSync(scrubFolderOf(runDirectory), { recursive: true });
  fs.rmSync(file, { force: true });
  spoil(file);
  expect((await run('alpha', 'drbdadm why r0')).stdout).toContain('udrbd scrub r0');
  expect(await forMetrics()).toContain(`${file} ${problem}`);
  expect((await run('alpha', 'udrbd scrub r0 --only 0+4096')).stderr).toContain(`${file} ${problem}`);
  expect(await forMetrics()).toContain('r0.unreadable');
  expect((await run('alpha', 'udrbd scrub r0')).status).toBe(0);
  expect(await forMetrics()).toBeUndefined();
});

test('it goes on after a signal, and through a reload of its daemon', async () => {
  // Holes would take no time.
  const device = await lab.open('alpha');
  for (let at = 0; at < BLOCKS; at += 256) await device.write(at * BLOCK, Buffer.alloc(256 * BLOCK, 1));
  await device.close();
  rot('gamma', BLOCKS - 1);
  const first = start('alpha', 'udrbd scrub r0 --rate 64K');
  await untilBegun();
  first.child.kill('SIGINT');
  expect(await first.ended()).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('goes on from there'),
  });
  const second = start('alpha', 'udrbd scrub r0 --repair --rate 1M');
  expect((await run('alpha', 'drbdd --reload')).status).toBe(0);
  expect(await second.ended()).toMatchObject({ status: 0, stderr: expect.stringContaining('going on at') });
  expect(rotten()).toEqual([]);
});

test('it ends what a verify has found', async () => {
  rot('beta', 9);
  await lab.drbdadm('alpha', 'verify', 'r0:beta');
  await lab.untilLogged('beta', /Online verify found/);
  await lab.until('replication=Established');
  expect((await run('alpha', 'drbdadm why r0')).stdout).toContain('udrbd scrub');
  expect((await run('alpha', 'udrbd scrub r0 --repair')).status).toBe(0);
  await lab.until(...well);
  for (const host of HOSTS)
    expect(await lab.on(host, 'status', '-vs', 'r0')).not.toMatch(/out-of-sync:[1-9]/);
});

test.each(Array.from({ length: isRelease ? 30 : 1 }, (_, seed) => seed))(
  'random damage is repaired under load, and no write is undone (seed %i)',
  async (seed) => {
    const random = RandomStream.fromSeed(seed);
    const expected = [...lab.onDisk('alpha', BLOCKS)];
    for (let count = 0; count < 200; count++) rot(HOSTS[seed % 3] ?? '', random.below(BLOCKS));
    const scrub = start('alpha', 'udrbd scrub r0 --repair --json');
    const write = async (lane: number): Promise<void> => {
      const device = await lab.open('alpha');
      while (scrub.child.exitCode === null) {
        // Half of the blocks are left to the scrub.
        const at = 8 * random.below(BLOCKS / 8) + lane;
        await device.write(at * BLOCK, block((expected[at] = random.below(200))));
      }
      await device.close();
    };
    await Promise.all([0, 1, 2, 3].map(write));
    const { status, stdout } = await scrub.ended();
    const [volume] = (JSON.parse(stdout) as Report).volumes;
    expect([status, new Set(volume?.repaired.flatMap(({ wrong }) => wrong))]).toEqual([
      0,
      new Set([HOSTS[seed % 3]]),
    ]);
    for (const host of HOSTS) expect(lab.onDisk(host, BLOCKS)).toEqual(expected);
  },
);
