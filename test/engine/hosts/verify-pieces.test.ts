/** A verify between hosts of ours compares many blocks at a time, and says the same as one that compares each. */
import { ReplicationState } from '../../../src/contract/states';
import { UUID_FLAG } from '../../../src/wire/uuids110';
import { twoInSync } from './two-hosts';

const BLOCK = 4096;
/** Runs of blocks that differ: within a piece, over its end, one whole piece, and the last block. */
const RUNS = [
  [3, 1],
  [30, 4],
  [64, 32],
  [500, 1],
  [502, 2],
  [4095, 1],
] as const;

function verify(seed: number, inPieces: boolean) {
  const pair = twoInSync(seed, { 'verify-alg': 'crc32c' });
  const { world, a, b } = pair;
  const peer = a.engine.minors.get(0)?.peerDeviceOf(1);
  if (!inPieces && peer?.uuids)
    peer.uuids = { ...peer.uuids, flags: peer.uuids.flags & ~UUID_FLAG.FROM_UDRBD };
  for (const [block, count] of RUNS)
    b.machine.medium('/dev/sda').writeNow(block * BLOCK, new Uint8Array(count * BLOCK).fill(7));
  const reads = b.engine.minors.get(0)?.io.readSectors ?? 0;
  a.must({ command: 'verify', resource: 'r0', peerNodeId: 1, volume: 0 });
  const ended = (): boolean =>
    a.replication(b) === ReplicationState.Established && b.replication(a) === ReplicationState.Established;
  expect(world.runUntil(ended, 60_000)).toBe(true);
  world.run(1000);
  // Disks answer in any order, so that one run may be logged in parts.
  const found = (text: string): number[] =>
    [...text.matchAll(/Out of sync: start=(\d+), size=(\d+)/g)]
      .flatMap(([, start, size]) =>
        Array.from({ length: Number(size) / 8 }, (_, index) => Number(start) / 8 + index),
      )
      .sort((x, y) => x - y);
  const total = (text: string): string | undefined => /Online verify found .*/.exec(text)?.[0];
  return {
    found: [a, b].map((host) => found(host.kernelLog())),
    total: [a, b].map((host) => total(host.kernelLog())),
    marked: [a, b].map((host) => host.engine.minors.get(0)?.backing?.differing.count(1 - host.nodeId)),
    read: (b.engine.minors.get(0)?.io.readSectors ?? 0) - reads,
  };
}

test('both sides find, mark and log the same blocks, whoever is asked', () => {
  const [pieces, blocks] = [verify(31, true), verify(31, false)];
  const differing = RUNS.flatMap(([block, count]) =>
    Array.from({ length: count }, (_, index) => block + index),
  );
  expect(pieces.found).toEqual([differing, differing]);
  expect(blocks.found).toEqual(pieces.found);
  expect(pieces.total).toEqual(Array(2).fill('Online verify found 41 4k blocks out of sync!'));
  expect(pieces.marked).toEqual([41, 41]);
  expect(pieces.marked).toEqual(blocks.marked);
  // What differs is read twice, and nothing else.
  expect(pieces.read).toBeGreaterThan(blocks.read);
  expect(pieces.read).toBeLessThan(blocks.read * 1.1);
});
