/** Network namespaces that root has given a name, as `ip netns` and container networks do. */
import fs from 'node:fs';
import path from 'node:path';
import { runProgram } from '../block-device/run-program';

const NAMES = '/run/netns';
const UNIX_SOCKETS = '/proc/self/net/unix';

export interface NamedNamespace {
  readonly file: string;
  /** Tells it from a later one of the same name. */
  readonly inode: number;
}

function inodeOf(file: string): number | undefined {
  try {
    return fs.statSync(file).ino;
  } catch {
    return undefined;
  }
}
export const stillExists = ({ file, inode }: NamedNamespace): boolean => inodeOf(file) === inode;

/** None for who is not root, or if others than root can give names. */
export function namedNamespaces(): readonly NamedNamespace[] {
  const folder = process.geteuid?.() === 0 ? fs.statSync(NAMES, { throwIfNoEntry: false }) : undefined;
  if (folder?.isDirectory() !== true || folder.uid !== 0 || (folder.mode & 0o022) !== 0) return [];
  return fs.readdirSync(NAMES).flatMap((name) => {
    const file = path.join(NAMES, name);
    const inode = inodeOf(file);
    return inode === undefined ? [] : [{ file, inode }];
  });
}

/**
 * Where the client of an accepted unix socket is; undefined: with us, or in none of `candidates`. The kernel lists our end in the
 * client's namespace. Rejects if that cannot be found out.
 */
export async function namespaceOfClient(
  descriptor: number,
  candidates: readonly NamedNamespace[],
): Promise<NamedNamespace | undefined> {
  const row = new RegExp(`^(?:\\S+ +){6}${fs.fstatSync(descriptor).ino} `, 'm');
  if (row.test(fs.readFileSync(UNIX_SOCKETS, 'latin1'))) return undefined;
  const found: NamedNamespace[] = [];
  for (const candidate of candidates) {
    const sockets = await runProgram('nsenter', [`--net=${candidate.file}`, 'cat', UNIX_SOCKETS]).catch(
      () => '',
    );
    if (row.test(sockets)) found.push(candidate);
  }
  // Names of sockets may have line breaks, and pass for rows.
  if (new Set(found.map(({ inode }) => inode)).size > 1)
    throw new Error('cannot tell which network namespace the caller is in');
  return found[0];
}
