/** After a verify nobody knows which disk is right. A damaged one is never copied over a good one until somebody has chosen it. */
// Differences from the kernel module that are tested here:
// - A verify finds blocks that differ. udrbd: keeps them apart from the bitmap. Only `invalidate`, `invalidate-remote`,
//   `--discard-my-data`, or `disconnect` and `connect` with a Primary that does not differ from two disks resyncs them.
//   Kernel module: sets bits, which the next resync copies in its own direction.
import { ReplicationState } from '../../../src/contract/states';
import { peerDeviceStatistics } from '../../../src/engine/notify/snapshot';
import { type TestHost, threeInSync, twoInSync } from './two-hosts';

const BLOCK = 4096;
/** In extents that no test writes to. */
const DAMAGED = [2048, 2049, 3000];
const NET = { 'verify-alg': 'crc32c', 'connect-int': 1 };
const r0 = { resource: 'r0' };

function outOfSync(host: TestHost, peer: TestHost): number {
  const peerDevice = host.engine.minors.get(0)?.peerDeviceOf(peer.nodeId);
  if (peerDevice === undefined) throw new Error(`${host.name} does not know ${peer.name}`);
  return peerDeviceStatistics(peerDevice).outOfSync / 8;
}

/** The disk of `a`, which has the lowest node id, is damaged, and a verify has found that. Nobody is Primary. */
function verified(disks: 2 | 3, blocks = DAMAGED) {
  const { world, a, ...rest } = disks === 2 ? twoInSync(3, NET) : threeInSync(3, NET);
  const good: TestHost[] = Object.values(rest);
  const all = [a, ...good];
  const others = (host: TestHost): TestHost[] => all.filter((other) => other !== host);
  const settle = (): void => {
    world.run(30_000);
    for (const host of all) for (const peer of others(host)) expect(host.inSyncWith(peer)).toBe(true);
  };
  const fill = (value: number): void => {
    for (const block of blocks)
      a.machine.medium('/dev/sda').writeNow(block * BLOCK, new Uint8Array(BLOCK).fill(value));
  };
  const verify = (): void => {
    for (const peer of good) a.must({ command: 'verify', ...r0, peerNodeId: peer.nodeId, volume: 0 });
    world.runUntil(() => good.every((peer) => a.replication(peer) === ReplicationState.Established), 120_000);
    settle();
  };
  const leave = (host: TestHost): void => {
    for (const { nodeId } of others(host))
      host.must({ command: 'disconnect', ...r0, peerNodeId: nodeId, force: true });
    world.run(1000);
  };
  const join = (host: TestHost, discardMyData = false): void => {
    for (const { nodeId } of others(host))
      host.must({ command: 'connect', ...r0, peerNodeId: nodeId, tentative: false, discardMyData });
    settle();
  };
  const restart = (hosts: readonly TestHost[], how: 'down' | 'kill'): void => {
    for (const host of hosts) {
      if (how === 'down') host.must({ command: 'down', ...r0 });
      host.machine.stop('process-killed');
    }
    world.run(1000);
    for (const host of hosts) {
      host.start();
      host.up(others(host), NET);
    }
    settle();
  };
  a.secondary();
  settle();
  fill(66);
  verify();
  const damaged = (): string[] =>
    all.filter((host) => host.contents()[(blocks[0] ?? 0) * BLOCK] === 66).map(({ name }) => name);
  /** Towards `a` and from it. */
  const counts = (): number[] => good.flatMap((peer) => [outOfSync(a, peer), outOfSync(peer, a)]);
  return { world, a, b: rest.b, all, good, settle, fill, verify, leave, join, restart, damaged, counts };
}
type Verified = ReturnType<typeof verified>;

function writeOn(host: TestHost): void {
  const opener = host.open(true);
  expect(host.write(opener, 0, new Uint8Array(BLOCK).fill(7))).toBe(0);
}

