/** One run of `join`: the cluster, and this node in it. */
import fs from 'node:fs';
import path from 'node:path';
import { sameHost } from '../../config/host-names';
import { runDirectoryPath } from '../../host-files/run-directory';
import { isServiceOfSystemd } from '../../channel/start-service';
import { readMounts } from '../../system/mount-table';
import { besides, type Cluster, type ClusterNode, diskfulNodes, listed } from '../cluster';
import { type ClusterFile, readCluster, thisNodeName } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { readIfThere } from './put-file';
import { type TakenNumbers } from '../init/free-numbers';

interface Source extends ClusterFile {
  /** As given; `-` is standard input. */
  readonly file: string;
  /** The files that came with it. */
  readonly companions: (suffix: string) => string | Buffer | undefined;
  /** The Corosync configuration of the other nodes. */
  readonly corosync?: string | undefined;
  /** The set-up of another resource will make this node a member of the Pacemaker cluster. */
  readonly hasCluster?: boolean | undefined;
  /** `apply` has seen a node that has the resource's data. */
  readonly hasSource?: boolean | undefined;
  /** The minors and ports that `apply` has found in use on each node. */
  readonly taken?: readonly TakenNumbers[] | undefined;
  /** By `join`: it is the administrator who sees to it that all nodes get the same edits. */
  readonly isByHand?: boolean;
}

export interface Joining extends Source {
  readonly me: ClusterNode;
  /** Whose disk is copied over the others. */
  readonly dataOn: ClusterNode | undefined;
  /** The one node that takes the steps which concern all (first-use.ts). */
  readonly leader: ClusterNode;
}

function nodeNamed({ nodes }: Cluster, host: string): ClusterNode | undefined {
  return nodes.find(({ name }) => sameHost(name, host));
}

export function joiningOf(file: string, dataOnName: string | undefined): Joining {
  const companions = (suffix: string): Buffer | undefined =>
    file === '-' ? undefined : readIfThere(besides(file, suffix));
  return joiningFrom({ ...readCluster(file), file, companions, isByHand: true }, dataOnName);
}

export function joiningFrom(source: Source, dataOnName: string | undefined, leaderName = ''): Joining {
  const { cluster } = source;
  const me = nodeNamed(cluster, thisNodeName());
  if (me === undefined)
    throw new SetupError(
      `this machine is called ${thisNodeName()} ('uname -n'), and the nodes of ${cluster.name} are ` +
        listed(cluster.nodes.map(({ name }) => name)),
    );
  const dataOn = dataOnName === undefined ? undefined : nodeNamed(cluster, dataOnName);
  if (dataOnName !== undefined && dataOn?.disk === undefined)
    throw new SetupError(`--data-on: ${dataOnName} is not a node of ${cluster.name} with a disk`);
  const leader = nodeNamed(cluster, leaderName) ?? dataOn ?? diskfulNodes(cluster)[0];
  if (leader === undefined) throw new SetupError(`no node of ${cluster.name} has a disk`);
  return { ...source, me, dataOn, leader };
}

export const deviceOf = ({ minor }: ClusterNode): string =>
  path.join(process.env.UDRBD_DEVICE_DIR || '/dev', `drbd${minor}`);

/** Where its file system is mounted on this node. */
export function mountsOf(me: ClusterNode): readonly { readonly folder: string; readonly kind: string }[] {
  const status = (file: string): fs.Stats | undefined => fs.statSync(file, { throwIfNoEntry: false });
  const device = status(deviceOf(me))?.rdev;
  const isMine = (source: string): boolean =>
    device !== undefined && /^\/.*(drbd|loop)/.test(source) && status(source)?.rdev === device;
  return readMounts().flatMap(({ source, point, type }) =>
    isMine(source) ? { folder: point, kind: type } : [],
  );
}

/** False for a host with a run directory or configuration of its own: units know nothing of it. */
export const hasUnits = (): boolean => isServiceOfSystemd(runDirectoryPath(process.env), process.env);
