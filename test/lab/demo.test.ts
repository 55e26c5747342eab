import fs from 'node:fs';
import { type Running } from '../running';
import { until } from '../until';
import { daemonsBelow } from '../e2e/cluster';
import { LabUser, program } from '../e2e/lab-user';

const user = new LabUser();
const startDemo = (...options: string[]): Running =>
  user.spawn([process.execPath, program, 'demo', ...options]);
afterEach(() => {
  expect(fs.readdirSync(user.folder)).toEqual([]);
  expect(daemonsBelow(user.folder)).toEqual([]);
});
afterAll(() => user.leave());

test.each([
  ['a configuration of today', [], 'drbdadm primary --force r0'],
  ['that of old tutorials', ['--tutorial'], 'drbdadm -- --overwrite-data-of-peer primary all'],
])('with %s the demo replicates, fails over and leaves nothing behind', async (_, options, promotion) => {
  const demo = startDemo(...options);
  const code = await demo.status;
  expect(`${code} ${demo.output}`).toMatch(/^0 /);
  expect(demo.output).toMatch(/ok all \d+ bytes of the device are the same/);
  expect(demo.output).toMatch(/ok only what had changed was sent: \d+ of \d+ KiB/);
  expect(demo.output).toContain(promotion);
  expect(demo.output).toMatch(/All as it should be/);
  expect(demo.output).not.toMatch(/WRONG/);
});

test('interrupted, it leaves no process and no file', async () => {
  const demo = startDemo();
  await until('a daemon runs', () => daemonsBelow(user.folder).length > 0);
  demo.child.kill('SIGINT');
  expect(await demo.status).toBe(130);
});
