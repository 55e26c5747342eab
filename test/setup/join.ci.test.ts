import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { dataBytes } from '../../src/setup/join/plan-disk';
import { logGeometry } from '../../src/setup/log-size';
import { makeFormerDrbd, MIB } from './disk-samples';
import { Machines, PORT } from './machines';

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

const head = (host: string, bytes: number): Buffer => fs.readFileSync(machines.disk(host)).subarray(0, bytes);

test('data are refused until told whose count, and are kept although the first node has an empty disk', async () => {
  await machines.init('abc', '--size=16M');
  const data = randomBytes(8 * MIB);
  fs.writeFileSync(machines.disk('b'), data);
  await machines.must('c', 'mkfs.ext4', '-q', machines.disk('c'), '16M');
  expect(await machines.refusal('b', 'r0.res')).toContain('holds data');
  expect(await machines.refusal('c', 'r0.res')).toContain('(ext4)');
  expect(fs.readFileSync(machines.disk('b')).equals(data)).toBe(true);
  expect(fs.existsSync(machines.file('b'))).toBe(false);

  await machines.join('a');
  for (const host of 'cb') await machines.join(host, '--data-on=b', 'r0.res');
  await machines.untilUpToDate('b', 3);
  for (const host of 'abc') expect(head(host, data.length).equals(data)).toBe(true);
  expect(await machines.join('c', '--data-on=c', 'r0.res')).not.toContain('--force');
});

const logBlocks = async (host: string): Promise<number> => {
  const dump = await machines.must(
    host,
    'drbdmeta',
    '--force',
    '9',
    'v09',
    machines.disk(host),
    'internal',
    'dump-md',
  );
  return Number(/al-stripe-size-4k (\d+)/.exec(dump)?.[1]);
};

test.each([
  ['has room for the al-extents of a new resource', ['--option=al-extents=65534'], 80, false],
  ['keeps its size when al-extents are raised later', [], 8, true],
])('the activity log %s, also on a disk that joins then', async (_, options, blocks, isWarned) => {
  await machines.init('ab', '--size=16M', ...options);
  await machines.join('a');
  const change = ['--from=r0.res', '--option=al-extents=30000'];
  const { status, output } = await machines.on('a', 'udrbd', 'init', ...change);
  expect([status, output.includes('were made for al-extents 6433')]).toEqual([0, isWarned]);
  await machines.join('b');
  await machines.untilUpToDate('b', 2);
  for (const host of 'ab') await machines.must(host, 'drbdadm', 'down', 'r0');
  expect([await logBlocks('a'), await logBlocks('b')]).toEqual([blocks, blocks]);
});

test.each([
  ['--size=10G', '--size=100G', 'small activity log stays'],
  ['--size=100G', '--option=al-extents=70000', '65534 is the limit'],
])('init warns about the log after %s and %s', async (size, change, warning) => {
  await machines.init('ab', size);
  expect((await machines.on('a', 'udrbd', 'init', '--from=r0.res', change)).output).toContain(warning);
});

test.each([
  ['--size=25G', [], 8],
  ['--size=100G', [], 80],
  ['--size=100G', ['--option=al-extents=6433'], 8],
])(
  '%s %j has an activity log of %d blocks, which takes no room from the data',
  async (size, options, blocks) => {
    await machines.init('ab', size, '--thin', ...options);
    await machines.join('a');
    const shown = await machines.must('a', 'drbdsetup', 'show', 'r0');
    const large = [/al-extents\s+65534/, /csums-alg/, /c-max-rate/, /c-min-rate/];
    expect(large.map((option) => option.test(shown))).toEqual(large.map(() => blocks === 80));
    const status = await machines.must('a', 'drbdsetup', 'status', '-vs');
    const usual = dataBytes(parseInt(size.slice('--size='.length)) * 1024 * MIB, logGeometry());
    expect(Number(/size:(\d+)/.exec(status)?.[1]) * 1024).toBeGreaterThanOrEqual(usual);
    await machines.must('a', 'drbdadm', 'down', 'r0');
    expect(await logBlocks('a')).toBe(blocks);
  },
);

