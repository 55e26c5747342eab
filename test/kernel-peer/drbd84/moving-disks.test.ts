/** A disk with an active activity log or out-of-sync bits changes between the kernel with DRBD 8.4 and udrbd. */
import { type Node } from '../cluster/node';
import { type Pair, piece, shows, withDrbd84 } from './pair';

const scenario = withDrbd84();

const ALONE = piece('written alone', 9000, 64);

/** The node is Primary without its peer, writes, and crashes. One more write reaches only its disk. */
async function crashAlone(pair: Pair, node: Node, label: string): Promise<void> {
  await node.sh('drbdadm primary r0');
  await pair.cut();
  await node.write({ ...ALONE, label });
  await node.crash();
  node.plant(piece(label, 11_000, 4));
  pair.cluster.network.repair();
  await pair.kernel.clearLog();
}

async function expectItsExtentResynced(pair: Pair, label: string): Promise<void> {
  await pair.udrbd.sh('drbdadm up r0');
  expect(await pair.resyncTo(pair.kernel)).toBe(4096);
  pair.expectEqualDisks([{ ...ALONE, label }, piece(label, 11_000, 4)]);
}

for (const [place, words] of [
  ['internal', '/dev/vda internal'],
  ['external', '/dev/vdb flex-external'],
])
  scenario(`a crashed Primary's disk with ${place} meta-data moves to udrbd and back`, async (pair) => {
    await pair.ready(place === 'external' ? { secondDisk: 'meta-data' } : {}, 'kernel');
    await crashAlone(pair, pair.udrbd, 'by the kernel');
    const udrbd = await pair.cluster.start('beta', 'udrbd');
    expect((await udrbd.ask('drbdadm up r0')).stderr).toContain("'drbdadm create-md r0'");
    await udrbd.sh('drbdadm down r0; drbdadm create-md --force r0');
    await expectItsExtentResynced(pair, 'by the kernel');

    await shows(udrbd, /ro:Secondary\/Secondary/);
    await crashAlone(pair, udrbd, 'by udrbd');
    await udrbd.sh(`drbdmeta --force 0 v08 ${words} create-md`);
    await pair.cluster.start('beta', 'kernel');
    await expectItsExtentResynced(pair, 'by udrbd');
  });
