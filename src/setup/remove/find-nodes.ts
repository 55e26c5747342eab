/** Which nodes `remove` works on: those of the given file, and those that the nodes' own files name. */
import { sameHost } from '../../config/host-names';
import { checkReady } from '../apply/ask-all';
import { type Outcome } from '../apply/node-messages';
import { askNode } from '../apply/reach-node';
import { type Cluster, listed } from '../cluster';
import { type ClusterFile, clusterOfText, thisNodeName } from '../read-cluster';
import { isSameResource } from '../join/stamps';
import { SetupError } from '../../command/setup-error';

interface Found extends Outcome {
  readonly node: string;
  /** The resource file that the node has under this name. */
  readonly installed: ClusterFile | undefined;
}

const namesIn = (file: ClusterFile | undefined): string[] =>
  file?.cluster.nodes.map(({ name }) => name) ?? [];

async function find(node: string, text: string): Promise<Found> {
  const outcome = await askNode({ node, step: 'look', text });
  const installed = outcome.look?.installed;
  return {
    ...outcome,
    node,
    installed: installed === undefined ? undefined : clusterOfText(installed, node),
  };
}

function refuseOthers(cluster: Cluster, found: readonly Found[]): void {
  const { name } = cluster;
  const others = found.filter(
    ({ installed }) => installed !== undefined && !isSameResource(installed.cluster, cluster),
  );
  if (others.length > 0)
    throw new SetupError(
      `${name} on ${listed(others.map(({ node }) => node))} has another shared-secret than this file: it is from another run of 'udrbd init'. Nothing was changed.\n` +
        `To remove that one, run 'udrbd remove ${name}' there. To spare it, give --without HOST.`,
    );
}

/** These comments decide what is stopped, and no running resource can confirm them. */
function refuseUnappliedEdit(name: string, found: readonly Found[]): void {
  const files = found.flatMap(({ node, installed }) => (installed ? { ...installed.cluster, node } : []));
  const use = ({ manager, mount }: Cluster): string => `${manager} ${manager === 'reactor' && mount}`;
  const other = files.find((file) => use(file) !== use(files[0] ?? file));
  if (other !== undefined)
    throw new SetupError(
      `the files of ${name} on ${files[0]?.node} and ${other.node} differ in '# udrbd: manager' or '# udrbd: mount', and nothing was changed. Undo the edit, or copy the other node's file over it.`,
    );
}

export async function findHere(given: ClusterFile): Promise<ReadonlyMap<string, string>> {
  const found = await find(thisNodeName(), given.text);
  checkReady([found]);
  refuseOthers(given.cluster, [found]);
  return new Map([[found.node, given.text]]);
}

/**
 * By node, a resource file that names it. A node that does not answer is left out if only `given` knows of it, and that
 * file was never applied. `takesPart`: false for those that are not to be asked.
 */
export async function findNodes(
  given: ClusterFile,
  takesPart: (node: string) => boolean,
): Promise<ReadonlyMap<string, string>> {
  const texts = new Map<string, string>();
  const found: Found[] = [];
  for (let files = [given]; files.length > 0;) {
    const asked: Promise<Found>[] = [];
    for (const file of files)
      for (const node of namesIn(file)) {
        if ([...texts.keys()].some((known) => sameHost(known, node))) continue;
        texts.set(node, file.text);
        if (takesPart(node)) asked.push(find(node, file.text));
      }
    const answers = await Promise.all(asked);
    found.push(...answers);
    refuseOthers(given.cluster, found);
    files = answers.flatMap(({ installed }) => installed ?? []);
  }
  const members = found.flatMap(({ installed }) => namesIn(installed));
  const strangers = found
    .filter(({ node, isSilent }) => isSilent === true && members.length > 0 && !members.includes(node))
    .map(({ node }) => node);
  checkReady(found, strangers);
  refuseUnappliedEdit(given.cluster.name, found);
  return new Map([...texts].filter(([node]) => !strangers.includes(node)));
}
