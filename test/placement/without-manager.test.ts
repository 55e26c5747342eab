/** `status`, `move` and `drain` on real daemons, with a file system that `init --mount` has made. */
import fs from 'node:fs';
import { testWith } from '../e2e/device-lab';
import { mountsFileSystems } from '../mount-turns';
import { Running } from '../running';
import { machinesWithSsh, typed } from '../udrbd/over-ssh';
import { until } from '../until';

mountsFileSystems();

testWith('moves', ['mkfs.btrfs'])('a btrfs moves, unless a process holds it; a node is drained', async () => {
  const machines = await machinesWithSsh();
  machines.settings = { UDRBD_BLOCK_DEVICES: 'yes' };
  // A name that DROP_MOUNTS knows.
  const srv = machines.file('udrbd-dev-0/mnt');
  const udrbd = (line: string) => machines.on('a', 'env', ...typed(line));
  const must = (line: string) => machines.must('a', 'env', ...typed(line));
  const primaries = async () => JSON.parse(await must('status --json')).resources[0].primaries;
  // A test that runs beside this one may have a copy of the mount for a while, as a container would.
  const whenFree = async (line: string): Promise<string> => {
    let output = '';
    await until(
      () => output,
      async () => !/held open by/.test((output = (await udrbd(line)).output)),
      120_000,
    );
    return output;
  };
  let holder: Running | undefined;
  try {
    for (const folder of ['dev-a', 'dev-b', 'udrbd-dev-0/mnt'])
      fs.mkdirSync(machines.file(folder), { recursive: true });
    fs.writeFileSync(`${srv}/file`, 'from before');
    await machines.init(
      'ab',
      '--size=128M',
      '--thin',
      '--timeouts=long',
      `--mount=${srv}`,
      '--filesystem=btrfs',
    );
    await must('apply --yes r0.res');
    await until('healthy', async () => (await udrbd('status --check')).status === 0);

    holder = new Running(['sleep', '300'], { cwd: srv });
    expect(await udrbd('move r0 b')).toMatchObject({
      status: 1,
      output: expect.stringMatching(new RegExp(`On a, sleep \\(pid ${holder.child.pid}.*\\) uses ${srv}\\.`)),
    });
    holder.child.kill();
    await holder.status;

    // As a container would. It keeps no mount of another test.
    const script = `findmnt -rn -o TARGET,SOURCE | while read -r t s; do
      case $s in */drbd[0-9]* | /dev/loop*) [ "$t" = "$0" ] || umount -l "$t" ;; esac; done; echo ready; exec sleep 300`;
    holder = new Running(['unshare', '--mount', '--propagation=private', 'sh', '-c', script, srv]);
    await until('the mount is copied', () => holder?.stdout.includes('ready') === true);
    expect((await udrbd('move r0 b')).output).toMatch(
      new RegExp(
        `\\(pid ${holder.child.pid}, .*mount namespace \\d+\\) has it mounted on ${srv}\\.[^]*It is back on a\\.`,
      ),
    );
    holder.child.kill();
    await holder.status;

    expect(
      await machines.on('b', 'env', '__DRBD_NODE__=renamed', 'drbdadm', 'why', '--check', 'r0'),
    ).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('host name is not in the configuration'),
    });

    expect(await whenFree('drain a')).toContain('a is drained, and can be switched off safely');
    expect([await primaries(), fs.readFileSync(`${srv}/file`, 'utf8')]).toEqual([['b'], 'from before']);
    expect(await udrbd('drain b')).toMatchObject({
      status: 1,
      output: expect.stringContaining('no other node has an UpToDate disk'),
    });
    await must('undrain a');

    await machines.must('b', 'umount', srv);
    expect(await udrbd('status --check')).toMatchObject({
      status: 1,
      output: expect.stringContaining('CRITICAL r0: not mounted'),
    });
    expect(await whenFree('move r0 a')).toContain('r0 runs on a.');
    expect(await primaries()).toEqual(['a']);
  } finally {
    holder?.child.kill();
    await machines.on('a', 'sh', '-c', 'umount -l "$0"; chattr -i "$0"', srv);
    for (const host of 'ab') await machines.on(host, 'drbdsetup', 'down', 'r0');
    await machines.destroy();
  }
});
