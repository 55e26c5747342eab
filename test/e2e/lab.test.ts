import fs from 'node:fs';
import path from 'node:path';
import { until } from '../until';
import { daemonsBelow } from './cluster';
import { LabUser } from './lab-user';

const user = new LabUser();
const { folder } = user;
const dir = path.join(folder, 'lab');
afterEach(() => expect(daemonsBelow(folder)).toEqual([]));
afterAll(() => user.leave());

test('up, exec, status, down', async () => {
  const up = await user.attempt('up', '--hosts', '3', '--size', '8M', '--dir', dir);
  expect(`${up.code} ${up.text}`).toMatch(/^0 Hosts: alpha beta gamma\./);
  const status = await user.attempt('exec', '--dir', dir, 'alpha', '--', 'drbdadm', 'status');
  expect(status.code).toBe(0);
  expect(status.text).toMatch(
    /r0 role:Secondary\n {2}disk:UpToDate open:no\n {2}beta role:Secondary\n {4}peer-disk:UpToDate\n {2}gamma role:Secondary\n {4}peer-disk:UpToDate/,
  );
  expect((await user.attempt('exec', '--dir', dir, 'beta', '--', 'sh', '-c', 'exit 7')).code).toBe(7);
  expect(await user.attempt('exec', '--dir', dir, 'delta', 'true')).toMatchObject({
    code: 1,
    text: `udrbd: There is no host 'delta' in the lab in ${dir}. Its hosts are: alpha beta gamma\n`,
  });
  expect((await user.attempt('status', '--dir', dir)).text).toMatch(
    /alpha 127\.[\d.]+:7788 daemon \d+\n {2}r0 role/,
  );
  expect(await user.attempt('down', '--dir', dir)).toEqual({ code: 0, text: '' });
  expect(fs.readdirSync(folder)).toEqual([]);
  expect((await user.attempt('status', '--dir', dir)).text).toMatch(/There is no lab in/);
});

test('interrupted while coming up, nothing is left', async () => {
  const up = user.start(['up', '--dir', dir]);
  await until('a daemon runs', () => daemonsBelow(folder).length > 0);
  up.child.kill('SIGINT');
  expect(await up.status).toBe(130);
  expect(fs.readdirSync(folder)).toEqual([]);
});
