/** A host without a disk sees two disks that do not see each other, one of which is a generation behind (engine.md 5.12). */
import { DiskState } from '../../../src/contract/states';
import { expectClient, upClient } from './clients';
import { TestHost, twoInSync } from './two-hosts';

const block = (byte: number): Uint8Array => new Uint8Array(4096).fill(byte);

test.each([1, 2, 3])(
  'whom another disk has gone on without is not read from, and turns Outdated (seed %d)',
  (seed) => {
    const { world, a, b } = twoInSync(seed);
    const c = new TestHost(world, 2);
    const opener = a.open(true);
    expect(a.write(opener, 0, block(1))).toBe(0);
    a.machine.input(() => opener.close());
    world.run(100);
    a.secondary();
    a.must({ command: 'disconnect', resource: 'r0', peerNodeId: 1, force: false });
    a.primary();
    const later = a.open(true);
    expect(a.write(later, 0, block(2))).toBe(0);
    a.machine.input(() => later.close());
    world.run(100);
    a.secondary();
    expect(b.disk).toBe(DiskState.UpToDate);

    for (const server of [a, b]) {
      server.addPeer(c);
      expectClient(server, c);
    }
    c.start();
    // The older disk is there first.
    upClient(c, [a, b], {});
    b.connect(c);
    world.run(5000);
    a.connect(c);
    world.run(5000);
    const seen = (server: TestHost): DiskState | undefined =>
      c.engine.minors.get(0)?.peerDeviceOf(server.nodeId)?.now.pdsk;
    expect([seen(a), seen(b)]).toEqual([DiskState.UpToDate, DiskState.Outdated]);
    expect(b.disk).toBe(DiskState.Outdated);
    c.primary();
    const client = c.open(true);
    for (let i = 0; i < 4; i++) expect(c.read(client, 0, 4096)).toEqual(block(2));
    expect(c.write(client, 4096, block(3))).toBe(0);

    a.connect(b);
    expect(world.runUntil(() => a.inSyncWith(b) && b.inSyncWith(a), 60_000)).toBe(true);
    expect(b.contents().slice(0, 8192)).toEqual(a.contents().slice(0, 8192));
  },
);
