/** Network namespaces that root has given a name, as `ip netns` and container networks do. */
import fs from 'node:fs';
import path from 'node:path';
import { OWN_NETWORK_NAMESPACE } from '../../system/network-namespaces';

const NAMES = '/run/netns';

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

/** The one with this inode; undefined if that is our own, or none of `candidates`. */
export const namespaceAmong = (
  candidates: readonly NamedNamespace[],
  found: number,
): NamedNamespace | undefined =>
  found === inodeOf(OWN_NETWORK_NAMESPACE) ? undefined : candidates.find(({ inode }) => inode === found);
