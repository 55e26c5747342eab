/** Software that creates its own resources, on the empty hosts of a lab. One lab plays it all. */
import fs from 'node:fs';
import path from 'node:path';
import { block } from '../e2e/lab-driver';
import { LabUser } from '../e2e/lab-user';

const user = new LabUser();
const diskOf = (host: string) => path.join(user.folder, `${host}.img`);
const drbdadm = (host: string, ...words: string[]) => user.must('exec', host, '--', 'drbdadm', ...words);
const refusal = async (...words: string[]) => {
  const { code, text } = await user.attempt(...words);
  return `${code} ${text}`;
};

beforeAll(async () => {
  await user.must('up', '--resources', '0');
  const told = await user.must('exec', 'beta', '--', 'printenv', 'UDRBD_LAB', 'UDRBD_HOSTS', 'UDRBD_ADDRESS');
  const [lab = '', all = '', own] = told.split('\n');
  const hosts = all.split(' ').map((word) => word.split('='));
  expect(hosts[1]).toEqual(['beta', own]);
  expect(await refusal('status', '--check')).toBe('0 ');
  expect(await refusal('disk', 'beta', 'full')).toMatch(/^1 udrbd: beta has no disk\./);
  const sections = hosts.map(
    ([name = '', address], id) =>
      `on ${name} { node-id ${id}; disk "${diskOf(name)}"; address ${address}:7001; }`,
  );
  for (const [name = ''] of hosts) {
    fs.writeFileSync(diskOf(name), Buffer.alloc(8 << 20));
    fs.writeFileSync(
      path.join(lab, name, 'drbd.d/v1.res'),
      `resource v1 { device minor 0; meta-disk internal; net { ping-timeout 50; } ${sections.join(' ')} }`,
    );
    await drbdadm(name, 'create-md', 'v1');
    await drbdadm(name, 'up', 'v1');
  }
  await user.until('connection=Connected');
  await drbdadm('alpha', 'new-current-uuid', '--clear-bitmap', 'v1/0');
  await user.until('disk=UpToDate', 'peer-disk=UpToDate');
});
afterAll(() => user.leave(''));

test('wait takes the words of the status, and refuses what cannot occur', async () => {
  await user.until('quorum=yes', 'quorum=true', 'suspended=no', 'blocked=no', 'alpha.beta.role=Secondary');
  const wait = (condition: string) => refusal('wait', '--timeout', '10ms', '--for', condition);
  expect(await wait('alpha.quorum!=yes')).toMatch(/^1 .*quorum is yes everywhere/);
  expect(await wait('disk!=Uptodate')).toMatch(/^1 udrbd: disk is never 'Uptodate'\. It can be .*UpToDate/);
  expect(await wait('qorum!=no')).toMatch(/^1 .*no field 'qorum'\. Did you mean 'quorum'/);
});

test('a disk hangs until it is mended', async () => {
  const client = await user.open('alpha');
  await client.write(0, block(1));
  await user.must('disk', 'beta', 'hang', 'v1');
  let isDone = false;
  const write = client.write(0, block(2)).then(() => (isDone = true));
  await user.until('beta.hangs=yes', 'beta.unacked!=0');
  expect([isDone, fs.readFileSync(diskOf('beta'))[0]]).toEqual([false, 1]);
  await user.must('disk', 'beta', 'mend');
  await write;
  await client.close();
  expect(fs.readFileSync(diskOf('beta'))[0]).toBe(2);
});

test('a disk that the lab did not make fails, and can be named after it was detached', async () => {
  await user.must('disk', 'beta', 'fail-writes', 'v1/0');
  await user.write('alpha', 0, block(3));
  await user.until('beta.disk=Diskless', 'alpha.peer-disk=Diskless');
  expect(await refusal('status', '--check')).not.toContain('peer-disk');
  expect(await refusal('disk', 'beta', 'mend', 'v2')).toMatch(/^1 .*no disk for v2\. It has: v1\/0\./);
  await user.must('disk', 'beta', 'mend', 'v1/0');
  await drbdadm('beta', 'attach', 'v1');
  await user.until('disk=UpToDate', 'replication=Established');
});

test('it loses its unflushed writes with the power, and a host that is off meets no condition', async () => {
  const client = await user.open('alpha');
  await client.write(0, block(4));
  await client.flush();
  await client.write(0, block(5));
  await user.must('power-off', 'alpha');
  await client.close();
  expect(fs.readFileSync(diskOf('alpha'))[0]).toBe(4);
  expect(await refusal('wait', '--timeout', '10ms', '--for', 'disk=UpToDate')).toMatch(/^1 .*alpha is off/);
  await user.must('power-on', 'alpha');
  await user.until('disk=UpToDate', 'replication=Established');
  expect(await user.must('logs')).toMatch(/^alpha: [^]*^beta: [^]*^alpha: /m);
});

test('a link that a resource goes around is not reported as cut', async () => {
  await user.must('add', 'gamma');
  const setup = (...words: string[]) => user.must('exec', 'gamma', '--', 'drbdsetup', ...words);
  await setup('new-resource', 'v2', '0');
  await setup('new-peer', 'v2', '1', '--_name=alpha');
  await setup('new-path', 'v2', '1', '127.0.0.1:7002', '127.0.0.1:7003');
  expect(await refusal('cut', 'gamma', 'alpha')).toMatch(
    /^1 udrbd: v2 on gamma reaches alpha at 127\.0\.0\.1,/,
  );
  await user.must('remove', 'gamma');
  const [lab] = JSON.parse(await user.must('list', '--json')) as { hosts: { name: string }[] }[];
  expect(lab?.hosts.map(({ name }) => name)).toEqual(['alpha', 'beta']);
});

test('the help gives defaults as one types them, and a wrong value of an option is named', async () => {
  const help = async (command: string) => (await user.must(command, '--help')).replace(/\s+/g, ' ');
  expect(await help('disk')).toContain('(default: 100ms)');
  expect(await help('wait')).toContain('(default: 60s)');
  expect(await help('up')).toContain('(default: 64M)');
  expect(await refusal('run', '--option', 'quorum=mayority', 'true')).toMatch(
    /^1 udrbd: The value in 'quorum=mayority'/,
  );
});
