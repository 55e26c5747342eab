/** Writes that are larger than the client's share of the host's memory. */
import { randomBytes } from 'node:crypto';
import { LEAST_SHARE, MemoryBudget } from '../../../src/engine/memory-budget';
import { until } from '../../until';
import { clientFlags, option, request, Session } from './nbd-session';

const MiB = 1024 * 1024;
const ENOSPC = 28;

async function connect(budget: MemoryBudget): Promise<Session> {
  const session = new Session(4 * MiB, budget);
  session.give(Buffer.concat([clientFlags, option(1)]));
  await session.settle();
  session.take();
  return session;
}
/** Cookie and error of each. */
async function answers(session: Session, count: number): Promise<number[][]> {
  let all = Buffer.alloc(0);
  await until('the answers', () => (all = Buffer.concat([all, session.take()])).length >= 16 * count);
  await session.settle();
  all = Buffer.concat([all, session.take()]);
  return Array.from({ length: all.length / 16 }, (_, at) => [
    all.readUInt32BE(16 * at + 12),
    all.readUInt32BE(16 * at + 4),
  ]);
}

test('each is written completely and answered once, and one that is refused writes nothing', async () => {
  const budget = new MemoryBudget(0);
  let most = 0;
  const session = await connect(budget);
  const data = randomBytes(MiB + 512);
  const bytes = Buffer.concat([
    request({ command: 1, cookie: 1, offset: 512, data }),
    request({ command: 1, cookie: 2, offset: 3 * MiB, data }),
    request({ command: 1, flags: 1, cookie: 3, offset: 1.5 * MiB, data }),
  ]);
  for (let at = 0; at < bytes.length; at += 100_000) {
    session.give(bytes.subarray(at, at + 100_000));
    most = Math.max(most, budget.used);
  }
  expect((await answers(session, 3)).sort()).toEqual([
    [1, 0],
    [2, ENOSPC],
    [3, 0],
  ]);
  const wanted = Buffer.alloc(4 * MiB);
  for (const offset of [512, 1.5 * MiB]) wanted.set(data, offset);
  expect(session.device.bytes.equals(wanted)).toBe(true);
  expect([most, budget.used]).toEqual([LEAST_SHARE, 0]);
});

test('a client that leaves in the middle of one gives its memory back', async () => {
  const budget = new MemoryBudget(0);
  const session = await connect(budget);
  session.give(request({ command: 1, cookie: 1, data: Buffer.alloc(MiB, 1) }).subarray(0, MiB / 2));
  await session.settle();
  expect(budget.used).toBeGreaterThan(0);
  session.close();
  await until('the end', () => session.gone);
  expect(budget.used).toBe(0);
});
