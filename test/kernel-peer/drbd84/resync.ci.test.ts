/** Resyncs with a kernel with DRBD 8.4: after a cut, by checksums, after a verify and after a split brain. */
import { KiB, type Node } from '../cluster/node';
import { DATA_BYTES, logs, type Pair, piece, shows, SIDES, withDrbd84 } from './pair';

const scenario = withDrbd84();

for (const side of SIDES)
  scenario(`only what ${side} wrote during a cut is resynced`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side);
    const pieces = [piece('first', 0, 4), piece('middle', 5000, 300), piece('last', DATA_BYTES / KiB - 4, 4)];
    await pair.cut();
    await primary.write(...pieces);
    pair.cluster.network.repair();
    expect(await pair.resyncTo(secondary)).toBe(308);
    pair.expectEqualDisks(pieces);
  });

for (const side of SIDES)
  scenario(`a checksum resync to ${side} sends only what differs`, async (pair) => {
    await pair.ready({ syncer: { 'csums-alg': 'sha1' } });
    const [target, source] = pair.from(side);
    const data = piece('good', 4096, 8);
    source.plant(data);
    target.plant(piece('bad', 9000, 4));
    await target.sh('drbdadm invalidate r0');
    expect(await pair.resyncTo(target)).toBe(DATA_BYTES / KiB);
    pair.expectEqualDisks([data]);
    const [, equal] = /(\d+) % had equal checksums/.exec(await pair.kernel.log()) ?? [];
    expect(Number(equal)).toBeGreaterThan(80);
  });

for (const side of SIDES)
  scenario(`a verify by ${side} finds a planted difference, and a reconnect repairs it`, async (pair) => {
    await pair.ready({ syncer: { 'verify-alg': 'crc32c' } });
    const [primary, secondary] = await pair.promote(side);
    const data = piece('good', 400, 8);
    await primary.write(data);
    secondary.plant({ ...data, label: 'rotten' });
    await primary.sh('drbdadm verify r0');
    // The two blocks get a line each if their reads end in the other order.
    const found = /Out of sync: start=800, size=16 |start=808, size=8 [^]*Out of sync: start=800, size=8 /;
    await pair.onBoth((node) => logs(node, found));
    await pair.bothShow(/cs:Connected.*\n.* oos:8\b/);
    await primary.sh('drbdadm disconnect r0; drbdadm connect r0');
    expect(await pair.resyncTo(secondary)).toBe(8);
    pair.expectEqualDisks([data]);
  });

const [MUCH, LITTLE] = [piece('survivor', 1024, 256), piece('victim', 4096, 64)];

/** Both write during a cut, and end as Secondaries. */
async function splitBrain(pair: Pair, survivor: Node): Promise<void> {
  await pair.cut();
  await pair.onBoth(async (node) => {
    await node.sh('drbdadm primary r0');
    await node.write(node === survivor ? MUCH : LITTLE);
    await node.sh('drbdadm secondary r0');
  });
  pair.cluster.network.repair();
}

async function expectSolved(pair: Pair, victim: Node): Promise<void> {
  expect(await pair.resyncTo(victim)).toBe(256 + 64);
  pair.expectEqualDisks([MUCH]);
  expect(victim.holds(LITTLE)).toBe(false);
}

for (const side of SIDES)
  scenario(`both see a split brain, and ${side} discards its data on command`, async (pair) => {
    await pair.ready();
    const [victim, survivor] = pair.from(side);
    await splitBrain(pair, survivor);
    await pair.onBoth(async (node) => {
      await logs(node, /Split-Brain detected but unresolved/);
      await shows(node, /cs:StandAlone/);
    });
    expect([survivor.holds(MUCH), victim.holds(LITTLE)]).toEqual([true, true]);
    await victim.sh('drbdadm connect --discard-my-data r0');
    await survivor.sh('drbdadm connect r0');
    await expectSolved(pair, victim);
  });

for (const side of SIDES)
  scenario(`after-sb-0pri discards the smaller changes of ${side}`, async (pair) => {
    await pair.ready({ net: { 'after-sb-0pri': 'discard-least-changes' } });
    const [victim, survivor] = pair.from(side);
    await splitBrain(pair, survivor);
    await expectSolved(pair, victim);
    await pair.onBoth((node) => logs(node, /Split-Brain detected, 0 primaries, automatically solved/));
  });
