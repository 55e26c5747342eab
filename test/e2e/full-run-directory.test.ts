/** Logs of other programs have filled /run. */
import { execFileSync, spawnSync } from 'node:child_process';
import { makeReady } from '../../src/lab/ready-cluster';
import { Cluster } from './cluster';
import { testWith } from './device-lab';
import { block } from './lab-driver';

testWith('a full run directory', ['mount'])(
  'the next worker needs neither a free block nor a free inode',
  async () => {
    const cluster = await Cluster.create(1);
    const run = cluster.host(0).runDirectory;
    execFileSync('mkdir', ['-p', run]);
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1M,nr_inodes=100,mode=700', 'none', run]);
    try {
      await makeReady(cluster.lab);
      await cluster.run(0, 'drbdadm', 'primary', 'r0');
      await cluster.write(0, 0, block(7));
      spawnSync('sh', ['-c', 'cat /dev/zero >filler; seq -f filler%g 100 | xargs touch'], { cwd: run });
      await cluster.crash(0);
      await cluster.untilDisks(0, 'UpToDate');
      expect(await cluster.read(0, 0, 4096)).toEqual(block(7));
    } finally {
      spawnSync('sh', ['-c', 'rm filler*'], { cwd: run });
      await cluster.ask(0, 'drbdadm', 'down', 'r0');
      await cluster.kill(0).catch(() => undefined);
      execFileSync('umount', ['-l', run]);
      await cluster.destroy();
    }
  },
  120_000,
);
