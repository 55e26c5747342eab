/** Connecting to a kernel with DRBD 8.4, the first sync, and writes in both directions. */
import { KiB, MiB, type Piece } from '../cluster/node';
import { DISK_BYTES } from '../cluster/cluster';
import { until } from '../../until';
import { DATA_BYTES, logs, type Pair, piece, shows, type Side, SIDES, withDrbd84 } from './pair';

const scenario = withDrbd84();

/** A sector, an odd range, a block, a range across two extents of the activity log, and the end of the volume. */
const awkwardPieces = (label: string): readonly Piece[] => [
  { label, offset: 512, bytes: 512 },
  { label, offset: 513_024, bytes: 1536 },
  piece(label, 1024, 4),
  piece(label, 3500, 2048),
  piece(label, DATA_BYTES / KiB - 4, 4),
];

async function writeAsPrimary(pair: Pair, side: Side): Promise<void> {
  const [primary, secondary] = await pair.promote(side);
  const pieces = awkwardPieces(`by ${side}`);
  await primary.write(...pieces);
  await primary.sh('drbdadm secondary r0');
  await until('the writes on the Secondary', () => pieces.every((one) => secondary.holds(one)));
  pair.expectEqualDisks(pieces);
}

for (const side of SIDES)
  scenario(`the first sync from ${side}, without authentication`, async (pair) => {
    await pair.connected();
    const [source, target] = pair.from(side);
    const data = piece('there before', 0, DATA_BYTES / KiB);
    source.plant(data);
    await source.sh('drbdadm primary --force r0');
    expect(await pair.resyncTo(target)).toBe(DATA_BYTES / KiB);
    pair.expectEqualDisks([data]);
  });

scenario('both prove that they know the shared secret', async (pair) => {
  await pair.connected({ net: { 'cram-hmac-alg': 'sha1', 'shared-secret': '"known to both"' } });
  await pair.onBoth((node) => logs(node, /Peer authenticated using 20 bytes HMAC/));
});

scenario('a peer with another secret is refused', async (pair) => {
  await pair.created({ net: { 'cram-hmac-alg': 'sha256', 'shared-secret': 'one' } });
  await pair.kernel.sh('sed -i s/one/two/ /etc/drbd.d/r0.res');
  await pair.onBoth('drbdadm up r0');
  // Who notices first hangs up, and the other one may see only that.
  const said = async (): Promise<string> => `${await pair.kernel.log()}${await pair.udrbd.log()}`;
  await until('a refusal', async () => /Authentication of peer failed(?!, trying)/.test(await said()));
  await until('StandAlone', async () =>
    `${await pair.kernel.state()}${await pair.udrbd.state()}`.includes('cs:StandAlone'),
  );
  expect(await said()).not.toContain('Peer authenticated');
});

for (const protocol of ['A', 'B', 'C'] as const)
  scenario(`protocol ${protocol} carries the writes of either Primary`, async (pair) => {
    await pair.ready({ protocol });
    await pair.bothShow(new RegExp(`UpToDate ${protocol} r`));
    for (const side of SIDES) await writeAsPrimary(pair, side);
    await pair.expectNoReconnect();
  });

scenario('data-integrity-alg covers the writes of either Primary, and a resync', async (pair) => {
  await pair.ready({ net: { 'data-integrity-alg': 'crc32c' } });
  for (const side of SIDES) await writeAsPrimary(pair, side);
  await pair.expectNoReconnect();
  await pair.udrbd.sh('drbdadm invalidate r0');
  await pair.resyncTo(pair.udrbd);
  pair.expectEqualDisks(awkwardPieces('by udrbd'));
  await pair.onBoth(async (node) => expect(await node.log()).not.toContain('Digest integrity check FAILED'));
});

for (const side of SIDES)
  scenario(`${side} pulls ahead of a stalled link, and the peer catches up`, async (pair) => {
    await pair.ready({ protocol: 'A', net: { 'on-congestion': 'pull-ahead', 'congestion-fill': '128k' } });
    const [primary, secondary] = await pair.promote(side);
    const burst = { ...piece('burst', 1024, 1024), blockBytes: 32 * KiB };
    // Before its first write, udrbd waits for the answer to a ping.
    await primary.write(piece('first', 0, 4));
    pair.cluster.network.stall();
    // The flush at its end may wait for the peer.
    const written = primary.write(burst);
    await shows(primary, /cs:Ahead/);
    pair.cluster.network.repair();
    await written;
    await logs(secondary, /-> Behind/);
    expect(await pair.resyncTo(secondary)).toBeLessThanOrEqual(1024 + 4);
    pair.expectEqualDisks([burst]);
    expect(await pair.kernel.log()).not.toContain('Connection closed');
  });

for (const side of SIDES)
  scenario(`${side} grows the volume while it is Primary`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side);
    const [before, after] = [piece('before', 0, 64), piece('after', 20 * 1024, 64)];
    await primary.write(before);
    await pair.onBoth((node) => node.growDisk(DISK_BYTES + 8 * MiB));
    await primary.sh('drbdadm resize r0');
    expect(await pair.resyncTo(secondary)).toBe(8 * 1024);
    await primary.write(after);
    pair.expectEqualDisks([before, after], DATA_BYTES + 8 * MiB);
    expect(Number(await pair.kernel.sh('cat /sys/block/drbd0/size')) * 512).toBe(DATA_BYTES + 8 * MiB);
  });
