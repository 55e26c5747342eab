/** What `drbdadm up` does before each attach, done by one process for all disks (drbdmeta/apply-logs-main.ts). */
import { execFile } from 'node:child_process';
import { type DiskSnapshot } from '../../control/contract/snapshot';
import { INDEX_FLEX_EXTERNAL } from '../../metadata/layout';
import { bundleArguments } from './own-programs';

function indexWord({ metaIndex }: DiskSnapshot): string {
  if (metaIndex >= 0) return String(metaIndex);
  return metaIndex === INDEX_FLEX_EXTERNAL ? 'flex-external' : 'internal';
}

/** Resolves with what went wrong; undefined if nothing did. */
export function applyActivityLogs(
  disks: readonly DiskSnapshot[],
  timeout: number,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      bundleArguments('apply-logs'),
      { timeout },
      (error, _, complaint) => resolve(error === null ? undefined : complaint.trim() || error.message),
    );
    child.stdin?.on('error', () => undefined);
    child.stdin?.end(JSON.stringify(disks.map((disk) => [disk.metaDevice, indexWord(disk)])));
  });
}
