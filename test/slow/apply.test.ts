/** `apply` and `remove` on hosts of this machine. A script stands for ssh; test/clients has the real one. */
import fs from 'node:fs';
import { Machines } from '../udrbd/machines';

let machines: Machines;
beforeEach(async () => {
  machines = await Machines.make();
  const ssh = `#!/bin/sh
    [ ! -e "$2.off" ] || { echo 'No route to host' >&2; exit 255; }
    export __DRBD_NODE__=$2 UDRBD_RUN_DIR=$PWD/run-$2 UDRBD_CONFIG=$PWD/$2/drbd.conf UDRBD_DEVICE_DIR=$PWD/dev-$2
    request=$(cat)
    case $request in *'"step":"'$(cat "$2.cut" 2>/dev/null)'"'*) exit 255 ;; esac
    printf %s "$request" | $3`;
  fs.writeFileSync(machines.file('ssh'), ssh, { mode: 0o755 });
  // So that their daemons are ended.
  for (const host of 'bcd') await machines.must(host, 'true');
});
afterEach(() => machines.destroy());

const typed = (line: string): string[] => ['UDRBD_SSH=./ssh', 'udrbd', ...line.split(' ')];
const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
async function refusal(line: string): Promise<string> {
  const { status, output } = await machines.on('a', 'sh', '-c', 'env "$@" </dev/null', 'sh', ...typed(line));
  expect([status, output]).toEqual([1, expect.stringContaining('udrbd: ')]);
  return output;
}
async function change(words: string): Promise<string> {
  await udrbd(`init --from r0 ${words}`);
  return udrbd('apply --yes r0.res');
}
const has = (name: string): boolean => fs.existsSync(machines.file(name));

test('nothing changes before all nodes are ready and the user agrees; a cut run is finished by the next', async () => {
  await machines.init('abc', '--size=16M');
  await machines.must('b', 'mkfs.ext4', '-q', 'b.img', '8M');
  await machines.must('c', 'mkfs.ext4', '-q', 'c.img', '8M');
  expect(await refusal('apply --yes r0.res')).toMatch(/b: .*\(ext4\)[^]*c: .*\(ext4\)/);
  expect(await refusal('apply --data-on=b r0.res')).toMatch(/c +DESTROYS DATA: overwrite[^]*give --yes/);
  expect(['a', 'b', 'c', 'a.img'].filter(has)).toEqual([]);

  fs.writeFileSync(machines.file('b.cut'), 'set-up');
  expect(await refusal('apply --yes --data-on=b r0.res')).toContain('again to continue');
  fs.rmSync(machines.file('b.cut'));
  expect(await udrbd('apply --yes --data-on=b r0.res')).toContain('r0 is ready');
  await machines.must('a', 'cmp', '-n', '8M', 'b.img', 'c.img');
  expect(await udrbd('apply r0')).toContain('There is nothing to change.');

  await udrbd('remove --yes r0');
  expect(['a', 'b', 'c'].flatMap((host) => fs.readdirSync(machines.file(host, 'drbd.d')))).toEqual([]);
  await machines.must('a', 'e2fsck', '-n', 'a.img');
}, 240_000);

test('grown disks are equal, also after a run that was cut short, and no disk is Inconsistent meanwhile', async () => {
  await machines.init('abc', '--size=16M');
  await udrbd('apply --yes r0.res');
  await machines.must('a', 'drbdadm', 'primary', 'r0');
  const write = [
    '-f',
    'raw',
    '-c',
    'write -P 7 0 15M',
    `nbd+unix:///?socket=${machines.file('run-a/drbd0.sock')}`,
  ];
  await machines.must('a', 'qemu-io', ...write);
  // As a logical volume grows into what others have left.
  fs.appendFileSync(machines.disk('a'), Buffer.alloc(16 << 20, 'a'));
  fs.appendFileSync(machines.disk('b'), Buffer.alloc(24 << 20, 'b'));
  await udrbd('init --from r0 --size=32M');
  fs.writeFileSync(machines.file('c.cut'), 'grow-disk');
  expect(await refusal('apply --yes r0.res')).toContain('again to continue');
  fs.rmSync(machines.file('c.cut'));
  await udrbd('apply --yes r0.res');

  const [, kib] = /size:(32\d\d\d) /.exec(await machines.must('b', 'drbdsetup', 'status', '-vs')) ?? [];
  const expected = Buffer.alloc(Number(kib) * 1024).fill(7, 0, 15 << 20);
  for (const host of 'abc') {
    expect(expected.compare(fs.readFileSync(machines.disk(host)), 0, expected.length)).toBe(0);
    const log = fs.readFileSync(machines.file(`run-${host}/drbdd.log`), 'utf8');
    expect(log).not.toContain('UpToDate -> Inconsistent');
  }
  expect(fs.statSync(machines.disk('c')).blocks * 512).toBeLessThan(20 << 20);
  expect(await udrbd('apply r0')).toContain('There is nothing to change.');
}, 240_000);

test('a node that was off catches up on a larger size', async () => {
  await machines.init('ab', `--tiebreaker=c=${machines.address('c')}`, '--size=16M');
  await udrbd('apply --yes r0.res');
  await machines.must('a', 'drbdadm', 'primary', 'r0');
  await machines.must('b', 'drbdadm', 'down', 'r0');
  fs.writeFileSync(machines.file('b.off'), '');
  await udrbd('init --from r0 --size=32M');
  expect(await refusal('apply --yes r0.res')).toContain('--without b');
  expect(await udrbd('apply --yes --without=b r0.res')).toContain('grows only when every node');
  fs.rmSync(machines.file('b.off'));
  await udrbd('apply --yes r0.res');
  expect(await machines.must('b', 'drbdsetup', 'status', '-vs')).toMatch(/size:32\d\d\d /);
  expect(await change(`--disk=b=${machines.disk('other')}`)).toContain('b: + drbdadm detach r0');
  await udrbd('remove --yes --delete-data r0');
  expect(['a.img', 'b.img', 'other.img'].filter(has)).toEqual(['b.img']);
}, 240_000);
