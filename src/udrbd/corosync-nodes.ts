/** The nodes in a corosync.conf. Whatever else the file has is the administrator's. */
import { sameHost } from '../config/host-names';
import { type Cluster, type ClusterNode } from './cluster';
import { SetupError } from './setup-error';

const ENTRY = /^[ \t]*node\s*\{[^}]*\}[ \t\r]*\n/gm;

export const valuesOf = (key: string, text: string): string[] =>
  [...text.matchAll(new RegExp(`^\\s*${key}:\\s*(\\S+)`, 'gm'))].map(([, value = '']) => value);

const isEntryOf = (entry: string, { name }: Pick<ClusterNode, 'name'>): boolean =>
  valuesOf('name', entry).some((one) => sameHost(one, name));

export const corosyncEntry = ({ name, id, address }: ClusterNode): string =>
  `    node {\n        name: ${name}\n        nodeid: ${id + 1}\n        ring0_addr: ${address}\n    }`;

/** With the nodes and addresses of `cluster`, and without the nodes that it has removed. */
export function withCorosyncNodes(text: string, { nodes, removed }: Cluster, shown: string): string {
  const kept = text.replace(ENTRY, (entry) => {
    const node = nodes.find((one) => isEntryOf(entry, one));
    if (node === undefined) return removed.some((one) => isEntryOf(entry, one)) ? '' : entry;
    return entry.replace(/^(\s*ring0_addr:\s*)\S+/m, `$1${node.address}`);
  });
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
