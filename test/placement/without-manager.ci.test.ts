/** `status`, `move` and `drain` on real daemons, with a file system that `init --mount` has made. */
import fs from 'node:fs';
import { testWith } from '../e2e/device-lab';
import { copiesMounts } from '../mount-turns';
import { Running } from '../running';
import { machinesWithSsh, typed } from '../setup/over-ssh';
import { until } from '../until';

copiesMounts();

/** Lets go of the other tests' mounts, says so, and lasts until its input ends. */
const OWN_MOUNTS = `findmnt -rn -o TARGET | grep /udrbd- | sort -r | xargs -r umount -l; echo ready; exec cat`;

testWith('moves', ['mkfs.btrfs'])(
  'a btrfs moves, unless a process holds it; a node is drained',
  async () => {
    const machines = await machinesWithSsh();
    machines.settings = { UDRBD_BLOCK_DEVICES: 'yes' };
    // In a mount namespace of its own, which no other test's can copy: a copy would block the moves.
    const space = new Running(['unshare', '--mount', 'sh', '-c', OWN_MOUNTS]);
    await until('the namespace exists', () => space.stdout.includes('ready'));
    const inside = ['nsenter', `--target=${space.child.pid}`, '--mount', 'env', '-C', machines.folder];
    const on = machines.on.bind(machines);
    machines.on = (host, ...words) => on(host, 'env', ...inside, ...words);
    const srv = machines.file('srv');
    const udrbd = (line: string) => machines.on('a', 'env', ...typed(line));
    const must = (line: string) => machines.must('a', 'env', ...typed(line));
    const primaries = async () => JSON.parse(await must('status --json')).resources[0].primaries;
    let holder: Running | undefined;
    try {
      for (const folder of ['dev-a', 'dev-b', 'srv'])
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

      holder = new Running([...inside, 'sh', '-c', 'cd srv; echo ready; exec sleep 300']);
      await until('it is in the folder', () => holder?.stdout.includes('ready') === true);
      expect(await udrbd('move r0 b')).toMatchObject({
        status: 1,
        output: expect.stringMatching(
          new RegExp(`On a, sleep \\(pid ${holder.child.pid}.*\\) uses ${srv}\\.`),
        ),
      });
      holder.child.kill();
      await holder.status;

      // As a container would.
      holder = new Running([...inside, 'unshare', '--mount', 'sh', '-c', 'echo ready; exec sleep 300']);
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

      expect(await must('drain a')).toContain('a is drained, and can be switched off safely');
      expect([await primaries(), await machines.must('b', 'cat', `${srv}/file`)]).toEqual([
        ['b'],
        'from before',
      ]);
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
      expect(await must('move r0 a')).toContain('r0 runs on a.');
      expect(await primaries()).toEqual(['a']);
    } finally {
      holder?.child.kill();
      await machines.on('a', 'sh', '-c', 'umount -l "$0"; chattr -i "$0"', srv);
      for (const host of 'ab') await machines.on(host, 'drbdsetup', 'down', 'r0');
      space.child.stdin?.end();
      await machines.destroy();
    }
  },
  900_000,
);
