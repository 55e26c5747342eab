/** Scrubs on real daemons whose time must follow the damage, not the size. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { forgetConnections } from '../../src/drbdsetup/connections';
import { disksOf, hostEnvironment } from '../../src/lab/lab-host';
import { blocksIn } from '../../src/control/scrub/findings';
import { type Report } from '../../src/udrbd/scrub/report';
import { isRelease } from '../depth';
import { block, QuickLab, well } from '../e2e/quick-lab';

const [BLOCK, TiB] = [4096, 2 ** 40];
const lab = new QuickLab({ hosts: 2, size: TiB, option: ['verify-alg=crc32c'] });
jest.setTimeout(600_000);

function scrub(...words: readonly string[]) {
  const env = hostEnvironment(lab.host('alpha'), lab.configFile);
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
function rot(offsets: readonly number[]): void {
  const fd = fs.openSync(disksOf(lab.host('beta'))[0] ?? '', 'r+');
  for (const offset of offsets) fs.writeSync(fd, block(0xee), 0, BLOCK, offset);
  fs.fsyncSync(fd);
  fs.closeSync(fd);
}

beforeAll(async () => {
  await lab.beginScene();
  await lab.until(...well);
  await lab.on('alpha', 'primary', 'r0');
});
afterAll(async () => {
  await lab.down();
  forgetConnections();
});

// Reading all of it would take longer than a scrub gets here, on any machine.
test('an empty TiB is scrubbed, and the one block in it is found', () => {
  rot([TiB / 2]);
  expect(scrub('--repair', '--keep', 'alpha')).toEqual({ status: 0, isWhole: true, damaged: 0, repaired: 1 });
});

const SCATTERED = isRelease ? 10_000 : 500;
test(`${SCATTERED} scattered blocks are counted exactly, and repaired`, () => {
  rot(Array.from({ length: SCATTERED }, (_, index) => 5 * index * BLOCK));
  expect(scrub()).toMatchObject({ status: 2, damaged: SCATTERED });
  expect(scrub('--only', '20480+4096')).toMatchObject({ status: 2, damaged: SCATTERED });
  expect(scrub('--repair', '--keep', 'alpha')).toMatchObject({ status: 0, damaged: 0, repaired: SCATTERED });
});
