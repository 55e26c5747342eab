/** How long DRBD and Corosync wait for a node that has gone silent: `init --timeouts`. */
import { type Manager, TIMEOUTS, type Timeouts } from './cluster';

/**
 * A node that pauses for less than `ping-timeout` is never dropped, and a dead one after both values together. Two seconds
 * outlast three losses of one packet. Pacemaker waits for Corosync, so there DRBD can wait longer at no cost.
 */
export function pingOptions(timeouts: Timeouts, manager: Manager | undefined): Record<string, number> {
  if (timeouts === 'long') return { 'ping-int': 5, 'ping-timeout': 100 };
  return { 'ping-int': 1, 'ping-timeout': manager === 'pacemaker' ? 30 : 20 };
}

/** Undefined for DRBD's defaults, and for values of the user's. */
export const timeoutsIn = (
  option: (name: string) => string | undefined,
  manager: Manager | undefined,
): Timeouts | undefined =>
  TIMEOUTS.find((one) =>
    Object.entries(pingOptions(one, manager)).every(([name, value]) => option(name) === `${value}`),
  );

/** Corosync gives a node up after 2.2 times `token`. The coefficient would add 1.4 s for each node but two. */
export const tokenLines = (timeouts: Timeouts): string[] => [
  `token: ${timeouts === 'long' ? 7000 : 2000}`,
  'token_coefficient: 0',
];

const TOKEN = /^[ \t]*(token(?:_coefficient)?:[ \t]*\d+).*\r?\n/gm;

export const tokenLinesIn = (corosync: string): string[] =>
  [...corosync.matchAll(TOKEN)].map(([, line = '']) => line);

/** A corosync.conf with these lines in place of its own. */
export function withTokenLines(corosync: string, lines: readonly string[]): string {
  if (tokenLinesIn(corosync).join() === lines.join()) return corosync;
  const indented = lines.map((line) => `    ${line}\n`).join('');
  return corosync.replace(TOKEN, '').replace(/^\s*totem\s*\{.*\r?\n/m, `$&${indented}`);
}
