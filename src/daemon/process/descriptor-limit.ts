/**
 * How many more files this process may open. The kernel gives the lowest free number, so the number of a new descriptor
 * tells how full the table is.
 */
import fs from 'node:fs';

/**
 * Descriptors that each kind of newcomer has to leave, where there are enough to share. The last ones are for the resources that run: their
 * votes and records, and their peers when those reconnect. Commands come before new users, since one may take a resource down.
 */
const RESERVES = { resource: 96, user: 64, command: 32, peer: 16 } as const;
const ENOUGH = 256;

export const usedUp = (limit: number): string =>
  `the daemon's file descriptors are used up (limit ${limit}). Raise the limit (LimitNOFILE, ulimit -n)`;

function readLimit(): number {
  try {
    const text = fs.readFileSync('/proc/self/limits', 'latin1');
    return Number(/^Max open files\s+(\d+)/m.exec(text)?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}

let known: number | undefined;

/** Without a reserve, what is opened for a moment can take a client's place. */
export const hasReserve = (limit = (known ??= readLimit())): boolean => limit >= ENOUGH;

export interface Room {
  readonly limit: number;
  /** There are hardly any left. */
  readonly scarce: boolean;
  /** What is left is not for this kind of newcomer. */
  readonly reserved: boolean;
}
/** After `fd` was opened. */
export function roomAfter(fd: number, kind: keyof typeof RESERVES, limit = (known ??= readLimit())): Room {
  const left = limit - 1 - fd;
  const reserve = hasReserve(limit) ? RESERVES[kind] : 0;
  return { limit, scarce: left <= reserve, reserved: left < reserve };
}

/** Why no further resource, volume or peer can be taken on; undefined if it can. */
export function whyNoRoomForResource(): string | undefined {
  const limit = (known ??= readLimit());
  try {
    const fd = fs.openSync('/dev/null', 'r');
    fs.closeSync(fd);
    return roomAfter(fd, 'resource').reserved ? usedUp(limit) : undefined;
  } catch {
    return usedUp(limit);
  }
}
