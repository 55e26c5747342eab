/** A running daemon notices that its backing file is gone, and detaches it unless it is the last copy. */
import fs from 'node:fs';
import { until } from '../until';
import { type Machines } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

let machines: Machines;
const logOf = (host: string): string => fs.readFileSync(machines.file(`run-${host}/drbdd.log`), 'utf8');
const diskOf = async (host: string): Promise<string | undefined> =>
  (await machines.must(host, 'drbdadm', 'dstate', 'r0')).split('/')[0];

beforeEach(async () => {
  machines = await machinesWithSsh();
  await machines.init('ab', '--size=16M');
  await machines.must('a', 'env', ...typed('apply --yes r0.res'));
});
afterEach(() => machines.destroy());

// Whichever comes first notices a shortened file: the periodic look, or any I/O, such as a late write of the meta-data.
test.each([
  ['was shortened', 'truncate -s 8M b.img', 'b.img: the file was shortened from 16777216 to 8388608 bytes'],
  [
    'was replaced by another file',
    'cp b.img copy; mv copy b.img',
    'b.img was replaced by another file. Detaching',
  ],
])('a file that %s is detached', async (_, script, cause) => {
  await machines.must('b', 'sh', '-ec', script);
  await until('the disk is detached', async () => (await diskOf('b')) === 'Diskless');
  expect(logOf('b')).toContain(cause);
  expect(await diskOf('a')).toBe('UpToDate');
});

test('of files that are all deleted at once, one stays attached and is reported', async () => {
  for (const host of 'ab') fs.rmSync(machines.disk(host));
  const keeper = (): string | undefined =>
    [...'ab'].find((host) => logOf(host).includes('was deleted. It stays attached'));
  await until('one node keeps its disk', () => keeper() !== undefined);
  expect([await diskOf('a'), await diskOf('b')].map(String).sort()).toEqual(['Diskless', 'UpToDate']);
  expect(await machines.must(keeper() ?? '', 'drbdadm', 'why', 'r0')).toContain('disk deleted or moved');
});
