/** A restored disk that was written to has the later UUID, and lacks flushed writes all the same. */
import fs from 'node:fs';
import { INDEX_INTERNAL, superblockByte } from '../../src/metadata/layout';
import { decodeSuperblock09 } from '../../src/metadata/superblock-09';
import { until } from '../until';
import { Cluster } from './cluster';
import { block } from './lab-driver';

function positionOf(image: Buffer) {
  const { diskRecord } = decodeSuperblock09(image.subarray(superblockByte(image.length, INDEX_INTERNAL)));
  return diskRecord?.timeline[0];
}

test('the plan keeps the other side, and says why', async () => {
  const cluster = await Cluster.ready(2);
  const [alpha, beta] = [cluster.host(0).disk, cluster.host(1).disk];
  try {
    await cluster.run(0, 'drbdadm', 'primary', 'r0');
    await until('beta has a position', () => positionOf(fs.readFileSync(beta)) !== undefined);
    await cluster.run(1, 'drbdadm', 'down', 'r0');
    const snapshot = fs.readFileSync(beta);
    await cluster.run(1, 'drbdadm', 'up', 'r0');
    await cluster.untilDisks(0, 'UpToDate/UpToDate');
    await until('alpha knows that beta has moved on', async () => {
      await cluster.write(0, 0, block(1));
      return (positionOf(fs.readFileSync(alpha))?.confirmed ?? 0) > (positionOf(snapshot)?.reached ?? 0);
    });
    await cluster.run(0, 'drbdadm', 'secondary', 'r0');
    await cluster.run(1, 'drbdadm', 'down', 'r0');
    await cluster.run(0, 'drbdadm', 'disconnect', 'r0');
    fs.writeFileSync(beta, snapshot);
    await cluster.run(1, 'sh', '-ec', 'drbdadm up r0; drbdadm primary --force r0');
    await cluster.write(1, 4096, block(2));
    await cluster.run(1, 'drbdadm', 'secondary', 'r0');
    await cluster.run(0, 'drbdadm', 'connect', 'r0');
    await cluster.untilLogged(1, /restored from a snapshot or a copy/);
    const { stdout } = await cluster.ask(0, 'drbdadm', 'why', '--cluster', 'r0');
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain(
      'keeps the data of alpha, because the other side was restored from a snapshot',
    );
  } finally {
    await cluster.destroy();
  }
});

test('a side whose bitmap describes another copy of the disk is not said to have changed nothing', async () => {
  const cluster = await Cluster.ready(2);
  const alpha = cluster.host(0).disk;
  const run = (host: number, script: string) => cluster.run(host, 'sh', '-ec', script);
  const writeAlone = async (host: number): Promise<void> => {
    await run(host, 'drbdadm primary r0');
    await cluster.write(host, host * 4096, block(1 + host));
    await run(host, 'drbdadm secondary r0');
  };
  try {
    await run(0, 'drbdadm down r0');
    const older = fs.readFileSync(alpha);
    await run(0, 'drbdadm adjust --skip-net r0');
    await writeAlone(0);
    await run(0, 'drbdadm down r0');
    const newer = fs.readFileSync(alpha);
    await writeAlone(1);
    fs.writeFileSync(alpha, older);
    await run(0, 'drbdadm up r0');
    await cluster.untilDisks(1, 'UpToDate/UpToDate');
    await run(0, 'drbdadm down r0');
    fs.writeFileSync(alpha, newer);
    await run(0, 'drbdadm up r0');
    await cluster.untilLogged(1, /Split-Brain detected but unresolved/);
    const { stdout } = await cluster.ask(0, 'drbdadm', 'why', '--cluster', '--keep', 'alpha', 'r0');
    expect(stdout.replaceAll(/\s+/g, ' ')).toContain('on beta that alpha lacks (their amount is not known');
    expect((await cluster.ask(0, 'drbdadm', 'why', '--cluster', 'r0')).stdout).not.toMatch(
      /changed\s+nothing/,
    );
  } finally {
    await cluster.destroy();
  }
});
