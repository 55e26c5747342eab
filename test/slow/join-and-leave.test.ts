import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { Machines, PORT } from '../setup/machines';

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

async function expectNothingCopied(hosts: string): Promise<void> {
  for (const host of hosts)
    expect(await machines.must(host, 'drbdsetup', 'status', '--statistics')).not.toMatch(/received:[1-9]/);
}

test('nodes join one after the other without a first sync, again without harm, and a node comes and goes', async () => {
  await machines.init('ab', `--tiebreaker=c=${machines.address('c')}`, '--size=16M');
  const first = await machines.join('a');
  expect(first).toContain('+ drbdadm create-md --force --max-peers=7 r0\n');
  expect(first).toContain(`b has not joined yet: port ${machines.address('b')}:${PORT} is closed`);
  await machines.join('c');
  expect(await machines.join('b')).toContain('r0 is ready');
  await machines.untilUpToDate('c', 2);
  await expectNothingCopied('ab');

  const uuids = await machines.must('a', 'drbdadm', 'get-gi', 'r0:b');
  await machines.must('a', 'drbdadm', 'down', 'r0');
  expect((await machines.join('a')).match(/^\+ .*/gm)).toEqual(['+ drbdadm adjust r0']);
  expect((await machines.must('a', 'drbdadm', 'get-gi', 'r0:b')).slice(0, 16)).toBe(uuids.slice(0, 16));

  await machines.must('a', 'udrbd', 'init', '--from=r0.res', ...machines.node('d'), '--output=2.res');
  for (const host of 'abcd') await machines.join(host, '2.res');
  await machines.untilUpToDate('d', 3);
  expect(await machines.refusal('a', 'r0.res')).toContain('is newer (revision 2)');

  await machines.must('a', 'drbdadm', 'down', 'r0');
  await machines.must('b', 'udrbd', 'init', '--from=2.res', '--remove=a', '--output=3.res');
  expect(await machines.join('b', '3.res')).toContain('+ drbdsetup forget-peer r0 0');
  for (const host of 'cd') await machines.join(host, '3.res');
  // Had a kept its vote, b and the tiebreaker would not be enough.
  await machines.must('d', 'drbdadm', 'down', 'r0');
  await machines.must('b', 'drbdadm', 'primary', 'r0');
});

test('three nodes that join at once agree on one UUID', async () => {
  await machines.init('abc', '--size=16M');
  await Promise.all([...'abc'].map((host) => machines.join(host, '--wait=60', 'r0.res')));
  for (const host of 'abc') await machines.untilUpToDate(host, 3);
  const pairs = [
    ['a', 'b'],
    ['b', 'c'],
    ['c', 'a'],
  ] as const;
  const uuids = await Promise.all(
    pairs.map(([host, peer]) => machines.must(host, 'drbdadm', 'get-gi', `r0:${peer}`)),
  );
  expect(new Set(uuids.map((text) => text.slice(0, 16))).size).toBe(1);
});

const asRoot = process.geteuid?.() === 0 && fs.existsSync('/dev/loop-control') ? test : test.skip;

asRoot('a wrong address of this node, and one of a peer, are named', async () => {
  const nodes = ['--node=a=192.0.2.1', '--node=b=192.0.2.2', `--disk=${machines.disk('a')}`];
  await machines.must('a', 'udrbd', 'init', 'r0', ...nodes, '--size=16M');
  const script =
    'ip link set lo up; udrbd join r0.res; ip address add 192.0.2.1/32 dev lo; udrbd join r0.res';
  const { status, output } = await machines.on('a', 'unshare', '--net', 'sh', '-c', script);
  expect(status).toBe(1);
  expect(output).toMatch(/192.0.2.1 is not an address of this machine[^]*b cannot be reached at 192.0.2.2:/);
});

asRoot('the file system on a block device is kept, and reaches the other node', async () => {
  fs.mkdirSync(machines.file('files'));
  fs.writeFileSync(machines.file('files/note'), 'kept');
  await machines.must('a', 'truncate', '-s32M', machines.disk('a'), machines.disk('b'));
  const loop = (await machines.must('a', 'losetup', '--find', '--show', machines.disk('a'))).trim();
  try {
    await machines.must('a', 'mkfs.ext4', '-q', '-d', 'files', loop, '30M');
    const a = [`--node=a=${machines.address('a')}`, `--disk=a=${loop}`];
    await machines.must('a', 'udrbd', 'init', 'r0', `--port=${PORT}`, ...a, ...machines.node('b'));
    expect(await machines.refusal('a', 'r0.res')).toContain('(ext4)');
    for (const host of 'ab') await machines.join(host, '--data-on=a', 'r0.res');
    await machines.untilUpToDate('b', 2);
    expect(await machines.must('b', 'debugfs', '-R', 'cat /note', machines.disk('b'))).toBe('kept');
  } finally {
    spawnSync('losetup', ['-d', loop]);
  }
});
