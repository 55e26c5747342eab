/** What may be relied on while I/O is suspended (engine.md 10.6). */
import { setLink } from './clients';
import { DISK } from './grown-disks';
import { twoInSync } from './two-hosts';

const block = new Uint8Array(4096).fill(7);

test('after suspend-io a snapshot below the cache holds everything, also without flushes', () => {
  const { a, b } = twoInSync();
  const options = { 'disk-flushes': false, 'md-flushes': false };
  for (const host of [a, b]) host.must({ command: 'disk-options', minor: 0, setDefaults: false, options });
  a.write(a.open(true), 0, block);
  for (const host of [a, b]) {
    host.must({ command: 'suspend-io', minor: 0 });
    expect(host.machine.medium(DISK).isStable).toBe(true);
  }
});

test.each(['A', 'B', 'C'])(
  "after suspend-io on the Primary a slow peer's disk has everything, protocol %s",
  (protocol) => {
    const { a, b } = twoInSync(1, { protocol });
    b.machine.faults(DISK).slowest = 500;
    a.write(a.open(true), 0, block);
    a.must({ command: 'suspend-io', minor: 0 });
    expect([b.contents()[0], b.machine.medium(DISK).isStable]).toEqual([7, true]);
  },
);

/** Two copies are demanded; the peer has missed a write, and is back for a resync that is paused. */
function oneCopy() {
  const { world, a, b } = twoInSync();
  const options = { quorum: 2, 'quorum-minimum-redundancy': 2, 'on-no-quorum': 'suspend-io' } as const;
  a.must({ command: 'resource-options', resource: 'r0', setDefaults: false, options });
  const file = a.open(true);
  const answers: number[] = [];
  setLink(world, a, b, false);
  a.machine.input(() => file.write(0, block, false, { onIoDone: (error) => answers.push(error) }));
  world.run(30_000);
  b.must({ command: 'down', resource: 'r0' });
  world.crash(b.name);
  b.start();
  b.up([a]);
  const peer = { resource: 'r0', peerNodeId: a.nodeId, volume: 0 };
  b.must({ command: 'pause-sync', ...peer });
  setLink(world, a, b, true);
  world.run(30_000);
  return { world, a, b, peer, answers };
}

test('a write is not answered before the resync has made the copy that quorum demands', () => {
  const { world, b, peer, answers } = oneCopy();
  expect(answers).toEqual([]);
  b.must({ command: 'resume-sync', ...peer });
  world.run(10_000);
  expect([answers, b.contents()[0]]).toEqual([[0], 7]);
});

test('it fails if the Primary is demoted by force before', () => {
  const { world, a, answers } = oneCopy();
  a.must({ command: 'secondary', resource: 'r0', force: true });
  world.run(1000);
  expect(answers).toEqual([5]);
});
