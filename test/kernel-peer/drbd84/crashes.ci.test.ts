/** The daemon is killed, or the power of the kernel with DRBD 8.4 is cut, in the middle of writing. */
import { until } from '../../until';
import { KiB, type Node } from '../cluster/node';
import { DATA_BYTES, type Pair, piece, shows, SIDES, withDrbd84 } from './pair';

const scenario = withDrbd84();

const FLUSHED = piece('flushed before the crash', 0, 128);
const IN_FLIGHT = piece('in flight', 1024, 2048);
const LATER = piece('written by the survivor', 9000, 64);

/** `writing` ends when the crash has happened, if not before. */
async function crashDuring(pair: Pair, writing: Promise<void>, victim: Node, secondary: Node): Promise<void> {
  await until('the first write on the Secondary', () => secondary.holds({ ...IN_FLIGHT, bytes: 4 * KiB }));
  await victim.crash();
  pair.cluster.network.reset();
  await writing;
}

for (const side of SIDES)
  scenario(`${side} crashes as Secondary under writes, and catches up`, async (pair) => {
    await pair.ready();
    const [primary, secondary] = await pair.promote(side === 'udrbd' ? 'the kernel' : 'udrbd');
    await primary.write(FLUSHED);
    await crashDuring(pair, primary.write(IN_FLIGHT, IN_FLIGHT, IN_FLIGHT), secondary, secondary);
    await primary.write(LATER);
    await pair.revive(secondary);
    expect(await pair.resyncTo(secondary)).toBeLessThan(DATA_BYTES / KiB / 2);
    pair.expectEqualDisks([FLUSHED, IN_FLIGHT, LATER]);
  });

for (const side of SIDES)
  scenario(`${side} crashes as Primary: fail-over, resync and back`, async (pair) => {
    await pair.ready();
    const [crashed, survivor] = await pair.promote(side);
    await crashed.write(FLUSHED);
    await crashDuring(pair, crashed.writeUntilCrash(IN_FLIGHT), crashed, survivor);
    await shows(survivor, /cs:(WFConnection|Unconnected)/);
    await survivor.sh('drbdadm primary r0');
    expect(await survivor.reads(FLUSHED)).toBe(true);
    await survivor.write(LATER);
    // A write that reached only the crashed disk, in an extent of its activity log.
    crashed.plant(piece('never acknowledged', 3500, 4));
    await pair.revive(crashed);
    expect(await pair.resyncTo(crashed)).toBe(4096 + 64);
    pair.expectEqualDisks([FLUSHED, LATER]);

    await survivor.sh('drbdadm secondary r0');
    await pair.promote(side);
    expect(await crashed.reads(LATER)).toBe(true);
    const back = piece('after the way back', 12_000, 64);
    await crashed.write(back);
    pair.expectEqualDisks([FLUSHED, LATER, back]);
  });
