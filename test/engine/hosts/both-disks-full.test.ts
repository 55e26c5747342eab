/** The disks of both hosts refuse the same block: every write that was acknowledged is on both (engine.md 9.1, 9.3). */
import { DiskState } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { Errno } from '../../../src/engine/ports';
import { type World } from '../../../src/simulation/world/world';
import { type TestHost, twoInSync } from './two-hosts';

const block = (byte: number): Uint8Array => new Uint8Array(4096).fill(byte);
const connectTo = (peerNodeId: number) =>
  ({ command: 'connect', resource: 'r0', peerNodeId, tentative: false, discardMyData: false }) as const;

interface Both {
  readonly world: World;
  readonly a: TestHost;
  readonly b: TestHost;
  readonly opener: Opener;
}
/** Both have lost their disks to one write, and could write again. */
function bothFull(seed: number): Both {
  const { world, a, b } = twoInSync(seed);
  const opener = a.open(true);
  expect([a.write(opener, 0, block(1)), a.flush(opener)]).toEqual([0, 0]);
  world.run(1000);
  for (const host of [a, b]) host.machine.faults('/dev/sda').writeError = 1;
  expect(a.write(opener, 65536, block(2))).toBe(Errno.EIO);
  world.run(1000);
  for (const host of [a, b]) {
    expect(host.disk).toBe(DiskState.Diskless);
    host.machine.faults('/dev/sda').writeError = 0;
  }
  return { world, a, b, opener };
}

test.each([1, 2, 3, 4, 5])('the Primary attaches its disk, and the other one follows (seed %d)', (seed) => {
  const { world, a, b, opener } = bothFull(seed);
  a.reattach();
  expect(a.disk).toBe(DiskState.UpToDate);
  if (seed % 2 === 1) expect(a.write(opener, 4096, block(3))).toBe(0);
  b.reattach();
  a.request(connectTo(1));
  expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
  expect(a.read(opener, 0, 4096)).toEqual(block(1));
  expect(Buffer.from(b.contents()).equals(Buffer.from(a.contents()))).toBe(true);
});

test('a disk that lacks an acknowledged write stays away', () => {
  const { world, a, b } = twoInSync(7);
  const opener = a.open(true);
  a.machine.faults('/dev/sda').writeError = 1;
  expect(a.write(opener, 0, block(1))).toBe(0);
  world.run(1000);
  a.machine.faults('/dev/sda').writeError = 0;
  b.machine.stop('power-lost');
  world.run(30_000);
  expect(() => a.reattach()).toThrow('150');
});
