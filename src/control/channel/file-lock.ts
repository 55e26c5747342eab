/** Locks of flock(2): seen in every namespace, and gone with the last descriptor of the opened file, however its process ends. */
import fs from 'node:fs';
import { cFunction } from '../../system/libc';
import { formerDiskName, isHeldByDaemon } from './former-lock';

export type LockOutcome =
  | 'locked'
  /** Somebody else has it. */
  | 'held'
  /** The file system has no such locks. */
  | 'unsupported'
  /** No memory, or an error of a file server: it may be held. */
  | 'failed';

/** LOCK_SH and LOCK_EX, with LOCK_NB. */
const [SHARED_NOW, EXCLUSIVE_NOW] = [5, 6];
const [EBADF, EAGAIN, ENOLCK, ENOSYS, EOPNOTSUPP] = [9, 11, 37, 38, 95];

const flock = cFunction<[number, number]>('int flock(int, int)');

function outcomeOf(result: number): LockOutcome {
  if (result === 0) return 'locked';
  if (result === -EAGAIN) return 'held';
  return [ENOLCK, EOPNOTSUPP, ENOSYS, EBADF].includes(-result) ? 'unsupported' : 'failed';
}

/** Locks what `fd` has open, without waiting for whoever holds it. */
export const lockNow = (fd: number): LockOutcome => outcomeOf(flock(fd, EXCLUSIVE_NOW));

/** As `lockNow`, together with others who call this. */
export const shareLockNow = (fd: number): LockOutcome => outcomeOf(flock(fd, SHARED_NOW));

/** As `lockNow`, on a thread: a file server may be slow to answer. */
export const lockSoon = async (fd: number): Promise<LockOutcome> =>
  outcomeOf(await flock.onThread(fd, EXCLUSIVE_NOW));

/** As `lockNow` for a disk, which a daemon of release 0.1.0 would hold by a name alone (former-lock.ts). */
export function lockDiskNow(fd: number): LockOutcome {
  const outcome = lockNow(fd);
  if (outcome === 'held' || outcome === 'failed') return outcome;
  return isHeldByDaemon(formerDiskName(fs.fstatSync(fd))) ? 'held' : outcome;
}
