/** A disk with an active activity log and out-of-sync bits changes between the kernel with DRBD 9 and udrbd. */
import { until } from '../until';
import { Cluster } from './cluster/cluster';
import { type Node } from './cluster/node';
import { piece } from './drbd84/pair';
import { PATIENT_NET, section } from './drbd84/resource';
import { onKernel } from './kernel-host';

const { lab, test } = onKernel('disks that move between DRBD 9 and udrbd');

const configuration = (metaDisk: string): string => `resource r0 {
  ${section('net', PATIENT_NET)}
  device /dev/drbd0; disk /dev/vda; meta-disk ${metaDisk};
  on alpha { node-id 0; address 10.0.0.1:7789; }
  on beta { node-id 1; address 10.0.0.2:7789; }
}`;

const shows = (node: Node, wanted: RegExp): Promise<void> =>
  until(
    `${node.name} shows ${wanted}`,
    async () => wanted.test(await node.sh('drbdsetup status r0')),
    120_000,
  );

async function inSync(cluster: Cluster): Promise<void> {
  for (const name of ['alpha', 'beta'])
    await shows(cluster.node(name), / disk:UpToDate.*\n.*role:Secondary.*\n *peer-disk:UpToDate/);
}

/** Beta is Primary without its peer, writes, and crashes; one more write reaches only its disk. Then the other software takes the disk. */
async function crashAndMove(cluster: Cluster, to: 'kernel' | 'udrbd'): Promise<void> {
  const [alpha, before] = [cluster.node('alpha'), cluster.node('beta')];
  const pieces = [piece(`written before ${to}`, 9000, 64), piece(`planted before ${to}`, 11_000, 4)] as const;
  await before.sh('drbdadm primary r0');
  cluster.network.cut();
  for (const node of [alpha, before]) await shows(node, /connection:(Connecting|Unconnected)/);
  await before.write(pieces[0]);
  await before.crash();
  before.plant(pieces[1]);
  cluster.network.repair();
  await alpha.clearLog();

  const after = await cluster.start('beta', to);
  await after.sh('drbdadm up r0');
  await inSync(cluster);
  expect(await alpha.log()).toContain('Began resync as SyncTarget (will sync 4096 KB');
  for (const node of [alpha, after]) expect(pieces.filter((one) => !node.holds(one))).toEqual([]);
}

test.each(['internal', '/dev/vdb'])(
  "a crashed Primary's disk with meta-disk %s moves to udrbd and back, and only its active extent is resynced",
  async (metaDisk) => {
    if (lab === undefined) throw new Error('no lab');
    const cluster = await Cluster.create(lab.image, ['alpha', 'beta']);
    try {
      const nodes = await Promise.all(['alpha', 'beta'].map((name) => cluster.start(name, 'kernel')));
      await cluster.configure(configuration(metaDisk));
      for (const node of nodes) await node.sh('drbdadm create-md --force r0; drbdadm up r0');
      for (const node of nodes) await shows(node, /peer-disk:Inconsistent/);
      await cluster.node('alpha').sh('drbdadm new-current-uuid --clear-bitmap r0/0');
      await inSync(cluster);
      await crashAndMove(cluster, 'udrbd');
      await crashAndMove(cluster, 'kernel');
    } catch (error) {
      throw await cluster.explained(error);
    } finally {
      await cluster.end();
    }
  },
  600_000,
);
