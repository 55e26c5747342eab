/** Resyncs with a kernel with DRBD 8.4 that are ordered, paused, interrupted and written into. */
import { KiB } from '../cluster/node';
import { DATA_BYTES, logs, type Pair, piece, shows, type Side, SIDES, withDrbd84 } from '../drbd84/pair';

const scenario = withDrbd84();

const ALL = piece('all', 0, DATA_BYTES / KiB);

/** A full sync that takes minutes until `hurry` is called. */
async function slowSyncTo(pair: Pair, side: Side) {
  await pair.ready({ syncer: { rate: '40k' } });
  const [target, source] = pair.from(side);
  source.plant(ALL);
  await source.sh('drbdadm primary r0');
  await target.sh('drbdadm invalidate r0');
  await Promise.all([shows(target, /cs:SyncTarget/), shows(source, /cs:SyncSource/)]);
  const hurry = async (): Promise<void> => {
    await pair.configure({});
    await pair.onBoth('drbdadm adjust r0');
  };
  return { target, source, hurry };
}

for (const side of SIDES) {
  scenario(`invalidate-remote by ${side}`, async (pair) => {
    await pair.ready();
    const [source, target] = pair.from(side);
    source.plant(ALL);
    await source.sh('drbdadm invalidate-remote r0');
    expect(await pair.resyncTo(target)).toBe(DATA_BYTES / KiB);
    pair.expectEqualDisks([ALL]);
  });

  scenario(`a resync to ${side} pauses until both have resumed it`, async (pair) => {
    const { target, source, hurry } = await slowSyncTo(pair, side);
    await source.sh('drbdadm pause-sync r0');
    await shows(target, /cs:PausedSyncT/);
    await target.sh('drbdadm pause-sync r0');
    await shows(source, /cs:PausedSyncS.* r-pu/);
    await source.sh('drbdadm resume-sync r0');
    await shows(target, /cs:PausedSyncT.* r--u/);
    await target.sh('drbdadm resume-sync r0');
    await hurry();
    await pair.resyncTo(target);
    pair.expectEqualDisks([ALL]);
  });

  scenario(`a resync to ${side} goes on after a cut, under writes`, async (pair) => {
    const { target, source, hurry } = await slowSyncTo(pair, side);
    const pieces = [piece('behind', 0, 64), piece('ahead', 15_000, 64), piece('during the cut', 8, 4)];
    await source.write(...pieces.slice(0, 2));
    await pair.cut();
    await source.write(...pieces.slice(2));
    pair.cluster.network.repair();
    await logs(pair.kernel, /Began resync[^]*Began resync/);
    await hurry();
    await pair.resyncTo(target);
    pair.expectEqualDisks(pieces.slice(1));
  });

  scenario(`the bitmap of ${side} is understood without use-rle`, async (pair) => {
    await pair.ready({ net: { 'use-rle': 'no' } });
    const [primary, secondary] = await pair.promote(side);
    const pieces = [piece('one', 4, 4), piece('other', 16_000, 300)];
    await secondary.sh('drbdadm disconnect r0');
    await primary.write(...pieces);
    await secondary.sh('drbdadm connect r0');
    expect(await pair.resyncTo(secondary)).toBe(304);
    pair.expectEqualDisks(pieces);
  });
}
