/** The nodes in a corosync.conf. Whatever else the file has is the administrator's. */
import { sameHost } from '../config/host-names';
import { type Cluster, type ClusterNode } from './cluster';
import { SetupError } from '../command/setup-error';

const ENTRY = /^[ \t]*node\s*\{[^}]*\}[ \t\r]*\n/gm;

export const valuesOf = (key: string, text: string): string[] =>
  [...text.matchAll(new RegExp(`^\\s*${key}:\\s*(\\S+)`, 'gm'))].map(([, value = '']) => value);

const isEntryOf = (entry: string, { name }: Pick<ClusterNode, 'name'>): boolean =>
  valuesOf('name', entry).some((one) => sameHost(one, name));

export const corosyncEntry = ({ name, id, address }: ClusterNode): string =>
  `    node {\n        name: ${name}\n        nodeid: ${id + 1}\n        ring0_addr: ${address}\n    }`;

const addressIn = (text: string, node: ClusterNode): string | undefined =>
  valuesOf('ring0_addr', text.match(ENTRY)?.find((entry) => isEntryOf(entry, node)) ?? '')[0];

/** `cluster` with the addresses that `text` gives its nodes, but for those that one of the `written` files gives them. */
export function withOwnAddresses(cluster: Cluster, text: string, written: readonly string[] = []): Cluster {
  const nodes = cluster.nodes.map((node) => {
    const address = addressIn(text, node);
    const isOwn = address !== undefined && !written.some((one) => addressIn(one, node) === address);
    return isOwn ? { ...node, address } : node;
  });
  return { ...cluster, nodes };
}

/** Such as "n2 10.0.0.9 (not 10.0.0.2)". */
export const otherAddresses = (text: string, { nodes }: Cluster): string[] =>
  nodes.flatMap((node) => {
    const address = addressIn(text, node) ?? node.address;
    return address === node.address ? [] : `${node.name} ${node.address} (not ${address})`;
  });

export const withAddresses = (text: string, { nodes }: Cluster): string =>
  text.replace(ENTRY, (entry) => {
    const node = nodes.find((one) => isEntryOf(entry, one));
    return node === undefined ? entry : entry.replace(/^(\s*ring0_addr:\s*)\S+/m, `$1${node.address}`);
  });

/** With the nodes and addresses of `cluster`, and without the nodes that it has removed. */
export function withCorosyncNodes(text: string, cluster: Cluster, shown: string): string {
  const { nodes, removed } = cluster;
  const isAmong = (entry: string, these: readonly Pick<ClusterNode, 'name'>[]): boolean =>
    these.some((one) => isEntryOf(entry, one));
  const kept = withAddresses(text, cluster).replace(ENTRY, (entry) =>
    isAmong(entry, removed) && !isAmong(entry, nodes) ? '' : entry,
  );
  const entries = [...kept.matchAll(ENTRY)];
  const added = nodes.filter((node) => !entries.some(([entry]) => isEntryOf(entry, node)));
  const [last] = entries.slice(-1);
  const count = (brace: string): number => text.replace(/#.*/g, '').split(brace).length;
  if (count('{') !== count('}')) throw new SetupError(`${shown} is cut off, or its braces do not match`);
  if (last === undefined) throw new SetupError(`${shown} has no nodelist: add one`);
  const taken = added.find(({ id }) => valuesOf('nodeid', kept).includes(`${id + 1}`));
  if (taken !== undefined)
    throw new SetupError(
      `another node has nodeid ${taken.id + 1} in ${shown}: add ${taken.name} to that file by hand, on each node`,
    );
  const at = last.index + last[0].length;
  return kept.slice(0, at) + added.map((node) => `${corosyncEntry(node)}\n`).join('') + kept.slice(at);
}

/** Without the nodes to which `wanted` gives another address. */
export function withoutMovedNodes(present: string, wanted: string): string {
  const isMoved = (entry: string): boolean =>
    valuesOf('nodeid', wanted).includes(valuesOf('nodeid', entry)[0] ?? '') &&
    !valuesOf('ring0_addr', wanted).includes(valuesOf('ring0_addr', entry)[0] ?? '');
  return present.replace(ENTRY, (entry) => (isMoved(entry) ? '' : entry));
}
