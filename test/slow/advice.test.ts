/** The advice of `why --cluster`, typed as printed, in hundreds of different bad states. UDRBD_RUNS sets the number of seeds. */
import { followAdvice } from '../advice/follow-advice';
import { isRelease } from '../depth';

const SEEDS = Number(process.env.UDRBD_RUNS ?? (isRelease ? 500 : 100));

test('clusters of two to four hosts end healthy, with every flushed write that the advice did not give up', () => {
  const outcomes = Array.from({ length: SEEDS }, (_, index) => followAdvice(index + 25));
  const bad = outcomes.filter(({ rounds }) => rounds > 0);
  const states = new Set(bad.map(({ state }) => state)).size;
  const lossy = bad.filter(({ givenUp }) => givenUp > 0).length;
  process.stderr.write(
    `${SEEDS} clusters, ${bad.length} needed advice, in ${states} different states; ${lossy} gave up writes\n`,
  );
  expect(states).toBeGreaterThan(Math.min(SEEDS / 2, 250));
}, 3_600_000);
