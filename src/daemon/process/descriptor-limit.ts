/**
 * How many more files this process may open. The kernel gives the lowest free number, so the number of a new descriptor
 * tells how full the table is.
 */
import fs from 'node:fs';

/** Kept for disks, peers and tools where there is enough to share. */
const RESERVE = 64;
const ENOUGH = 4 * RESERVE;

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
  /** What is left is not for clients. */
  readonly reserved: boolean;
}
/** After `fd` was opened. */
export function roomAfter(fd: number, limit = (known ??= readLimit())): Room {
  const left = limit - 1 - fd;
  const reserve = hasReserve(limit) ? RESERVE : 0;
  return { limit, scarce: left <= reserve, reserved: left < reserve };
}
