/** One run of `join`: the cluster, and this node in it. */
import path from 'node:path';
import { sameHost } from '../../config/host-names';
import { runDirectoryPath } from '../../control/channel/run-directory';
import { isServiceOfSystemd } from '../../control/channel/start-service';
import { type Cluster, type ClusterNode, diskfulNodes, listed } from '../cluster';
import { type ClusterFile, readCluster, thisNodeName } from '../read-cluster';
import { SetupError } from '../setup-error';

export interface Joining extends ClusterFile {
  /** As given; `-` is standard input. */
  readonly file: string;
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
  const { cluster, text } = readCluster(file);
  const me = nodeNamed(cluster, thisNodeName());
  if (me === undefined)
    throw new SetupError(
      `this machine is called ${thisNodeName()} ('uname -n'), and the nodes of ${cluster.name} are ` +
        listed(cluster.nodes.map(({ name }) => name)),
    );
  const dataOn = dataOnName === undefined ? undefined : nodeNamed(cluster, dataOnName);
  if (dataOnName !== undefined && dataOn?.disk === undefined)
    throw new SetupError(`--data-on: ${dataOnName} is not a node of ${cluster.name} with a disk`);
  const leader = dataOn ?? diskfulNodes(cluster)[0];
  if (leader === undefined) throw new SetupError(`no node of ${cluster.name} has a disk`);
  return { cluster, text, file, me, dataOn, leader };
}

export const deviceOf = ({ minor }: ClusterNode): string =>
  path.join(process.env.UDRBD_DEVICE_DIR || '/dev', `drbd${minor}`);

/** False for a host with a run directory or configuration of its own: units know nothing of it. */
export const hasUnits = (): boolean => isServiceOfSystemd(runDirectoryPath(process.env), process.env);
