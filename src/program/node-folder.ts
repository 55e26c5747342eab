/** Where our launchers find Node. */
import path from 'node:path';

/** What PATH needs for them: nothing if the installation has its own Node, which must not replace anybody else's. */
export function nodeFolders(): readonly string[] {
  const folder = path.dirname(process.execPath);
  return folder === path.resolve(__dirname, '../runtime') ? [] : [folder];
}
