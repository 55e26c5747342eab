import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import net from 'node:net';
import { Machines, PORT } from './machines';

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

const MIB = 1024 ** 2;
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
