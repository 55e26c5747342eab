/** What installing one resource file in place of another changes, in words. */
import { fromBytes, toBytes } from '../language/characters';
import { type ClusterNode, endpoint } from './cluster';
import { hasHistory } from './file-history';
import { resourceFile } from './init/resource-file';
import { noteLines, tokensOf } from './join-notes';
import { type ClusterFile } from './read-cluster';
import { type Statement, statementsOf } from './statements';

/** Told as changes of nodes. */
const OF_NODES = /^(on \S+: (address|disk|node-id)|connection-mesh: hosts)$/;

/** Values by their place, such as `net: protocol`. What is said twice in a place has both. */
function settingsOf({ text }: ClusterFile): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  const add = ({ words, children }: Statement, place: string): void => {
    const [name = '', ...value] = words.map(fromBytes);
    const inner = name === 'resource' ? '' : `${place}${[name, ...value].join(' ')}: `;
    if (children !== undefined) return children.forEach((child) => add(child, inner));
    const said = [settings.get(place + name) ?? [], value.join(' ').replaceAll(' : ', ':') || 'yes'];
    if (!OF_NODES.test(place + name)) settings.set(place + name, said.flat().join(', '));
  };
  for (const statement of statementsOf(toBytes(text))) add(statement, '');
  return settings;
}

function notesOf({ cluster }: ClusterFile): ReadonlyMap<string, string> {
  const notes = noteLines(cluster).map((line) => line.split(' ').slice(2));
  const valueOf = (key: string): string =>
    notes.flatMap(([name, ...value]) => (name === key ? value : [])).join(' ');
  const keys = [
    'size',
    'thin',
    'mount',
    'filesystem',
    'address',
    'service',
    'notify',
    'manager',
    'scrub',
    'backup',
  ].filter((key) => valueOf(key) !== '');
  return new Map(keys.map((key) => [key, valueOf(key)]));
}

function changedValues(before: ReadonlyMap<string, string>, after: ReadonlyMap<string, string>): string[] {
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((place) => {
    const [was, now] = [before.get(place), after.get(place)];
    if (was === now) return [];
    if (place.endsWith('shared-secret') || place === 'notify') return `change ${place}`;
    if (now === undefined) return `unset ${place} (was ${was})`;
    return `set ${place} ${now}${was === undefined ? '' : ` (was ${was})`}`;
  });
}

const described = (node: ClusterNode): string =>
  `node-id ${node.id}, ${endpoint(node)}, ${node.disk ?? 'diskless'}`;

function changedNodes(before: readonly ClusterNode[], after: readonly ClusterNode[]): string[] {
  const among = (nodes: readonly ClusterNode[], { name }: ClusterNode): ClusterNode | undefined =>
    nodes.find((node) => node.name === name);
  return [
    ...before.filter((node) => among(after, node) === undefined).map(({ name }) => `drop the node ${name}`),
    ...after.flatMap((node) => {
      const was = among(before, node);
      if (was === undefined) return `add the node ${node.name} (${described(node)})`;
      return described(was) === described(node)
        ? []
        : `change the node ${node.name} to ${described(node)} (was ${described(was)})`;
    }),
  ];
}

const commentsIn = (text: string): string[] =>
  tokensOf(text)
    .filter((token) => /^#(?!\W*udrbd(-history)?:)/.test(token))
    .map((token) => token.replace(/\s+/g, ' ').trim());
const commentsOf = ({ text }: ClusterFile): string => commentsIn(text).join().replace(/\s/g, '');

/** A file of an earlier release does not show that a comment was added to it, so nothing else protects that comment. */
function droppedComments(before: ClusterFile, after: ClusterFile): string[] {
  if (hasHistory(before.text)) return [];
  const known = new Set([after.text, resourceFile(before.cluster)].flatMap(commentsIn));
  return commentsIn(before.text)
    .filter((comment) => !known.has(comment))
    .map((comment) => `drop the comment '${comment}'`);
}

export function fileDifferences(before: ClusterFile, after: ClusterFile): string[] {
  const found = [
    ...changedNodes(before.cluster.nodes, after.cluster.nodes),
    ...changedValues(notesOf(before), notesOf(after)),
    ...changedValues(settingsOf(before), settingsOf(after)),
    ...droppedComments(before, after),
  ];
  return found.length === 0 && commentsOf(before) !== commentsOf(after) ? ['change comments'] : found;
}
