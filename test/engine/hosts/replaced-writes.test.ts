/** While the Primary is cut off, a peer that has made a write durable is resynced from one that lacks it. All keep the same current UUID. */
import { DiskState } from '../../../src/contract/states';
import { setLink } from './clients';
import { type Pending, QuorumCluster } from './quorum-cluster';
import { type TestHost } from './two-hosts';

const LAYOUTS = {
  'a Primary without quorum': { disks: 3, resource: { quorum: 'off' } },
  'a Primary with a disk': { disks: 3 },
  'a Primary that needs two copies': { disks: 3, resource: { 'quorum-minimum-redundancy': 2 } },
  'a client of two disks': { disks: 2, clients: 1 },
  'a client of three disks': { disks: 3, clients: 1 },
  'a Primary of four disks': { disks: 4 },
};
const firstByte = ({ machine }: TestHost): number | undefined =>
  machine.medium('/dev/sda').readNow(0, 512)[0];

function begin(host: TestHost, request: (waiter: { onIoDone(error: number): void }) => void): Pending {
  const pending: Pending = {};
  host.machine.input(() => request({ onIoDone: (error) => void (pending.error = error) }));
  return pending;
}

/** The last host is Primary. Its write of 2 is durable on all disks but the first, which has no power. */
function writeWithoutSource(cluster: QuorumCluster, isCached: boolean): Pending {
  const [source, target] = cluster.named;
  const primary = cluster.hosts.at(-1) as TestHost;
  const write = (value: number): Pending =>
    begin(primary, (waiter) =>
      cluster.openerOf(primary).write(0, new Uint8Array(4096).fill(value), false, waiter),
    );
  cluster.promote(primary);
  // After a write that was flushed, the barrier follows the next write at once.
  if (isCached) cluster.expectDone(write(1));
  else cluster.write(primary, 0, 1);
  cluster.settle();
  cluster.lag(primary, source, 50);
  const pending = write(2);
  if (isCached) cluster.expectDone(pending);
  begin(primary, (waiter) => cluster.openerOf(primary).flush(waiter));
  cluster.world.run(20);
  cluster.cut(primary, source);
  source.machine.medium('/dev/sda').loseCache();
  cluster.powerOff(source);
  cluster.lag(primary, source, 0);
  expect([firstByte(source), firstByte(target)]).toEqual([1, 2]);
  return pending;
}

describe.each(Object.entries(LAYOUTS))('%s', (_, layout) => {
  test.each([
    ['never got the write', false],
    ['lost the write with its cache', true],
  ])('the source %s', (__, isCached) => {
    const cluster = new QuorumCluster(layout);
    const [source, target] = cluster.named;
    const primary = cluster.hosts.at(-1) as TestHost;
    const write = writeWithoutSource(cluster, isCached);
    for (const host of cluster.hosts.slice(2)) for (const far of [source, target]) cluster.cut(host, far);
    cluster.settle();
    target.must({ command: 'outdate', minor: 0 });
    cluster.start(source);
    cluster.settle();
    expect(firstByte(target)).toBe(1);
    setLink(cluster.world, primary, target, true);
    cluster.expectDone(write);
    cluster.expectDone(begin(primary, (waiter) => cluster.openerOf(primary).flush(waiter)));
    cluster.until(() => cluster.sees(primary, target) && target.disk === DiskState.UpToDate);
    expect(firstByte(target)).toBe(2);
    cluster.heal();
    cluster.expectHealthy(2);
  });
});
