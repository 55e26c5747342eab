/** Scrubs on real daemons whose time must follow the damage, not the size. */
import { spawnSync } from 'node:child_process';
import { blocksIn } from '../../src/host-files/scrub/findings';
import { type Report } from '../../src/scrub/report';
import { isRelease } from '../depth';
import { QuickLab } from '../e2e/quick-lab';

const [BLOCK, TiB] = [4096, 2 ** 40];
const lab = new QuickLab({ hosts: 2, size: TiB, option: ['verify-alg=crc32c'] });
jest.setTimeout(600_000);

function scrub(...words: readonly string[]) {
  const env = lab.env('alpha');
  const began = performance.now();
  const options = { env, encoding: 'utf8', maxBuffer: 2 ** 26, timeout: 240_000 } as const;
  const { status, stdout } = spawnSync('udrbd', ['scrub', 'r0', '--json', ...words], options);
  process.stderr.write(`udrbd scrub ${words.join(' ')}: ${Math.round(performance.now() - began)} ms\n`);
  const [{ size = 0, bytesCompared = 0, damaged = [], repaired = [] } = {}] = (JSON.parse(stdout) as Report)
    .volumes;
  return {
    status,
    isWhole: bytesCompared === size,
    damaged: blocksIn(damaged),
    repaired: blocksIn(repaired),
  };
}

lab.serveEachTest();

// Reading all of it would take longer than a scrub gets here, on any machine.
test('an empty TiB is scrubbed, and the one block in it is found', () => {
  lab.damage('beta', [TiB / 2 / BLOCK], 0xee);
  expect(scrub('--repair', '--keep', 'alpha')).toEqual({ status: 0, isWhole: true, damaged: 0, repaired: 1 });
});

const SCATTERED = isRelease ? 10_000 : 500;
test(`${SCATTERED} scattered blocks are counted exactly, and repaired`, () => {
  const blocks = Array.from({ length: SCATTERED }, (_, index) => 5 * index);
  lab.damage('beta', blocks, 0xee);
  expect(scrub()).toMatchObject({ status: 2, damaged: SCATTERED });
  expect(scrub('--only', '20480+4096')).toMatchObject({ status: 2, damaged: SCATTERED });
  expect(scrub('--repair', '--keep', 'alpha')).toMatchObject({ status: 0, damaged: 0, repaired: SCATTERED });
});
