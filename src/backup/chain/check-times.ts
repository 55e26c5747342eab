/** When all data of each point were last read from the storage, those that it shares with older points included. */
import fs from 'node:fs';
import path from 'node:path';
import { replaceFile } from '../stable-files';
import { type Chain } from './chain';

/** Milliseconds. With a backup each night, and one that fails, no point goes unread for more than two weeks. */
const CHECK_AFTER = 12 * 86_400_000;

const fileOf = ({ folder }: Chain): string => path.join(folder, '.checked');

/** In milliseconds, by point. */
export function checkTimesOf(chain: Chain): ReadonlyMap<string, number> {
  try {
    const entries = Object.entries<unknown>(JSON.parse(fs.readFileSync(fileOf(chain), 'utf8')));
    const times = entries.map(([point, time]) => [point, Date.parse(String(time))] as const);
    return new Map(times.filter(([, time]) => Number.isFinite(time)));
  } catch {
    return new Map();
  }
}

export function noteChecked(chain: Chain, points: readonly string[], time: number): void {
  const before = checkTimesOf(chain);
  const entries = chain.points().flatMap((point) => {
    const checked = points.includes(point) ? time : before.get(point);
    return checked === undefined ? [] : [[point, new Date(checked).toISOString()]];
  });
  try {
    replaceFile(fileOf(chain), JSON.stringify(Object.fromEntries(entries), undefined, 2));
  } catch {
    // A folder that is read-only can be checked, too. Without the note the next check only comes sooner.
  }
}

/** A time in the future comes from a wrong clock. */
export function isCheckDue(chain: Chain): boolean {
  const times = checkTimesOf(chain);
  const isRecent = (point: string): boolean => Math.abs(Date.now() - (times.get(point) ?? 0)) < CHECK_AFTER;
  return !chain.points().every(isRecent);
}
