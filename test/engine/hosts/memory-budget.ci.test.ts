/** What a host holds for its peers while a disk or a peer hangs, and that all of it is given back. */
import { LEAST_SHARE, MemoryBudget, MemoryShare } from '../../../src/engine/memory-budget';
import { type TestHost, twoHosts, twoInSync, upAll, waitInSync } from './two-hosts';

const MiB = 1024 * 1024;

/** One write after the other, each to another place. */
function keepWriting(host: TestHost, count: number): { done: number; errors: number } {
  const opener = host.open(true);
  const progress = { done: 0, errors: 0 };
  const next = (): void =>
    opener.write((progress.done % 64) * LEAST_SHARE, new Uint8Array(LEAST_SHARE).fill(progress.done), false, {
      onIoDone: (error) => {
        progress.errors += Number(error !== 0);
        if (++progress.done < count) next();
      },
    });
  host.machine.input(next);
  return progress;
}
/** Its writes complete when the returned function is called. */
function hangDisk(host: TestHost): () => void {
  const disk = host.engine.minors.get(0)?.backing?.dataDisk.port;
  if (disk === undefined) throw new Error('no disk');
  const write = jest.spyOn(disk, 'write').mockImplementation(() => undefined);
  return () => {
    const calls = [...write.mock.calls];
    write.mockRestore();
    host.machine.input(() => calls.forEach((call) => disk.write(...call)));
  };
}

test('shares that take all they may stay within the budget, and leave the next one its least', () => {
  const budget = new MemoryBudget(64 * MiB);
  const shares = Array.from({ length: 200 }, () => new MemoryShare(budget));
  for (const share of shares) {
    expect(share.room).toBeGreaterThanOrEqual(LEAST_SHARE);
    share.add(share.room);
  }
  expect(shares[0]?.held).toBeLessThan(22 * MiB);
  expect(budget.used).toBeLessThan(64 * MiB + 200 * LEAST_SHARE);
});

test.each([
  ['max-buffers', Infinity, 9 * MiB],
  ['the budget', 3 * MiB, 2 * MiB],
])(
  'under protocol A a hanging disk takes no more than %s allows, however long it hangs',
  (_, limit, most) => {
    const { world, a, b } = twoInSync(1, { protocol: 'A', 'ko-count': 0 });
    a.engine.memory.limit = b.engine.memory.limit = limit;
    const goOn = hangDisk(b);
    const progress = keepWriting(a, 300);
    world.run(15_000);
    expect(b.engine.memory.used).toBeGreaterThan(0);
    expect(Math.max(a.engine.memory.used, b.engine.memory.used)).toBeLessThan(most);
    expect(progress.done).toBeLessThan(300);
    goOn();
    world.runUntil(() => progress.done === 300, 60_000);
    world.run(10_000);
    expect(progress).toEqual({ done: 300, errors: 0 });
    expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
    expect([a.engine.memory.used, b.engine.memory.used]).toEqual([0, 0]);
  },
);

test.each(['A', 'C'])(
  'with no budget left on either host, a resync, writes and a verify end (protocol %s)',
  (protocol) => {
    const { world, a, b } = twoHosts();
    a.engine.memory.limit = b.engine.memory.limit = 0;
    upAll([a, b], { protocol, 'verify-alg': 'crc32c' });
    a.primary(true);
    const progress = keepWriting(a, 100);
    waitInSync(world, [a, b], 300_000);
    a.must({ command: 'verify', resource: 'r0', peerNodeId: 1, volume: 0 });
    waitInSync(world, [a, b], 300_000);
    world.run(5000);
    expect(progress).toEqual({ done: 100, errors: 0 });
    expect(Buffer.compare(a.contents(), b.contents())).toBe(0);
    expect([a.engine.memory.used, b.engine.memory.used]).toEqual([0, 0]);
  },
);

test('a connection that breaks during a resync gives its memory back', () => {
  const { world, a, b } = twoInSync();
  keepWriting(a, 64);
  world.run(5000);
  b.must({ command: 'invalidate', minor: 0 });
  expect(world.runUntil(() => a.engine.memory.used > 0 && b.engine.memory.used > 0, 60_000, 0.1)).toBe(true);
  a.must({ command: 'disconnect', resource: 'r0', peerNodeId: 1, force: true });
  world.run(60_000);
  expect([a.engine.memory.used, b.engine.memory.used]).toEqual([0, 0]);
});
