/** The disks and folders on which the other resources of this node depend. */
import path from 'node:path';
import { SetupError } from '../../command/setup-error';
import { type Resource } from '../../config/model';
import { fromBytes } from '../../language/characters';
import { type Cluster } from '../cluster';
import { isFromInit } from '../join-notes';
import { deviceStamp } from '../join/stamps';
import { loadFile, mainConfigFile, readCluster } from '../read-cluster';
import { repositoryIn } from '../../command/restic';

export interface Use {
  readonly resource: string;
  readonly kind: 'disk' | 'backup folder' | 'mount point';
  readonly path: string;
  /** The device UUID in the meta-data of a disk that `udrbd init` has planned. */
  readonly stamp?: bigint | undefined;
}

/** Undefined for a resource that was configured by hand. */
function clusterOf({ origin, maxPeers }: Resource): Cluster | undefined {
  try {
    const read = maxPeers === undefined ? undefined : readCluster(fromBytes(origin.file));
    return read !== undefined && isFromInit(read.text) ? read.cluster : undefined;
  } catch (error) {
    if (error instanceof SetupError) return undefined;
    throw error;
  }
}

function usesOf(configured: Resource): Use[] {
  const { name: resource, me } = configured;
  const disks = (me?.volumes ?? [])
    .flatMap(({ disk, metaDisk }) => (disk === undefined ? [] : [disk, metaDisk ?? '']))
    .filter((disk) => disk.startsWith('/'));
  const cluster = disks.length === 0 ? undefined : clusterOf(configured);
  const { mount, backup } = cluster ?? {};
  const folder = backup && (repositoryIn(backup) ?? path.join(backup, resource));
  const stamp = cluster && deviceStamp(cluster);
  return [
    ...disks.map((disk): Use => ({ resource, kind: 'disk', path: fromBytes(disk), stamp })),
    ...(mount === undefined ? [] : [{ resource, kind: 'mount point', path: mount } as const]),
    ...(folder && folder.startsWith('/') ? [{ resource, kind: 'backup folder', path: folder } as const] : []),
  ];
}

/** Whether they are up or not. */
export const otherUses = (owner: string): Use[] =>
  loadFile(mainConfigFile())
    .config.resources.filter(({ name }) => name !== owner)
    .flatMap(usesOf);
