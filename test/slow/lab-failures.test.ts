/** Hosts, links and disks of a lab fail by command, while connections are open; without root. One lab plays it all. */
import { block } from '../e2e/lab-driver';
import { LabUser } from '../e2e/lab-user';

const user = new LabUser();
beforeAll(async () => {
  // Silence is noticed after seconds; on a busy machine an answer may take one.
  await user.must(
    'up',
    '--hosts',
    '3',
    '--size',
    '8M',
    '--option',
    'ping-int=1',
    '--option',
    'ping-timeout=30',
    '--option',
    'quorum=majority',
  );
});
afterAll(() => user.leave(''));

const firstBytes = async (host: string, count: number): Promise<readonly (number | undefined)[]> => {
  const bytes = await user.read(host, 0, count * 4096);
  return Array.from({ length: count }, (_, index) => bytes[index * 4096]);
};
const well = ['disk=UpToDate', 'replication=Established'];

test('a link is cut: both ends notice, quorum holds, and it heals', async () => {
  expect(await user.attempt('status', '--check')).toEqual({ code: 0, text: '' });
  await user.must('cut', 'alpha', 'beta');
  await user.until('alpha.beta.connection=Connecting', 'beta.alpha.connection=Connecting');
  // Both pings run out at about the same time. The slower node may hear of the loss by way of gamma first.
  const logs = user.log('alpha') + user.log('beta');
  const causes = logs.match(
    /r0 (alpha|beta): (PingAck did not arrive in time|The peer reaches us only by way)/g,
  );
  expect(causes).toEqual([expect.stringMatching(/^r0 beta/), expect.stringMatching(/^r0 alpha/)]);
  expect(causes).toContainEqual(expect.stringMatching(/PingAck/));
  const { code, text } = await user.attempt('status', '--check');
  expect(`${code} ${text}`).toMatch(
    /^1 [^]*alpha: connection is Connecting\n[^]*alpha -> beta: cut\nbeta -> alpha: cut\n$/,
  );
  await user.must('heal', 'alpha', 'beta');
  await user.until(...well);
  expect(await user.attempt('status', '--check')).toEqual({ code: 0, text: '' });
});

test('a partition leaves the smaller side without quorum', async () => {
  await user.must('partition', 'alpha', 'beta', '/', 'gamma');
  await user.until('gamma.quorum=false', 'alpha.quorum=true', 'beta.quorum=true');
  expect((await user.attempt('exec', 'gamma', '--', 'drbdadm', 'primary', 'r0')).code).not.toBe(0);
  await user.must('heal');
  await user.until(...well, 'quorum=true');
});

test('one direction is enough to lose a connection', async () => {
  await user.must('cut', 'beta', 'gamma', '--one-way');
  await user.until('beta.gamma.connection=Connecting');
  await user.must('heal', 'beta');
  await user.until(...well);
});

test('a slow link makes writes slow', async () => {
  await user.must(
    'slow',
    'alpha',
    'beta',
    '--delay',
    '150ms',
    '--jitter',
    '10ms',
    '--rate',
    '20mbit',
    '--loss',
    '0%',
  );
  expect(await user.must('status')).toMatch(
    /alpha -> beta: slow, delay 150ms, jitter 10ms, rate 20mbit, loss 0%\n/,
  );
  const client = await user.open('alpha');
  const began = performance.now();
  await client.write(0, block(1));
  // There and back.
  expect(performance.now() - began).toBeGreaterThan(2 * 140);
  await client.close();
  await user.must('heal');
});

test('power is lost, and with it what was written and not flushed', async () => {
  const client = await user.open('alpha');
  await client.write(0, block(2));
  await client.flush();
  await client.write(4096, block(3));
  // All at once: nobody is left who has it.
  await user.must('power-off', 'alpha', 'beta', 'gamma');
  await client.close();
  expect((await user.attempt('exec', 'alpha', 'true')).text).toMatch(
    /^udrbd: alpha is off: 'udrbd lab start alpha'/,
  );
  await user.must('start', 'alpha', 'beta', 'gamma');
  await user.until(...well);
  expect(await firstBytes('beta', 2)).toEqual([2, 0]);
});

