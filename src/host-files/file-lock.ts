/** Locks of flock(2): seen in every namespace, and gone with the last descriptor of the opened file, however its process ends. */
import { cFunction } from '../system/libc';
import { isNameLocked } from './name-lock';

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

/** As `lockNow`. Where the file system has no such locks, looks whether a daemon holds the name lock instead. */
export function lockUnlessNamed(fd: number, name: string): LockOutcome {
  const outcome = lockNow(fd);
  return outcome === 'unsupported' && isNameLocked(name) ? 'held' : outcome;
}
