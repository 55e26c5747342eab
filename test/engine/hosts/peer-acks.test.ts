/** Peer acks name writes by their position: only a peer that still knows them may be told (engine.md 10.5). */
import { threeInSync } from './two-hosts';

const block = new Uint8Array(4096).fill(7);

test.each([1, 2, 3])(
  'a peer that was away while I/O was suspended is told nothing of a write it had made durable before (seed %d)',
  (seed) => {
    const { world, a, b, c } = threeInSync(seed, { protocol: 'B' });
    const opener = a.open(true);

    c.machine.faults('/dev/sda').slowest = 20_000;
    expect(a.write(opener, 0, block)).toBe(0);
    world.run(100);
    a.must({ command: 'suspend-io', minor: 0, flushToPeers: false });
    world.network.resetStreams(a.address, b.address);
    world.run(100);
    expect(a.inSyncWith(b)).toBe(false);
    expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
    expect(c.contents()[0]).not.toBe(7);
    world.run(60_000);
    expect(c.contents()[0]).toBe(7);
    for (const host of [a, b, c]) expect(host.peerFaults).toEqual([]);
  },
);
