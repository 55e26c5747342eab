/** Resyncs that begin while a Primary with `on-no-quorum io-error` needs two of three disks. */
// Differences from the kernel module that are tested here:
// - A Primary has voted for a change that costs it its quorum by the time of the commit, because another disk has
//   dropped out. udrbd: it commits, as the others do, and has no quorum until a disk is back.
// - A Secondary has out-of-sync bits for the Primary and for a third node, all with the same current UUID. udrbd: the
//   resync from the Primary comes first, so that only one disk drops out at a time. Kernel module: no resync.
import { DiskState } from '../../../src/contract/states';
import { promisedLayouts } from '../../../src/simulation/explorer/layouts';
import { parseHistory } from '../../../src/simulation/history/parse-history';
import { playHistory } from '../../../src/simulation/history/play-history';
import { QuorumCluster } from './quorum-cluster';

test('the only disk with a failed write is resynced without costing the next Primary its quorum', () => {
  const steps = 'unplug a d,; unplug b d; heal a d; heal b d';
  const history = parseHistory(
    [...(promisedLayouts.get('three-disks-client-io-error') ?? []), steps].join('; '),
  );
  const trace: string[] = [];
  expect(playHistory(history, (line) => trace.push(line))).toBeUndefined();
  expect(trace.flatMap((line) => /\w application: write \d+ failed/.exec(line) ?? [])).toEqual([
    'd application: write 2 failed',
  ]);
});

test('a resync that the Primary has voted for takes place, though another disk is lost before the commit', () => {
  const resource = { 'on-no-quorum': 'io-error', 'quorum-minimum-redundancy': 'majority' };
  const cluster = new QuorumCluster({ disks: 3, resource, net: { 'ping-timeout': 50 } });
  const [a, b, c] = cluster.named;
  cluster.promote(a);
  cluster.write(a, 0, 1);
  for (const to of [a, b]) cluster.lag(c, to, 300);
  const invalidate = { command: 'invalidate', minor: 0, syncFromPeerNodeId: a.nodeId } as const;
  c.machine.input(() => c.sendOnly(invalidate, () => undefined));
  cluster.untilLogged(a, 'Preparing remote state change');
  cluster.world.run(100);
  b.machine.faults('/dev/sda').writeError = 1;
  cluster.beginWrite(a, 0, 1);
  cluster.until(() => b.disk === DiskState.Diskless);
  cluster.until(() => !cluster.hasQuorum(a));
  cluster.until(() => cluster.hasQuorum(a) && c.disk === DiskState.UpToDate);
  expect(cluster.logs()).not.toContain('Local commit');
});
