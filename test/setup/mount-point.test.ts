/** While the file system of `--mount` is not mounted, its folder shows no old files and takes no writes. */
import fs from 'node:fs';
import { testWith } from '../e2e/device-lab';
import { type Machines } from './machines';
import { machinesWithSsh, typed } from './over-ssh';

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
