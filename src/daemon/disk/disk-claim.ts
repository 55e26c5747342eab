/**
 * One daemon at a time may use a backing file: it is locked by flock(2), in whatever namespace the other one is. (Block
 * devices are claimed by O_EXCL.) The lock belongs to what was opened: a program that inherits the descriptor keeps it.
 */
import fs from 'node:fs';
import { lockSoon } from '../../control/channel/file-lock';
import { formerDiskName, takeFormerLock } from '../../control/channel/former-lock';

export interface DiskClaim {
  /** What has to be inherited besides the file to keep the claim alive: undefined if nothing, -1 if it is not known. */
  readonly descriptor: number | undefined;
  release(): void;
}

/** Undefined if another process holds the claim. Where a file system has no such locks only the former one is there. */
export async function claimFile(fd: number): Promise<DiskClaim | undefined> {
  const outcome = await lockSoon(fd);
  if (outcome === 'held' || outcome === 'failed') return undefined;
  const former = await takeFormerLock(formerDiskName(fs.fstatSync(fd))).catch(() => undefined);
  if (former === 'held') return undefined;
  return {
    descriptor: outcome === 'locked' ? undefined : -1,
    release: () => void former?.release(),
  };
}
