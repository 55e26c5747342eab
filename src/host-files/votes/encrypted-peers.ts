/** The empty files by which a host remembers which peers have encrypted. They lie beside the votes, which also outlast a disk. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode } from '../../program/system-error';
import { stemOf } from './vote-files';

export const encryptedPeersFolder = (votesFolder: string): string => path.join(votesFolder, 'encrypted');

/** `peer` is a node id, or `proxy` with the name of a proxy's connection. */
export const encryptedPeerFile = (resource: string, peer: number | 'proxy'): string =>
  `${stemOf(resource)}${peer}`;

/** The paths for one peer, one resource, or all. Throws what the file system says. */
export function encryptedPeerPaths(votesFolder: string, resource?: string, peer?: number): string[] {
  const folder = encryptedPeersFolder(votesFolder);
  const isMeant = (name: string): boolean =>
    resource === undefined ||
    (peer === undefined ? name.startsWith(stemOf(resource)) : name === encryptedPeerFile(resource, peer));
  try {
    return fs.readdirSync(folder).flatMap((name) => (isMeant(name) ? path.join(folder, name) : []));
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return [];
    throw error;
  }
}
