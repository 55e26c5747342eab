/**
 * The lock that lets exactly one daemon serve a run directory. It is on the directory itself, so no file can be removed
 * under it, and systemd's cleaner of old files leaves a locked directory alone.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ControlError } from '../program/control-error';
import { lockSoon, type LockOutcome, lockUnlessNamed } from './file-lock';
import { hostLockName, takeNameLock } from './name-lock';

export interface HostLock {
  readonly fd: number;
  release(): Promise<void>;
}

/** A cleaner, or a tool that looks for the daemon, has the lock for a moment only. */
const TRIES = 10;
const PAUSE_MS = 50;

async function lockPatiently(fd: number): Promise<LockOutcome> {
  for (let left = TRIES; ; left--) {
    const outcome = await lockSoon(fd);
    if (outcome !== 'held' || left === 1) return outcome;
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
}

/** There when no daemon is, until the next one starts: then nobody need look for it any closer. */
const endedFile = (directory: string): string => path.join(directory, 'ended');
/** Before the lock is released. */
export const noteEnd = (directory: string): void =>
  fs.writeFileSync(endedFile(directory), '', { mode: 0o600 });

/** Takes the lock; undefined if another process holds it. Throws ControlError if that cannot be known. */
export async function takeHostLock(directory: string, inherited?: number): Promise<HostLock | undefined> {
  const fd = inherited ?? fs.openSync(directory, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
  const outcome = await lockPatiently(fd);
  const byName = outcome === 'unsupported' ? await takeNameLock(hostLockName(fs.fstatSync(fd))) : undefined;
  if (outcome !== 'locked' && byName === undefined) {
    fs.closeSync(fd);
    if (outcome !== 'failed') return undefined;
    throw new ControlError('run-directory', `Cannot lock the run directory ${directory}: flock(2) failed`);
  }
  fs.rmSync(endedFile(directory), { force: true });
  return {
    fd,
    release: async () => {
      await byName?.release();
      fs.closeSync(fd);
    },
  };
}

/** Quick: whether somebody may serve a run directory in which nobody listens. */
export const mayBeServed = (directory: string): boolean =>
  fs.existsSync(directory) && !fs.existsSync(endedFile(directory));

/** Whether a daemon lives that serves the run directory, whatever has become of its socket. */
export function isServed(directory: string): boolean {
  if (!mayBeServed(directory)) return false;
  const fd = fs.openSync(directory, fs.constants.O_RDONLY | fs.constants.O_DIRECTORY);
  try {
    const outcome = lockUnlessNamed(fd, hostLockName(fs.fstatSync(fd)));
    if (outcome === 'held' || outcome === 'failed') return true;
    // No daemon can start before we release the lock: the next tool need not look again, which costs it milliseconds.
    try {
      if (outcome === 'locked') noteEnd(directory);
    } catch {
      // It looks again, then.
    }
    return false;
  } finally {
    fs.closeSync(fd);
  }
}
