/** Resyncs that DRBD 8.4 has no request for, refused disks, and resizes other than growing from the Primary. */
import { KiB, MiB } from '../cluster/node';
import { DATA_BYTES, logs, type Pair, piece, shows, SIDES, withDrbd84 } from '../drbd84/pair';

const scenario = withDrbd84();

const [ON_KERNEL, ON_UDRBD] = [piece('on the kernel', 400, 8), piece('on udrbd', 400, 8)];

/** Two Secondaries that know of 8 KiB in which they differ. */
async function verified(pair: Pair): Promise<void> {
  await pair.ready({ syncer: { 'verify-alg': 'crc32c' } });
  pair.kernel.plant(ON_KERNEL);
  pair.udrbd.plant(ON_UDRBD);
  await pair.udrbd.sh('drbdadm verify r0');
  await pair.bothShow(/cs:Connected.*\n.* oos:8\b/);
}

for (const [command, winner] of [
  ['invalidate --reset-bitmap=no r0', ON_KERNEL],
  ['invalidate-remote --reset-bitmap=no r0', ON_UDRBD],
  ['disconnect r0; drbdadm connect --discard-my-data r0', ON_KERNEL],
] as const)
  scenario(`drbdadm ${command} resyncs what a verify has found`, async (pair) => {
    await verified(pair);
    await pair.udrbd.sh(`drbdadm ${command}`);
    expect(await pair.resyncTo(winner === ON_KERNEL ? pair.udrbd : pair.kernel)).toBe(8);
    pair.expectEqualDisks([winner]);
  });

for (const side of SIDES)
  scenario(`a disk of ${side} that has diverged is not attached while connected`, async (pair) => {
    await pair.ready();
    const [diverged, other] = pair.from(side);
    await pair.cut();
    await pair.onBoth(async (node) => {
      await node.sh('drbdadm primary r0');
      await node.write(node === pair.kernel ? ON_KERNEL : ON_UDRBD);
      await node.sh('drbdadm secondary r0');
    });
    await diverged.sh('drbdadm detach r0');
    pair.cluster.network.repair();
    await shows(diverged, /cs:Connected .* ds:Diskless\/UpToDate/);
    await diverged.ask('drbdadm attach r0');
    await logs(other, /Disk attach process on the peer node was aborted/);
    await shows(diverged, /cs:Connected .* ds:Diskless\/UpToDate/);
    await shows(other, /cs:Connected .* ds:UpToDate\/Diskless/);
    expect([pair.kernel.holds(ON_KERNEL), pair.udrbd.holds(ON_UDRBD)]).toEqual([true, true]);
  });

for (const side of SIDES)
  scenario(
    `${side} as Secondary shrinks the volume, and grows it with and without a resync`,
    async (pair) => {
      await pair.ready();
      const [primary, secondary] = await pair.promote(side === 'udrbd' ? 'the kernel' : 'udrbd');
      const resize = async (options: string, bytes: number): Promise<void> => {
        await secondary.sh(`drbdsetup resize 0 ${options} --size=${bytes / 512}s`);
        await pair.kernel.sh(`until [ $(cat /sys/block/drbd0/size) = ${bytes / 512} ]; do sleep 0.1; done`);
        await logs(pair.udrbd, new RegExp(`size = .* \\(${bytes / KiB} KB\\)`));
      };
      await resize('', 4 * MiB);
      await resize('--assume-clean', 6 * MiB);
      await resize('', DATA_BYTES - MiB);
      expect(await pair.resyncTo(secondary)).toBe((DATA_BYTES - 7 * MiB) / KiB);
      const last = piece('at the new end', DATA_BYTES / KiB - 1028, 4);
      await primary.write(last);
      pair.expectEqualDisks([last]);
    },
  );
