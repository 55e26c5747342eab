/** `udrbd init --from RESOURCE --new-secret`, on hosts of this machine. */
import fs from 'node:fs';
import { type Machines } from '../setup/machines';
import { machinesWithSsh, typed } from '../setup/over-ssh';
import { until } from '../until';

jest.setTimeout(900_000);

let machines: Machines;
beforeAll(async () => {
  machines = await machinesWithSsh();
});
afterAll(() => machines.destroy());

const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
const installed = (host: string): string => fs.readFileSync(machines.file(host, 'drbd.d', 'r0.res'), 'utf8');
const secretOf = (host: string): string => /shared-secret "(\w+)"/.exec(installed(host))?.[1] ?? 'none';

test('the link stays, apply still knows its disks, a new node joins, and the old secret opens nothing', async () => {
  await machines.init('ab', '--size=16M', '--timeouts=long');
  await udrbd('apply --yes r0.res');
  const old = secretOf('a');
  await udrbd('init --from r0 --new-secret');
  expect(await udrbd('apply --yes r0.res')).not.toContain(old);
  expect(installed('b')).not.toContain(old);
  expect(await machines.must('b', 'drbdsetup', 'show', 'r0')).toContain(secretOf('a'));
  expect(fs.readFileSync(machines.file('run-a', 'drbdd.log'), 'utf8')).not.toContain('conn( Connected ->');

  await machines.must('b', 'drbdadm', 'disconnect', 'r0');
  await machines.must('b', 'drbdsetup', 'net-options', 'r0', '0', `--shared-secret=${old}`);
  await machines.must('b', 'drbdsetup', 'connect', 'r0', '0');
  const why = async (): Promise<string> => (await machines.on('b', 'drbdadm', 'why', 'r0')).stdout;
  await until('it is refused', async () => /shared-secret\s+is\s+not\s+the\s+same/.test(await why()));

  await machines.must('b', 'drbdadm', 'down', 'r0');
  await udrbd(`init --from r0 --new-secret ${machines.node('c').join(' ')}`);
  expect(await udrbd('apply --yes r0.res')).not.toContain('DESTROYS');
  await machines.untilUpToDate('c', 3);
  await udrbd('remove --yes --delete-data r0');
  expect(fs.existsSync(machines.disk('b'))).toBe(false);
});
