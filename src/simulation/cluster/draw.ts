import { type RandomStream } from '../world/random-stream';

export function drawn<T>(
  choices: readonly (readonly [weight: number, choice: T])[],
  random: RandomStream,
): T | undefined {
  let at = random.fraction() * choices.reduce((sum, [weight]) => sum + weight, 0);
  return choices.find(([weight]) => (at -= weight) < 0)?.[1];
}

/** Milliseconds: mostly so few that the last deed is still under way. */
export function pauseAfterStep(random: RandomStream): number {
  const kind = random.fraction();
  if (kind < 0.7) return random.fraction() * 2;
  if (kind < 0.9) return random.fraction() * 30;
  if (kind < 0.985) return random.fraction() * 1000;
  return random.fraction() * 15000;
}
