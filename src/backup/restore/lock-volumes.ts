/** One restore of a volume at a time. */
import fs from 'node:fs';
import path from 'node:path';
import { lockNow } from '../../host-files/file-lock';
import { SetupError } from '../../command/setup-error';
import { type Subject } from '../../command/subject';

/** Until this process ends. Look for openers afterwards: a killed restore is one until its last write has ended. */
export function lockVolumes({ directory, devices, resource, host }: Subject): void {
  for (const { minor, volume } of devices) {
    const file = path.join(directory, `restore-${minor}.lock`);
    const outcome = lockNow(fs.openSync(file, 'a', 0o600));
    if (outcome === 'held')
      throw new SetupError(
        `another restore of ${resource.name}/${volume} is running on ${host}. Wait for it, or end it`,
      );
    if (outcome !== 'locked')
      throw new SetupError(`cannot lock ${file} against other restores: flock ${outcome}`);
  }
}
