/** While the file system of `--mount` is not mounted, its folder shows no old files and takes no writes. */
import fs from 'node:fs';
import { testWith } from '../e2e/device-lab';
import { type Machines } from './machines';
import { machinesWithSsh, typed } from './over-ssh';
import { mountsFileSystems } from '../mount-turns';

mountsFileSystems();
const onMachine = testWith('mount points', ['mkfs.ext4', 'chattr', 'unshare']);
let machines: Machines;
const sh = (script: string): Promise<string> => machines.must('a', 'sh', '-ec', script);
const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
/** Without chattr's capability, only users other than root are kept out. */
const isLocked = async (): Promise<boolean> =>
  (await machines.on('a', 'mkdir', 'srv/new')).status !== 0 ||
  (await sh('rmdir srv/new; stat -c %a srv')) === '550\n';

async function setUp(): Promise<string> {
  machines = await machinesWithSsh();
  machines.settings = { UDRBD_BLOCK_DEVICES: 'yes' };
  await sh('mkdir -m 750 srv; echo old >srv/account; echo hidden >srv/.dot; chown 7:8 srv');
  await machines.init('ab', '--size=32M', `--mount=${machines.file('srv')}`);
  return udrbd('apply --yes r0.res');
}

afterEach(async () => {
  await machines.on('a', 'sh', '-c', 'umount srv; chattr -i srv');
  for (const host of 'ab') await machines.on(host, 'drbdsetup', 'down', 'r0');
  await machines.destroy();
});

onMachine('the old files are copied, then kept aside, and return when the data are deleted', async () => {
  expect(await setUp()).toMatch(/move the files in \S+srv to \S+srv.before-r0/);
  expect(await sh('mountpoint -q srv; cat srv/account srv/.dot; stat -c %a:%u:%g srv srv.before-r0')).toBe(
    'old\nhidden\n750:7:8\n750:7:8\n',
  );
  expect(await udrbd('apply r0')).toContain('There is nothing to change.');
  expect(await sh('echo new >srv/account; umount srv; ls -A srv; cat srv.before-r0/account')).toBe('old\n');
  expect(await isLocked()).toBe(true);
  await udrbd('remove --yes --delete-data r0');
  expect(await sh('touch srv/new; cat srv/account srv/.dot; stat -c %a srv')).toBe('old\nhidden\n750\n');
  expect(fs.existsSync(machines.file('srv.before-r0'))).toBe(false);
});

onMachine('files that do not fit are refused by apply and by join, before anything is changed', async () => {
  machines = await machinesWithSsh();
  await sh('mkdir srv; head -c 30M /dev/urandom >srv/big');
  await machines.init('ab', '--size=32M', `--mount=${machines.file('srv')}`);
  for (const line of ['apply --yes r0.res', 'join r0.res'])
    expect(await machines.on('a', 'env', ...typed(line))).toMatchObject({
      status: 1,
      output: expect.stringMatching(/take 30(\.\d)? MiB, and the new file system has room for about 2\d/),
    });
  expect(['srv/big', 'a.img'].map((name) => fs.existsSync(machines.file(name)))).toEqual([true, false]);
});

onMachine('a mount that fails after an unfinished restore says so', async () => {
  await setUp();
  await sh('umount srv; head -c 20M a.img >cut.img; drbdadm primary r0');
  expect(await sh('! cat cut.img | udrbd restore --yes --without-checksum r0 - 2>&1')).toContain(
    'partly overwritten',
  );
  await sh('drbdadm secondary r0');
  for (const line of ['apply --yes r0', 'move r0 a'])
    expect(await machines.on('a', 'env', ...typed(line))).toMatchObject({
      status: 1,
      output: expect.stringContaining('a restore has not finished. Repeat it: udrbd restore r0'),
    });
});

onMachine(
  'files below a mounted file system, as 0.2 left them, move aside, and stay there while data exist',
  async () => {
    await setUp();
    await sh('echo new >srv/account; umount srv; chattr -i srv || :; chmod 750 srv');
    await sh(
      'mv srv.before-r0/account srv; rm -r srv.before-r0 ?/drbd.d/r0.mount-point; mount dev-a/drbd0 srv',
    );
    await udrbd('apply --yes r0');
    expect(await sh('cat srv/account srv.before-r0/account; umount srv; ls -A srv')).toBe('new\nold\n');
    expect(await isLocked()).toBe(true);
    await udrbd('remove --yes r0');
    expect(await sh('touch srv/new; ls -A srv; cat srv.before-r0/account')).toBe('new\nold\n');
  },
);
