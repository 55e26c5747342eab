/** What a daemon costs: wake-ups of an idle one, memory of one that replicates. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { pause, until } from '../until';
import { Cluster } from './cluster';

const MiB = 1024 * 1024;
const daemons = [0, 1];
const seconds = 15;

/** How often all threads of a process went to sleep of their own accord. */
function sleeps(pid: number): number {
  let count = 0;
  for (const task of fs.readdirSync(`/proc/${pid}/task`)) {
    const status = fs.readFileSync(`/proc/${pid}/task/${task}/status`, 'latin1');
    count += Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1]);
  }
  return count;
}
function peakMemory(pid: number): number {
  const status = fs.readFileSync(`/proc/${pid}/status`, 'latin1');
  return Number(/^VmHWM:\s*(\d+) kB/m.exec(status)?.[1]) / 1024;
}

test('two connected daemons with nothing to do wake less than five times a second', async () => {
  const cluster = await Cluster.ready(2);
  try {
    // After the first sync they still store stamps, compile and collect garbage.
    await until('the daemons have settled', async () => {
      const total = (): number => sleeps(cluster.daemon(0)) + sleeps(cluster.daemon(1));
      const before = total();
      await pause(1000);
      return total() - before < 10;
    });
    const counts = daemons.map((index) => [sleeps(cluster.daemon(index))]);
    for (let second = 0; second < seconds; second++) {
      await pause(1000);
      for (const index of daemons) counts[index]?.push(sleeps(cluster.daemon(index)));
    }
    for (const totals of counts) {
      expect(totals[0]).toBeGreaterThan(0);
      const wakes = totals.slice(1).map((total, i) => total - (totals[i] ?? 0));
      // The median: in one of these seconds Node's garbage collector wakes all its threads about fifty times.
      wakes.sort((one, two) => one - two);
      expect(wakes[seconds >> 1]).toBeLessThan(5);
    }
  } finally {
    await cluster.destroy();
  }
});

test('replicating large and small writes takes less than 230 MiB', async () => {
  const cluster = await Cluster.ready(2);
  try {
    await cluster.run(0, 'drbdadm', 'primary', 'r0');
    // A client has one request under way.
    const writer = async (place: number): Promise<void> => {
      const client = await cluster.open(0);
      for (const [size, rounds] of [
        [MiB, 40],
        [4096, 200],
      ] as const) {
        const data = randomBytes(size);
        for (let round = 0; round < rounds; round++) await client.write(place * size, data);
      }
      await client.close();
    };
    await Promise.all(Array.from({ length: 8 }, (_, place) => writer(place)));
    // The Secondary peaks between 165 and 205 MiB, depending on when the garbage is collected.
    for (const index of daemons) expect(peakMemory(cluster.daemon(index))).toBeLessThan(230);
  } finally {
    await cluster.destroy();
  }
});
