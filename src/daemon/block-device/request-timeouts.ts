/** Kernels from 6.15 on can be told to end FUSE connections whose requests take too long. */
import fs from 'node:fs';
import path from 'node:path';

const SETTINGS = ['default_request_timeout', 'max_request_timeout'];

/** What to warn of: I/O that waits for quorum or data would cost the block device. Undefined without such a limit. */
export function requestTimeoutWarning(directory = '/proc/sys/fs/fuse'): string | undefined {
  const limits = SETTINGS.flatMap((name) => {
    try {
      const seconds = Number(fs.readFileSync(path.join(directory, name), 'latin1'));
      return seconds > 0 ? [`${path.join(directory, name)} is ${seconds}`] : [];
    } catch {
      // An older kernel.
      return [];
    }
  });
  if (limits.length === 0) return undefined;
  return (
    `${limits.join(', ')}: the kernel aborts a DRBD block device whose I/O is suspended for that many seconds; ` +
    'write 0 there before resources are brought up'
  );
}
