/** `apply` and `remove` while some nodes still have 0.3.0, typed on a node of either version. */
import fs from 'node:fs';
import { buildRelease, LAST_RELEASE } from '../earlier-release';
import { type Machines } from '../setup/machines';
import { machinesWithSsh, typed } from '../setup/over-ssh';

let machines: Machines;
afterAll(() => machines.destroy());

const udrbd = (host: string, line: string): Promise<string> => machines.must(host, 'env', ...typed(line));
const installed = (host: string): string => `${host}/drbd.d/r0.res`;
const change = async (host: string, words: string): Promise<string> => {
  fs.rmSync(machines.file('r0.res'), { force: true });
  await udrbd(host, `init --from r0 ${words}`);
  return udrbd(host, 'apply --yes r0.res');
};
async function expectOn(hosts: string, shown: RegExp): Promise<void> {
  for (const host of hosts) {
    expect(await machines.must(host, 'drbdsetup', 'show')).toMatch(shown);
    await machines.untilUpToDate(host, hosts.length);
  }
}

test('nodes are added, changed, grown and removed', async () => {
  machines = await machinesWithSsh();
  const earlier = machines.file('earlier');
  fs.mkdirSync(earlier);
  await buildRelease(LAST_RELEASE, earlier);
  for (const host of 'ac') fs.symlinkSync(`${earlier}/bin`, machines.file(`bin-${host}`));

  await machines.init('abc', '--size=16M');
  expect(await udrbd('a', 'apply --yes r0.res')).toContain('r0 is ready');
  expect(await udrbd('b', 'apply r0')).toContain('There is nothing to change.');
  expect(await udrbd('a', 'apply r0')).toContain('There is nothing to change.');

  await change('b', '--option=max-buffers=8000');
  await expectOn('abc', /max-buffers\s+8000/);
  await change('b', `--size=20M ${machines.node('d').join(' ')}`);
  await expectOn('abcd', /_peer_node_id 3|node-id\s+3/);
  for (const host of 'abcd') expect(fs.statSync(machines.disk(host)).size).toBe(20 << 20);

  await change('b', '--remove=c');
  expect(await machines.must('c', 'drbdsetup', 'show')).not.toContain('r0');

  await udrbd('b', 'remove --yes --delete-data r0');
  expect(
    [...'abd'].flatMap((host) => [machines.file(installed(host)), machines.disk(host)]).filter(fs.existsSync),
  ).toEqual([]);

  // With a file of 0.3.0.
  for (const name of ['r0.res', 'c.img']) fs.rmSync(machines.file(name));
  await machines.init('ab', '--size=16M');
  await udrbd('b', 'apply --yes r0.res');
  await change('a', machines.node('d').join(' '));
  await expectOn('abd', /quorum\s+majority/);
  await udrbd('a', 'remove --yes r0');
  expect(await machines.must('b', 'drbdsetup', 'show')).not.toContain('r0');
}, 900_000);
