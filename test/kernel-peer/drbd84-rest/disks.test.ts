/** Disks that come and go, discards and several volumes, beside a kernel with DRBD 8.4. */
import { KiB } from '../cluster/node';
import { DATA_BYTES, logs, piece, shows, SIDES, withDrbd84 } from '../drbd84/pair';

const scenario = withDrbd84('qemu-io');

const [BEFORE, MEANWHILE] = [piece('before', 0, 256), piece('meanwhile', 6000, 64)];

for (const side of SIDES) {
  scenario(`${side} detaches as Secondary, and is resynced after attach`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side === 'udrbd' ? 'the kernel' : 'udrbd');
    await secondary.sh('drbdadm detach r0');
    await shows(primary, /ds:UpToDate\/Diskless/);
    await primary.write(MEANWHILE);
    await secondary.sh('drbdadm attach r0');
    expect(await pair.resyncTo(secondary)).toBeLessThan(DATA_BYTES / KiB);
    pair.expectEqualDisks([MEANWHILE]);
  });

  scenario(`${side} detaches as Primary, works through its peer, and attaches again`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side);
    await primary.write(BEFORE);
    await primary.sh('drbdadm detach r0');
    await shows(secondary, /ds:UpToDate\/Diskless/);
    await primary.write(MEANWHILE);
    expect([await primary.reads(BEFORE), await primary.reads(MEANWHILE)]).toEqual([true, true]);
    expect(primary.holds(MEANWHILE)).toBe(false);
    await primary.sh('drbdadm attach r0');
    expect(await pair.resyncTo(primary)).toBeLessThan(DATA_BYTES / KiB);
    pair.expectEqualDisks([BEFORE, MEANWHILE]);
  });

  scenario(`${side} connects without a disk, and reads and writes through its peer`, async (pair) => {
    await pair.ready();
    const [client, server] = pair.from(side);
    await client.sh('drbdadm disconnect r0; drbdadm detach r0; drbdadm connect r0');
    await shows(client, /cs:Connected .* ds:Diskless\/UpToDate/);
    await pair.promote(side);
    await client.write(MEANWHILE);
    expect([server.holds(MEANWHILE), await client.reads(MEANWHILE)]).toEqual([true, true]);
  });

  scenario(`a discard by ${side} leaves equal disks`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side);
    await primary.write(piece('data', 0, 3072));
    await primary.discard(1024 * KiB, 1024 * KiB);
    await primary.write(MEANWHILE);
    pair.expectEqualDisks([piece('data', 0, 1024), MEANWHILE]);
    expect(secondary.stored(1024 * KiB, 1024 * KiB).some((byte) => byte !== 0)).toBe(false);
    await pair.expectNoReconnect();
  });

  scenario(
    `a resync to ${side} with rs-discard-granularity zeroes what the source has not written`,
    async (pair) => {
      await pair.ready({ disk: { 'rs-discard-granularity': 65536 } });
      const [target, source] = pair.from(side);
      source.plant(BEFORE);
      target.plant(MEANWHILE);
      await target.sh('drbdadm invalidate r0');
      await pair.resyncTo(target);
      pair.expectEqualDisks([BEFORE]);
    },
  );

  scenario(`two volumes of ${side} replicate and resync each by itself`, async (pair) => {
    await pair.ready({ secondDisk: 'volume' });
    const [primary] = await pair.promote(side);
    const [first, second, later] = [
      piece('first', 0, 64, 0),
      piece('second', 0, 64, 1),
      piece('later', 512, 64, 1),
    ];
    await primary.write(first, second);
    pair.expectEqualDisks([first, second]);
    await pair.cut();
    await primary.write(later);
    pair.cluster.network.repair();
    await logs(pair.kernel, /drbd1: Began resync as \w+ \(will sync 64 KB/);
    await pair.inSync();
    pair.expectEqualDisks([first, second, later]);
  });
}
