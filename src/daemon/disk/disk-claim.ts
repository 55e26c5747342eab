/**
 * One daemon at a time may use a backing file: it is locked by flock(2), in whatever namespace the other one is. (Block
 * devices are claimed by O_EXCL.) The lock belongs to what was opened, so it lasts until the last write has ended.
 */
import type fs from 'node:fs';
import { lockSoon } from '../../control/channel/file-lock';
import { formerDiskName, takeFormerLock } from '../../control/channel/former-lock';

export interface DiskClaim {
  release(): void;
}

/** Undefined if another process holds the claim. Where a file system has no such locks only the former one is there. */
export async function claimFile(fd: number, stat: fs.Stats): Promise<DiskClaim | undefined> {
  const outcome = await lockSoon(fd);
  if (outcome === 'held' || outcome === 'failed') return undefined;
  const former = await takeFormerLock(formerDiskName(stat)).catch(() => undefined);
  if (former === 'held') return undefined;
  return { release: () => void former?.release() };
}
