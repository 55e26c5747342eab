/** `udrbd lab run`: a lab for one command, gone whatever happens. */
import fs from 'node:fs';
import path from 'node:path';
import { until } from '../until';
import { daemonsBelow } from './cluster';
import { endOf, LabUser } from './lab-user';

const user = new LabUser();
afterAll(() => user.leave());
const runs = (): readonly string[] =>
  fs.readdirSync(user.folder).filter((name) => name.startsWith('udrbd-run-'));

test('a command finds the lab, its exit code is that of the run, and what is left tells what happened', async () => {
  const kept = path.join(user.folder, 'kept');
  const script = `set -e
    udrbd lab exec alpha -- drbdadm primary r0
    udrbd lab kill alpha
    udrbd lab exec beta -- drbdadm primary --force r0
    udrbd lab start alpha
    udrbd lab wait --for disk=UpToDate --for beta.role=Primary
    exit 5`;
  const { code, text } = await user.attempt('run', '--artifacts', kept, '--', 'sh', '-c', script);
  expect(`${code} ${text}`).toMatch(/^5 /);
  const read = (name: string): string => fs.readFileSync(path.join(kept, name), 'utf8');
  expect(fs.readdirSync(kept).sort()).toEqual(
    ['alpha.events', 'alpha.log', 'beta.events', 'beta.log', 'drbd.conf', 'status.json'].sort(),
  );
  expect(read('beta.events')).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]+\S* change resource name:r0 role:Primary/m);
  expect(read('alpha.log')).toMatch(/drbdd \S+ serves alpha/);
  expect(JSON.parse(read('status.json'))).toMatchObject({ hosts: [{ name: 'alpha' }, { name: 'beta' }] });
  expect(runs()).toEqual([]);
});

test('a handler knows the lab, its host and its device', async () => {
  const said = path.join(user.folder, 'said');
  const handler = `handlers.disconnected=echo $UDRBD_LAB $__DRBD_NODE__ $UDRBD_DEVICE >>${said}`;
  const command = `udrbd lab kill beta; until [ -s ${said} ]; do sleep 0.1; done; echo $UDRBD_LAB`;
  const { code, text } = await user.attempt('run', '--option', handler, '--', 'sh', '-c', command);
  const [lab = ''] = text.split('\n').slice(-2);
  expect(code).toBe(0);
  expect(fs.readFileSync(said, 'utf8')).toBe(
    `${lab} alpha nbd+unix:///?socket=${lab}/alpha/run/drbd0.sock\n`,
  );
});

test('jobs run side by side, and one that is killed leaves nothing either', async () => {
  const marks = ['one', 'two'].map((name) => path.join(user.folder, name));
  const jobs = marks.map((mark) =>
    user.start([
      'run',
      '--hosts',
      '1',
      '--',
      'sh',
      '-c',
      `udrbd lab exec alpha drbdadm role r0 >"${mark}"; exec sleep 60`,
    ]),
  );
  await until('both see their own host', () =>
    marks.every((mark) => fs.existsSync(mark) && fs.statSync(mark).size > 0),
  );
  expect(runs()).toHaveLength(2);
  jobs[0]?.child.kill('SIGKILL');
  jobs[1]?.child.kill('SIGTERM');
  expect(await jobs[1]?.status).toBe(143);
  await until('the labs are gone', () => runs().length === 0 && daemonsBelow(user.folder).length === 0);
});

test('what cannot be is said in one sentence, and what is not there is taken down without a word', async () => {
  const nohome = { HOME: '/proc/nohome', XDG_STATE_HOME: '' };
  const up = await endOf(user.start(['up'], nohome));
  expect(up).toEqual({
    code: 1,
    text: expect.stringMatching(/^udrbd: Cannot create a lab in \/proc\/nohome\/[^\n]*--dir\.\n$/) as string,
  });
  expect(await endOf(user.start(['down'], nohome))).toEqual({ code: 0, text: '' });
  expect(await user.attempt('down', 'nothing')).toEqual({ code: 0, text: '' });
  expect(await user.attempt('run', '--hosts', '1', '--', 'no-such-program')).toEqual({
    code: 127,
    text: 'udrbd: no-such-program: command not found\n',
  });
  expect(await user.attempt('status', 'nothing')).toEqual({
    code: 1,
    text: "udrbd: There is no lab 'nothing': 'udrbd lab up nothing' makes one.\n",
  });
});
