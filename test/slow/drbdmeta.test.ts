/** More images for the conformance test: 40, and 400 for a release. */
import { compareGenerated, hasReference, type Tally } from '../drbdmeta/compare-with-reference';
import { ScratchHost } from '../drbdmeta/scratch-host';
import { isRelease } from '../depth';

const isInstalled = hasReference();
const compare = isInstalled ? test : test.skip;

const BATCH = isRelease ? 100 : 10;
const batches = Array.from({ length: 4 }, (_, i) => 10_000 + i * BATCH);

compare.each(batches)(
  'images from seed %i on: the same bytes, output and status as the reference after every command',
  async (first) => {
    const scratch = new ScratchHost();
    const tally: Tally = { images: 0, commands: 0 };
    try {
      for (let seed = first; seed < first + BATCH; seed++) await compareGenerated(scratch, seed, tally);
    } finally {
      scratch.remove();
      process.stderr.write(
        `drbdmeta: ${tally.commands} commands on ${tally.images} generated images compared\n`,
      );
    }
    expect(tally.images).toBe(BATCH);
  },
  1_800_000,
);
