import { Machines, PORT } from '../udrbd/machines';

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
