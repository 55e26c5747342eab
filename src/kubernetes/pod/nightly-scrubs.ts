/** What drbd-scrub@.timer does on other hosts: LINSTOR's resources come and go without anybody to enable a timer. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorMessage } from '../../program/system-error';

const HOUR = 3_600_000;

export interface ScrubbedNode {
  resources(): Promise<readonly string[]>;
  /** Runs `udrbd` with these words, and rejects if it fails. */
  udrbd(...words: readonly string[]): Promise<void>;
  say(text: string): void;
}

/** Milliseconds to a moment between 01:00 and 04:00, so that the nodes do not all begin at once. */
export function untilNextNight(now: Date, luck: number): number {
  const start = new Date(now);
  start.setHours(1, 0, 0, 0);
  if (start <= now) start.setDate(start.getDate() + 1);
  return start.getTime() - now.getTime() + luck * 3 * HOUR;
}

/** One after the other. The command itself knows whether a scrub is due, and whether this node is in charge. */
export async function scrubAll(node: ScrubbedNode, days: number): Promise<void> {
  const tell = (what: string) => (error: unknown) => node.say(`${what}: ${errorMessage(error)}`);
  for (const name of (await node.resources().catch(tell('No scrub tonight'))) ?? [])
    await node
      .udrbd('scrub', '--every', String(days), '--repair', '--', name)
      .catch(tell(`The scrub of ${name}`));
}

export async function scrubEachNight(node: ScrubbedNode, days: number): Promise<never> {
  for (;;) {
    await pause(untilNextNight(new Date(), Math.random()));
    await scrubAll(node, days);
  }
}
