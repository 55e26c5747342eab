/**
 * A resync ends, and the connection is lost before its source hears of that; the application goes on writing. Again and again. What the
 * target lacks is marked, and no more than that is brought over.
 */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, twoInSync } from './two-hosts';

const BLOCK = 4096;
const WRITTEN_BLOCKS = 256;
const { Established, SyncSource } = ReplicationState;

/** Writes to the first blocks, four at a time; returns how to stop it. */
function keepWriting(world: World, host: TestHost): () => void {
  const opener = host.open(true);
  let written = 0;
  let isEnough = false;
  const next = (): void => {
    if (isEnough) return;
    const number = ++written;
    const offset = ((number * 37) % WRITTEN_BLOCKS) * BLOCK;
    const bytes = new Uint8Array(BLOCK).fill(1 + (number % 250));
    host.machine.input(() => opener.write(offset, bytes, false, { onIoDone: () => world.later(20, next) }));
  };
  for (let i = 0; i < 4; i++) world.later(i, next);
  return () => (isEnough = true);
}

/** From the moment on when `target` is through nothing that it says gets to `source`. */
function loseNewsOfEnd(world: World, source: TestHost, target: TestHost): void {
  const { observer } = world;
  let isOver = false;
  world.observer = () => {
    if (isOver || target.disk !== DiskState.UpToDate || target.replication(source) !== Established) return;
    if (source.replication(target) !== SyncSource) return;
    isOver = true;
    world.network.blackhole(target.address, source.address);
  };
  expect(world.runUntil(() => isOver, 120_000)).toBe(true);
  world.observer = observer;
  world.run(1000);
  world.network.resetStreams(source.address, target.address);
  world.run(10);
  world.network.heal(target.address, source.address);
}

test('a resync whose end is not heard, three times under a writer', () => {
  const net = { timeout: 30, 'ko-count': 1, 'connect-int': 1 };
  const { world, a, b } = twoInSync(1, net);
  b.machine.stop('process-killed');
  const stop = keepWriting(world, a);
  world.run(1000);
  b.start();
  b.up([a], net);
  for (let round = 0; round < 3; round++) loseNewsOfEnd(world, a, b);
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 120_000)).toBe(true);
  stop();
  world.run(5000);
  expect(Buffer.compare(a.contents(), b.contents())).toBe(0);

  const resyncs = [...a.kernelLog().matchAll(/Began resync as SyncSource \(will sync \d+ KB \[(\d+) bits/g)];
  const bits = resyncs.slice(1).map(([, count]) => Number(count));
  expect(bits.length).toBeGreaterThanOrEqual(4);
  expect(Math.max(...bits)).toBeLessThanOrEqual(WRITTEN_BLOCKS);
});
