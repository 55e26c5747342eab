/** Two nodes as `init` makes them: a fail-over needs no force, and a node that boots alone serves no data that may be old. */
import fs from 'node:fs';
import { dropDaemons } from '../../src/lab/daemons';
import { until } from '../until';
import { type Machines } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

let machines: Machines;
afterEach(() => machines.destroy());

const drbdadm = (host: string, ...words: string[]): Promise<string> =>
  machines.must(host, 'drbdadm', ...words, 'r0');
const isPromoted = async (host: string): Promise<boolean> =>
  (await machines.on(host, 'drbdadm', 'primary', 'r0')).status === 0;
const untilShows = (host: string, wanted: RegExp): Promise<void> =>
  until(`${host} shows ${wanted}`, async () => wanted.test(await drbdadm(host, 'dstate')));

async function crash(host: string): Promise<void> {
  fs.writeFileSync(machines.file(`run-${host}/no-restart`), '');
  await dropDaemons([{ runDirectory: machines.file(`run-${host}`) }]);
}

beforeEach(async () => {
  machines = await machinesWithSsh();
  await machines.init('ab', '--size=16M');
  await machines.must('a', 'env', ...typed('apply --yes r0.res'));
  await drbdadm('a', 'primary');
});

test('the survivor is promoted without force, also after its boot; the former Primary waits for it', async () => {
  await crash('a');
  await untilShows('b', /^UpToDate\/(DUnknown|Outdated)/);
  await drbdadm('b', 'primary');
  await crash('b');
  await drbdadm('a', 'adjust');
  expect(await isPromoted('a')).toBe(false);
  await drbdadm('a', 'down');
  await drbdadm('b', 'adjust');
  expect(await isPromoted('b')).toBe(true);
  await drbdadm('a', 'adjust');
  await machines.untilUpToDate('a', 2);
});

test('a Secondary that boots alone is promoted only by force', async () => {
  await crash('b');
  await untilShows('a', /^UpToDate\/Outdated/);
  await crash('a');
  await drbdadm('b', 'adjust');
  expect([await drbdadm('b', 'dstate'), await isPromoted('b')]).toEqual(['Consistent/DUnknown\n', false]);
  await drbdadm('b', 'primary', '--force');
});
