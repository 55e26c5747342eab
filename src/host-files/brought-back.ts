/**
 * The resources that the supervisor has brought back after a crash of the worker, and that nobody has brought up since. Whoever has
 * killed the daemon may not expect them: the first `drbdadm up` of each succeeds, as `adjust`.
 */
import fs from 'node:fs';
import path from 'node:path';
import { allWorkerFolders } from './worker-files';

const listIn = (workerFolder: string): string => path.join(workerFolder, 'brought-back');
const fileOf = (workerFolder: string, resource: string): string =>
  path.join(listIn(workerFolder), `${encodeURIComponent(resource)}.res`);

/** Replaces the list of one worker. */
export function noteBroughtBack(workerFolder: string, resources: readonly string[]): void {
  fs.rmSync(listIn(workerFolder), { recursive: true, force: true });
  if (resources.length > 0) fs.mkdirSync(listIn(workerFolder));
  for (const resource of resources) fs.writeFileSync(fileOf(workerFolder, resource), '');
}
export function forgetBroughtBack(runDirectory: string, resource: string): void {
  for (const folder of allWorkerFolders(runDirectory)) fs.rmSync(fileOf(folder, resource), { force: true });
}

export const broughtBack = (runDirectory: string): readonly string[] =>
  allWorkerFolders(runDirectory).flatMap((folder) => {
    try {
      return fs.readdirSync(listIn(folder)).map((name) => decodeURIComponent(name.slice(0, -4)));
    } catch {
      return [];
    }
  });