test.each([
  [32, ['--option=al-extents=65534'], 80],
  [320, [], 8],
])(
  'data are kept behind an activity log of %d KiB when the file has another',
  async (kib, options, blocks) => {
    await machines.init('ab', ...options);
    const script = `truncate -s16M "$0"; mkfs.ext4 -q "$0" 8M
    drbdmeta --force 0 v09 "$0" internal create-md --al-stripe-size-kB=${kib} 1`;
    await machines.must('a', 'sh', '-ec', script, machines.disk('a'));
    const data = head('a', 8 * MIB);
    await machines.join('a', '--data-on=a', 'r0.res');
    await machines.must('a', 'drbdadm', 'down', 'r0');
    expect([await logBlocks('a'), head('a', 8 * MIB).equals(data)]).toEqual([blocks, true]);
  },
);

test('meta-data never cuts the end off data', async () => {
  await machines.init('ab');
  expect(await machines.refusal('a', 'r0.res')).toContain('--size');
  const data = randomBytes(8 * MIB);
  fs.writeFileSync(machines.disk('a'), data);
  expect(await machines.refusal('a', '--data-on=a', 'r0.res')).toContain('cannot tell whether its data');
  await machines.must('b', 'mkfs.ext4', '-q', machines.disk('b'), '8M');
  const fileSystem = head('b', 8 * MIB);
  expect(await machines.refusal('b', '--data-on=b', 'r0.res')).toContain('shrink that filesystem');
  expect([head('a', Infinity).equals(data), head('b', Infinity).equals(fileSystem)]).toEqual([true, true]);
});

test('meta-data of somebody else, and a single byte in a sparse file, are refused', async () => {
  await machines.init('ab', '--size=16M');
  await machines.must('a', 'truncate', '-s16M', machines.disk('a'));
  await machines.must(
    'a',
    'drbdmeta',
    '--force',
    '0',
    'v09',
    machines.disk('a'),
    'internal',
    'create-md',
    '1',
  );
  expect(await machines.refusal('a', 'r0.res')).toContain('holds DRBD meta-data');
  await machines.must('b', 'sh', '-c', 'printf x | dd of="$0" bs=1 seek=12345678', machines.disk('b'));
  expect(await machines.refusal('b', 'r0.res')).toContain('holds data');
});

test('a wrong name, a port in use, and a minor or disk that another resource has are named', async () => {
  await machines.init('ab', '--size=16M');
  expect(await machines.refusal('c', 'r0.res')).toContain('this machine is called c');
  const server = net.createServer();
  await new Promise<void>((resolve) => server.listen(PORT, machines.address('a'), resolve));
  expect(await machines.refusal('a', 'r0.res')).toContain(`port ${PORT} is in use`);
  server.close();

  expect(await machines.refusal('a', '--wait=0', 'r0.res')).toContain('is closed');
  const again = ['init', 'r1', ...machines.node('a'), ...machines.node('b')];
  await machines.must('a', 'udrbd', ...again, '--minor=0', '--output=minor.res');
  expect(await machines.refusal('a', 'minor.res')).toMatch(/does not fit[^]*has minor 0/);
  await machines.must('a', 'udrbd', ...again, '--output=disk.res');
  expect(await machines.refusal('a', 'disk.res')).toContain('is the disk of resource r0');
});

test('without quorum, a node is not called ready while its peer is absent, unless its data are chosen', async () => {
  await machines.init('ab', '--size=16M');
  fs.writeFileSync(machines.disk('a'), 'data');
  expect(await machines.join('a', '--data-on=a', 'r0.res')).toContain('r0 is ready');
  expect(await machines.join('a')).toContain('may be in use on a node that is not connected');
});

test('files that differ between the nodes are named', async () => {
  await machines.init('ab', '--size=16M');
  await machines.init('ab', '--size=16M', '--minor=0', '--output=other.res');
  const text = fs.readFileSync(machines.file('r0.res'), 'utf8');
  fs.writeFileSync(machines.file('r0.res'), text.replace('verify-alg sha256', 'verify-alg sha1'));
  expect((await machines.on('a', 'udrbd', 'join', 'r0.res')).output).toContain(
    "differs from the one that 'udrbd init' wrote",
  );
  expect(await machines.refusal('a', 'other.res')).toContain('another shared-secret');
  expect(await machines.refusal('b', '--wait=60', 'other.res')).toContain(
    'its file differs from this one: the shared-secret',
  );
});

