/** With UDRBD_RECORD=1, this also writes the recording that test/drbdmeta/recorded-sessions.ci.test.ts plays. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import zlib from 'node:zlib';
import { type Drbdmeta, type Entry, playSession } from '../drbdmeta/random-sessions';
import { runHere, ScratchHost } from '../drbdmeta/scratch-host';
import { goldenFolder } from '../metadata/golden-images';
import { currentPrograms, withCurrentRelease } from './current-release';

const IMAGES = Number(process.env.DRBDMETA_IMAGES ?? 300);
const FIRST_SEED = Number(process.env.DRBDMETA_SEED ?? 1);
/** The recording also has those that once differed. */
const SEEDS = [
  ...Array.from({ length: IMAGES }, (_, index) => FIRST_SEED + index),
  ...(process.env.UDRBD_RECORD === '1' ? [2701160] : []),
];

const scratch = new ScratchHost();
afterAll(() => scratch.remove());

const real: Drbdmeta = (argv) => {
  const { status, stdout, stderr } = spawnSync(`${currentPrograms}/drbdmeta`, argv, {
    argv0: 'drbdmeta',
    cwd: scratch.folder,
    stdio: ['ignore', 'pipe', 'pipe'],
    encoding: 'latin1',
    maxBuffer: 2 ** 28,
  });
  return { status: status ?? 128, stdout, stderr };
};

withCurrentRelease(
  'random images: every command gives the status, both streams and the bytes of drbd-utils 9.36.2',
  async () => {
    const recording: Record<number, Entry[]> = {};
    const differing: string[] = [];
    for (const seed of SEEDS) {
      const theirs = (recording[seed] = await playSession(seed, scratch, real));
      const ours = await playSession(seed, scratch, (argv) => runHere(scratch, argv));
      const at = theirs.findIndex((entry, index) => !isDeepStrictEqual(entry, ours[index]));
      if (at >= 0)
        differing.push(
          `seed ${seed}\n  real ${JSON.stringify(theirs[at])}\n  ours ${JSON.stringify(ours[at])}`,
        );
    }
    const commands = Object.values(recording).flat().length;
    process.stderr.write(
      `drbdmeta: ${SEEDS.length - differing.length} of ${SEEDS.length} random images are identical, with ${commands} commands\n`,
    );
    if (process.env.UDRBD_RECORD === '1')
      fs.writeFileSync(`${goldenFolder}/sessions-9.36.json.gz`, zlib.gzipSync(JSON.stringify(recording)));
    expect(differing.join('\n')).toBe('');
  },
  1_800_000,
);
