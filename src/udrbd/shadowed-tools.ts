/** An installation whose tools are hidden by others, usually those of drbd-utils, that come first in PATH. */
import fs from 'node:fs';
import path from 'node:path';

const TOOLS = ['drbdadm', 'drbdsetup', 'drbdmeta'];

function firstIn(folders: readonly string[], name: string): string | undefined {
  return folders
    .map((folder) => path.join(folder, name))
    .find((file) => {
      try {
        fs.accessSync(file, fs.constants.X_OK);
        return true;
      } catch {
        return false;
      }
    });
}

/** Undefined where all is well, or where this udrbd is not the one in PATH. */
export function shadowWarning(ownDirectory: string, searchPath = ''): string | undefined {
  const folders = searchPath.split(path.delimiter).filter((folder) => path.isAbsolute(folder));
  const isOurs = (file: string): boolean =>
    path.dirname(fs.realpathSync(file)) === fs.realpathSync(ownDirectory);
  const udrbd = firstIn(folders, 'udrbd');
  if (udrbd === undefined || !isOurs(udrbd)) return undefined;
  const others = TOOLS.flatMap((tool) => firstIn(folders, tool) ?? []).filter((file) => !isOurs(file));
  if (others.length === 0) return undefined;
  return `udrbd: warning: PATH has ${others.join(', ')} in place of udrbd's. Put ${path.dirname(udrbd)} first in PATH, or remove drbd-utils.`;
}