test('a pair from DRBD 8.4 is synced, ends with equal disks, and nobody is told to run mkfs', async () => {
  await machines.init('ab');
  makeFormerDrbd(machines.disk('a'), 'v08 internal');
  fs.copyFileSync(machines.disk('a'), machines.disk('b'));
  const before = head('a', 24 * MIB);
  for (const host of 'aba') expect(await machines.join(host, '--data-on=a', 'r0.res')).not.toContain('mkfs');
  await machines.untilUpToDate('b', 2);
  for (const host of 'ab') expect(head(host, before.length).equals(before)).toBe(true);
});

test.each([
  ['new meta-data', '::'],
  ['a UUID', '5D2F6A1B9C3E7A40'],
])('an Inconsistent peer with data and %s is not taken for empty', async (_, identifiers) => {
  await machines.init('ab', '--size=16M');
  fs.writeFileSync(machines.disk('b'), randomBytes(16 * MIB));
  const byHand = `drbdadm -c r0.res create-md --force r0
    drbdmeta --force --node-id=0 0 v09 b.img internal set-gi ${identifiers}; drbdadm -c r0.res up r0`;
  await machines.must('b', 'sh', '-ec', byHand);
  expect(await machines.refusal('a', '--wait=60', 'r0.res')).toContain('not all are known to be empty');
  expect(await machines.must('a', 'drbdadm', 'dstate', 'r0')).toBe('Inconsistent/Inconsistent\n');
});

test('a disk that drbdadm has replaced has the slots of the others; too few are named before any change', async () => {
  await machines.init('ab', '--size=16M');
  await machines.join('b');
  await machines.must('a', 'udrbd', 'init', '--from=r0.res', ...machines.node('c'), '--output=2.res');
  expect(await machines.must('b', 'drbdadm', '-d', 'create-md', 'r0')).toMatch(/create-md 7\b/);
  await machines.must(
    'b',
    'sh',
    '-ec',
    'drbdadm detach r0; drbdadm create-md --force --max-peers=1 r0; drbdadm attach r0',
  );
  expect(await machines.refusal('b', '2.res')).toMatch(/slots for 1 of the 2 peers. Nothing was changed/);
});

test("a daemon that takes longer to start than drbdadm's limit is waited for", async () => {
  await machines.init('ab', '--size=16M');
  fs.appendFileSync(machines.file('slow.conf'), 'global { cmd-timeout-short 2; }\ninclude "r0.res";\n');
  fs.writeFileSync(machines.file('slow'), '#!/bin/sh\nsleep 3; exec drbdd', { mode: 0o755 });
  await machines.must(
    'a',
    'env',
    `UDRBD_DRBDD=${machines.file('slow')}`,
    'drbdadm',
    '-c',
    'slow.conf',
    'new-resource',
    'r0',
  );
  expect(await machines.must('a', 'drbdsetup', 'status')).toContain('r0 role:Secondary');
});

test('a port that firewalld has not opened is named, with the command', async () => {
  await machines.init('ab', '--size=16M');
  fs.writeFileSync(machines.file('firewall-cmd'), '#!/bin/sh\n[ "$1" = --state ]', { mode: 0o755 });
  expect(await machines.must('a', 'sh', '-c', 'PATH=$PATH:$PWD udrbd join r0.res')).toContain(
    `firewall-cmd --permanent --add-port=${PORT}/tcp`,
  );
});

test('a port that ufw denies is named too', async () => {
  await machines.init('ab', '--size=16M');
  const rules = `Status: active\n${PORT}/tcp  DENY  Anywhere\n1${PORT}/tcp  ALLOW  Anywhere`;
  fs.writeFileSync(machines.file('ufw'), `#!/bin/sh\necho '${rules}'`, { mode: 0o755 });
  expect(await machines.must('a', 'sh', '-c', 'PATH=$PWD:$PATH udrbd join r0.res')).toContain(
    `ufw allow ${PORT}/tcp`,
  );
});
