import { setImmediate as nextIteration } from 'node:timers/promises';
import { FewAtATime } from '../../src/daemon/restart/few-at-a-time';

test('all jobs run in order and within the limit, also when some fail', async () => {
  const jobs = new FewAtATime(2);
  const begun: number[] = [];
  let [running, most] = [0, 0];
  const job = async (index: number): Promise<void> => {
    begun.push(index);
    most = Math.max(most, ++running);
    await nextIteration();
    running--;
    if (index < 2) throw new Error('refused');
  };
  const ends = await Promise.allSettled([0, 1, 2, 3, 4].map((index) => jobs.run(() => job(index))));
  expect(ends.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
  expect([begun, most]).toEqual([[0, 1, 2, 3, 4], 2]);
});
