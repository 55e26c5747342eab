/**
 * The resources that the supervisor has brought back after a crash of the worker, and that nobody has brought up since. Whoever has
 * killed the daemon may not expect them: the first `drbdadm up` of each succeeds, as `adjust`.
 */
import fs from 'node:fs';
import path from 'node:path';

const folderOf = (runDirectory: string): string => path.join(runDirectory, 'brought-back');
const fileOf = (runDirectory: string, resource: string): string =>
  path.join(folderOf(runDirectory), `${encodeURIComponent(resource)}.res`);

/** Replaces the list. */
export function noteBroughtBack(runDirectory: string, resources: readonly string[]): void {
  fs.rmSync(folderOf(runDirectory), { recursive: true, force: true });
  if (resources.length > 0) fs.mkdirSync(folderOf(runDirectory));
  for (const resource of resources) fs.writeFileSync(fileOf(runDirectory, resource), '');
}
export const forgetBroughtBack = (runDirectory: string, resource: string): void =>
  fs.rmSync(fileOf(runDirectory, resource), { force: true });

export function broughtBack(runDirectory: string): readonly string[] {
  try {
    return fs.readdirSync(folderOf(runDirectory)).map((name) => decodeURIComponent(name.slice(0, -4)));
  } catch {
    return [];
  }
}
