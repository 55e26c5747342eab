/** What another user may have put next to a resource file is neither read nor written. */
import fs from 'node:fs';
import { Machines } from './machines';

const asRoot = process.geteuid?.() === 0 ? test : test.skip;
const STRANGER = 65534;

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
});
afterEach(() => machines.destroy());

async function refusal(...words: readonly string[]): Promise<string> {
  const { status, output } = await machines.on('a', 'udrbd', ...words);
  expect(status).toBe(1);
  return output;
}

asRoot("a stranger's file or link gets no secret, and gives no certificate", async () => {
  await machines.init('ab', '--size=16M', '--tls');
  fs.writeFileSync(machines.file('other'), 'precious');
  for (const name of ['r0.res.old', 'r0.res.new', 'r0-ca.key.old']) {
    fs.symlinkSync(machines.file('other'), machines.file(name));
    fs.lchownSync(machines.file(name), STRANGER, STRANGER);
    expect(await refusal('init', '--from=r0.res', '--size=32M')).toContain(`${name} belongs to user`);
    fs.rmSync(machines.file(name));
  }
  expect(fs.readFileSync(machines.file('other'), 'utf8')).toBe('precious');
  expect(fs.readdirSync(machines.folder).filter((name) => name.endsWith('.old'))).toEqual([]);

  fs.chownSync(machines.file('r0.ca.pem'), STRANGER, STRANGER);
  for (const words of [
    ['init', '--from=r0.res'],
    ['join', 'r0.res'],
  ])
    expect(await refusal(...words)).toContain('r0.ca.pem belongs to user');
  await machines.must('a', 'env', `SUDO_UID=${STRANGER}`, 'udrbd', 'init', '--from=r0.res');
});

test('modes do not depend on the umask', async () => {
  const words = [...machines.node('a'), ...machines.node('b'), '--size=16M', '--output=new/r0.res'];
  const script =
    'umask 0; udrbd init r0 "$@"; udrbd join new/r0.res >&2; find . ! -type l ! -type s -perm /022';
  expect(await machines.must('a', 'sh', '-ec', script, 'sh', ...words)).not.toMatch(/^\.\//m);
});
