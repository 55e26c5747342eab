/** The settings that a history of the search adds to those of its layout. */
import { type Load } from '../cluster/layout';
import { type RandomStream } from '../world/random-stream';

const drawLoad = (random: RandomStream): Load => ({
  seed: random.between(1, 999),
  writers: random.pick([1, 1, 2, 4, 8]),
  burst: random.pick([0, 2, 6, 16, 40]),
  later: random.pick([0, 2, 6]),
  think: random.pick([0, 0, 1, 10, 100]),
  eager: random.pick([0, 0.2, 1]),
  flushes: random.pick([0.03, 0.15, 0.4, 1]),
  fua: random.pick([0, 0, 0.1, 0.6]),
  zeros: random.pick([0, 0, 0.2]),
  reads: random.pick([0, 0.1, 0.4]),
  overlaps: random.pick([0, 0, 1]),
  blocks: random.pick([4, 32, 32]),
  sectors: random.pick([0, 0, 12, 40]),
  scatter: random.pick([0, 0, 0, 0, 0.3]),
  scattered: random.chance(0.1) ? 1024 : 1,
  cold: random.split('cold').pick([0, 0, 0.2, 0.5]),
});

/** A plain world has one volume, no random delays, and an application that commits one write at a time. */
export function drawSettings(
  random: RandomStream,
  layout: readonly string[],
  isPlain: boolean,
  fillsCaches = false,
  fixedLoad?: Partial<Load>,
): string[] {
  // The node with the lower id begins a connect, so it matters which of the disks is Primary.
  const primary = layout.includes('manager a') ? random.pick(['a', 'b']) : 'a';
  const manager = primary === 'a' ? [] : [`manager ${primary}`];
  if (isPlain) return manager;
  const rareFlushes = fillsCaches && random.chance(0.6) && { flushes: 0.03, fua: 0 };
  const load = Object.entries({ ...drawLoad(random), ...rareFlushes, ...fixedLoad }).map(
    ([name, value]) => `${name}=${value}`,
  );
  return [
    ...manager,
    ...(random.chance(0.5) ? [`luck ${random.between(1, 99_999)}`] : []),
    ...(random.chance(0.1) ? ['volumes 2'] : []),
    ...(random.chance(0.7) || fixedLoad ? [`load ${load.join(' ')}`] : []),
    ...(random.chance(0.25) ? ['csums-alg crc32c'] : []),
    // After a take-over, no suspended Primary resumes.
    ...(random.split('manager').chance(0.25) ? ['no-take-over'] : []),
    // A second client is another route for two-phase commits.
    ...(layout.includes('manager d') && !layout.includes('hosts 5') && random.split('clients').chance(0.25)
      ? ['hosts 5', 'diskless e']
      : []),
  ];
}