test('peers miss a host that loses its power, and one that is killed', async () => {
  await user.must('power-off', 'gamma');
  await user.until('alpha.gamma.connection=Connecting');
  expect(user.log('alpha')).toMatch(/r0 gamma: PingAck did not arrive in time/);
  await user.must('start', 'gamma');
  await user.until(...well);
  await user.must('kill', 'gamma');
  await user.until('alpha.gamma.connection=Connecting');
  await user.must('start', 'gamma');
  await user.until(...well);
});

test('a frozen host keeps its connections open and answers nothing', async () => {
  await user.must('stop', 'beta');
  await user.until('alpha.beta.connection=Connecting', 'beta.state=stopped');
  expect((await user.attempt('exec', 'beta', 'true')).text).toMatch(
    /^udrbd: beta is stopped: 'udrbd lab continue beta'/,
  );
  await user.must('continue', 'beta');
  await user.until(...well);
});

test('a disk that is mended while its host is frozen works when the host goes on', async () => {
  await user.must('disk', 'beta', 'fail-writes');
  await user.write('alpha', 0, block(3));
  await user.until('beta.disk=Diskless', 'alpha.beta.peer-disk=Diskless');
  await user.must('stop', 'beta');
  await user.must('disk', 'beta', 'mend');
  await user.must('continue', 'beta');
  await user.until('connection=Connected');
  await user.must('exec', 'beta', '--', 'drbdadm', 'attach', 'r0');
  await user.until(...well);
});

test('a disk fails to write, is mended and attached again', async () => {
  await user.must('disk', 'beta', 'fail-writes');
  await user.write('alpha', 0, block(4));
  await user.until('beta.disk=Diskless', 'alpha.beta.peer-disk=Diskless');
  expect((await user.attempt('status', '--check')).text).toMatch(/beta: disk: writes fail\n/);
  await user.must('disk', 'beta', 'mend');
  await user.must('exec', 'beta', '--', 'drbdadm', 'attach', 'r0');
  await user.until(...well);
});

test('a disk is slow, is full, and fails to read', async () => {
  const write = async (fill: number): Promise<number> => {
    const client = await user.open('alpha');
    const began = performance.now();
    await client.write(0, block(fill));
    await client.close();
    return performance.now() - began;
  };
  const mend = async (host: string): Promise<void> => {
    await user.must('disk', host, 'mend');
    await user.must('exec', host, '--', 'drbdadm', 'attach', 'r0');
    await user.until(...well);
  };
  await user.must('disk', 'gamma', 'slow', '--delay', '300ms');
  expect(await write(5)).toBeGreaterThan(290);
  await user.must('disk', 'gamma', 'mend');
  await user.must('disk', 'gamma', 'full', 'r0/0');
  await write(4);
  await user.until('gamma.disk=Diskless');
  await mend('gamma');
  await user.must('disk', 'alpha', 'fail-reads');
  // A peer has it.
  expect(await firstBytes('alpha', 1)).toEqual([4]);
  await user.until('alpha.disk=Diskless');
  await mend('alpha');
});

test('a disk that lies about flushes loses flushed data with its power', async () => {
  await user.must('exec', 'beta', '--', 'drbdadm', 'down', 'r0');
  await user.must('exec', 'gamma', '--', 'drbdadm', 'down', 'r0');
  await user.must('exec', 'alpha', '--', 'drbdsetup', 'resource-options', 'r0', '--quorum=off');
  await user.must('disk', 'alpha', 'lie-about-flushes');
  const client = await user.open('alpha');
  await client.write(4096, block(5));
  await client.flush();
  await user.must('power-off', 'alpha');
  await client.close();
  await user.must('disk', 'alpha', 'mend');
  await user.must('start', 'alpha');
  await user.must('exec', 'beta', '--', 'drbdadm', 'up', 'r0');
  await user.must('exec', 'gamma', '--', 'drbdadm', 'up', 'r0');
  await user.until(...well);
  expect(await firstBytes('alpha', 2)).toEqual([4, 0]);
});
