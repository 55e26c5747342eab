/** The files in which a host remembers that it is drained, and what was notified. */
import fs from 'node:fs';
import path from 'node:path';
import { stateFolderOf } from '../host-files/last-known-disk';
import { type NotifyRecord } from './duties';

export const drainedFile = (runDirectory: string): string =>
  path.join(stateFolderOf(runDirectory), 'drained');
export const notifiedFile = (runDirectory: string): string =>
  path.join(stateFolderOf(runDirectory), 'notified.json');

export function isNotifyRecord(value: unknown): value is NotifyRecord {
  const { at, notices, pending } = Object(value) as Partial<NotifyRecord>;
  const isNotice = (one: unknown): boolean => {
    const { key, turn, title } = Object(one) as Record<string, unknown>;
    return typeof key === 'string' && typeof title === 'string' && Number.isInteger(turn);
  };
  return Number.isFinite(at) && Array.isArray(pending) && Array.isArray(notices) && notices.every(isNotice);
}

/** By resource. A damaged file counts as empty: the other nodes have copies. */
export function readNotified(runDirectory: string): ReadonlyMap<string, NotifyRecord> {
  try {
    const all = Object.entries(JSON.parse(fs.readFileSync(notifiedFile(runDirectory), 'utf8')) as object);
    return new Map(all.filter((entry): entry is [string, NotifyRecord] => isNotifyRecord(entry[1])));
  } catch {
    return new Map();
  }
}
