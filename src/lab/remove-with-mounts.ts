/** Removes a host's directory without ever descending into a mount: with-proc-drbd leaves the real /proc in there. */
import fs from 'node:fs';
import { mountsBelow } from '../system/mount-table';
import { detachMount } from '../system/mounts';
import { LabError } from './lab-error';

export async function removeWithMounts(directory: string): Promise<void> {
  if (!fs.existsSync(directory)) return;
  const real = fs.realpathSync(directory);
  let problem = 'it was mounted again';
  // The last one mounted may cover the others.
  for (const point of mountsBelow(real).toReversed())
    await detachMount(point).catch(
      (error: unknown) => (problem = error instanceof Error ? error.message : String(error)),
    );
  const [left] = mountsBelow(real);
  if (left !== undefined)
    throw new LabError(
      `${directory} was not removed: ${left} is mounted (${problem}). Unmount it and try again.`,
    );
  fs.rmSync(directory, { recursive: true, force: true });
}
