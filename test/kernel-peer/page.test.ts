/** The part of docs/kernel-peer.md about DRBD 9, typed as it stands. */
import { until } from '../until';
import { Cluster } from './cluster/cluster';
import { KiB, MiB } from './cluster/node';
import { PageReader } from './cluster/page-reader';
import { onKernel } from './kernel-host';

const { lab, test } = onKernel('the page about kernels of DRBD 9');
const [PAIR, ALL] = [
  ['alpha', 'beta'],
  ['alpha', 'beta', 'gamma'],
];

async function untilUpToDate(cluster: Cluster, names: readonly string[]): Promise<void> {
  for (const name of names)
    await until(
      `${name} sees ${names.length} UpToDate disks`,
      async () =>
        (await cluster.node(name).sh('drbdsetup status r0')).match(/disk:UpToDate/g)?.length === names.length,
      180_000,
    );
}

async function startPair(cluster: Cluster, configuration: string): Promise<void> {
  await Promise.all(PAIR.map((name) => cluster.start(name, 'kernel')));
  await cluster.configure(configuration.replace(/ *on gamma .*\n/, ''), PAIR);
  for (const name of PAIR)
    await cluster.node(name).sh(`rmmod drbd_transport_lb_tcp || true
      drbdadm create-md --force --max-peers=2 r0; drbdadm up r0`);
  await cluster.node('alpha').sh('drbdadm wait-connect r0; drbdadm new-current-uuid --clear-bitmap r0/0');
  await untilUpToDate(cluster, PAIR);
  await cluster.node('alpha').sh('drbdadm primary r0');
}

test('a pair of kernels gets a udrbd node, and one of them becomes udrbd and goes back', async () => {
  if (lab === undefined) throw new Error('no lab');
  const cluster = await Cluster.create(lab.image, ALL);
  try {
    const reader = new PageReader(cluster, 'A pair with DRBD 9');
    await startPair(cluster, reader.configuration);
    await cluster.configure(reader.configuration, PAIR);
    console.log(`${await reader.follow()} commands of the page were typed`);
    await untilUpToDate(cluster, ALL);
    await reader.noteResyncs('beta');
    expect(reader.resyncs.length).toBeGreaterThanOrEqual(2);
    for (const size of reader.resyncs) expect(size * KiB).toBeLessThan(MiB);
    for (const name of ALL)
      expect(reader.written.filter((piece) => !cluster.node(name).holds(piece))).toEqual([]);
  } catch (error) {
    throw await cluster.explained(error);
  } finally {
    await cluster.end();
  }
}, 900_000);