const harmless: Record<string, (cluster: Verified) => void> = {
  'the damaged host connects again': ({ a, leave, join }) => (leave(a), join(a)),
  'a good host connects again': ({ b, leave, join }) => (leave(b), join(b)),
  'the damaged host goes down and up': ({ a, restart }) => restart([a], 'down'),
  'all go down and up': ({ all, restart }) => restart(all, 'down'),
  'all daemons are killed': ({ all, restart }) => restart(all, 'kill'),
  'a good disk is attached again': ({ b, settle }) => {
    b.must({ command: 'detach', minor: 0, force: false, diskless: false });
    b.reattach();
    settle();
  },
};
describe.each([2, 3] as const)('%i disks', (disks) => {
  test.each(Object.keys(harmless))('nothing is copied or forgotten when %s', (name) => {
    const cluster = verified(disks);
    harmless[name]?.(cluster);
    expect(cluster.damaged()).toEqual(['alpha']);
    expect(new Set(cluster.counts())).toEqual(new Set([DAMAGED.length]));
  });

  const repairs: Record<string, (cluster: Verified) => void> = {
    '--discard-my-data': ({ a, leave, join }) => (leave(a), join(a, true)),
    'a reconnect of a good Primary': ({ b, leave, join }) => (b.primary(), leave(b), join(b)),
    invalidate: ({ a }) => a.must({ command: 'invalidate', minor: 0, resetBitmap: false }),
    'invalidate-remote': ({ b }) =>
      b.must({ command: 'invalidate-remote', ...r0, peerNodeId: 0, volume: 0, resetBitmap: false }),
    'a full sync': ({ a }) => a.must({ command: 'invalidate', minor: 0 }),
  };
  test.each(Object.keys(repairs))('%s repairs the disk, also after a restart', (name) => {
    const cluster = verified(disks);
    cluster.restart(cluster.all, 'down');
    repairs[name]?.(cluster);
    cluster.settle();
    expect(cluster.damaged()).toEqual([]);
    expect(new Set(cluster.counts())).toEqual(new Set([0]));
    cluster.restart(cluster.all, 'kill');
    expect(new Set(cluster.counts())).toEqual(new Set([0]));
  });
});

test('a Primary that differs from two disks resyncs its writes, and not its damaged blocks', () => {
  const { a, b, leave, join, damaged, counts } = verified(3);
  a.primary();
  leave(b);
  writeOn(a);
  join(b);
  expect(b.contents()[0]).toBe(7);
  expect(damaged()).toEqual(['alpha']);
  expect(counts()).toEqual([3, 3, 3, 3]);
});

test('a verify reports only what it has found itself, and forgets blocks that are equal again', () => {
  const { a, fill, verify, counts } = verified(2);
  fill(0);
  a.log.length = 0;
  verify();
  expect(a.kernelLog()).toContain('Online verify done');
  expect(a.kernelLog()).not.toContain('verify found');
  expect(counts()).toEqual([0, 0]);
});

test('of more ranges than the meta-data have room for, none is forgotten', () => {
  const blocks = Array.from({ length: 200 }, (_, index) => 2048 + 2 * index);
  const { a, b, all, restart, settle, counts } = verified(2, blocks);
  expect(counts()).toEqual([200, 200]);
  restart(all, 'down');
  a.must({ command: 'invalidate', minor: 0, resetBitmap: false });
  settle();
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
});

describe('a resync shows as out of sync what it has to copy', () => {
  /** Blocks out of sync and in all, in the first event of a resync. */
  function firstShown({ events }: TestHost): number[] | undefined {
    const { SyncSource, SyncTarget } = ReplicationState;
    for (const event of events) {
      if (event.kind !== 'peer-device' || event.action === 'destroy') continue;
      const { info, statistics: { outOfSync: sectors = 0, rsTotal = 0 } = {} } = event;
      if (info.replication === SyncSource || info.replication === SyncTarget)
        return [sectors / 8, rsTotal / 8];
    }
    return undefined;
  }

  test('the blocks that a verify has found count once', () => {
    const { a, all, settle } = verified(2);
    for (const host of all) host.events.length = 0;
    a.must({ command: 'invalidate', minor: 0, resetBitmap: false });
    settle();
    for (const host of all) expect(firstShown(host)).toEqual([3, 3]);
  });

  test('those that it leaves alone count again when it has ended', () => {
    const { a, b, leave, join, counts } = verified(3);
    a.primary();
    leave(b);
    writeOn(a);
    a.events.length = 0;
    join(b);
    expect(firstShown(a)).toEqual([1, 1]);
    expect(counts()).toEqual([3, 3, 3, 3]);
  });
});
