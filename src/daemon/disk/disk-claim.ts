/**
 * One daemon at a time may use a backing file: it is locked by flock(2), in whatever namespace the other one is. (Block
 * devices are claimed by O_EXCL.) The lock belongs to what was opened, so it lasts until the last write has ended.
 */
import type fs from 'node:fs';
import { lockSoon } from '../../host-files/file-lock';
import { diskLockName, takeNameLock } from '../../host-files/name-lock';

export interface DiskClaim {
  release(): void;
}

/** Undefined if another process holds the claim. */
export async function claimFile(fd: number, stat: fs.Stats): Promise<DiskClaim | undefined> {
  const outcome = await lockSoon(fd);
  if (outcome !== 'unsupported') return outcome === 'locked' ? { release: () => undefined } : undefined;
  const byName = await takeNameLock(diskLockName(stat));
  return byName && { release: () => void byName.release() };
}
