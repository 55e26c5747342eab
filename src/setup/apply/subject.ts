/** A resource that `apply` works on: its file, its nodes, and the requests for them. */
import { sameHost } from '../../config/host-names';
import { fromBytes } from '../../language/characters';
import { hasNoteOfInit } from '../../config/file-of-init';
import { type Cluster } from '../cluster';
import { asRevision } from '../file-history';
import { AUTHORITY } from '../init/certificates';
import { readIfThere } from '../join/put-file';
import { type ClusterFile, clusterOfText, loadFile, mainConfigFile } from '../read-cluster';
import { withDiskNamed } from '../stable-names';
import { askAll } from './ask-all';
import { type Companions, companionsOf } from './companions';
import { type Look, type NodeStep, type Request } from './node-messages';

export interface Subject extends ClusterFile {
  readonly file: string;
  /** The file has hand edits, and `text` is the revision that is made of it. */
  readonly isEdited: boolean;
  /** Of the nodes of the file that take part. */
  readonly looks: ReadonlyMap<string, Look>;
  /** Removed from the file: those that answer, and the others. */
  readonly removed: readonly string[];
  readonly silent: readonly string[];
  readonly companions: Companions;
  readonly dataOn?: string | undefined;
}

export const removedNames = ({ nodes, removed }: Cluster): string[] =>
  [...new Set(removed.map(({ name }) => name))].filter((name) => !nodes.some((node) => node.name === name));

/** Only each node knows the stable name of its disk. Putting it in counts as an edit. */
export function withStableDisks(
  file: ClusterFile,
  looks: ReadonlyMap<string, Pick<Look, 'stableDisk'>>,
): ClusterFile {
  const text = file.cluster.nodes.reduce((all, { name, disk = '' }) => {
    const stable = looks.get(name)?.stableDisk;
    return stable === undefined ? all : withDiskNamed(all, name, disk, stable);
  }, file.text);
  return text === file.text ? file : asRevision(clusterOfText(text, file.cluster.name));
}

export async function subjectOf(
  file: string,
  read: ClusterFile,
  without: readonly string[],
): Promise<Subject> {
  const given = asRevision(read);
  const takesPart = (node: string): boolean => !without.some((host) => sameHost(node, host));
  const members = given.cluster.nodes.map(({ name }) => name).filter(takesPart);
  const removed = removedNames(given.cluster).filter(takesPart);
  const requests = [...members, ...removed].map(
    (node) => ({ node, step: 'look', text: given.text }) as const,
  );
  const answers = await askAll(requests, 'look', removed);
  const looks = new Map([...answers].filter(([node]) => members.includes(node)));
  const { cluster, text } = withStableDisks(given, looks);
  return {
    ...{ file, cluster, text, looks, isEdited: text !== read.text },
    removed: removed.filter((node) => answers.get(node)?.resources.includes(cluster.name)),
    silent: removed.filter((node) => !answers.has(node)),
    companions: companionsOf(file, cluster, looks),
  };
}

/** The Corosync configuration of a cluster that was made for this resource. */
export const corosyncOf = ({ looks }: Subject): string | undefined =>
  [...looks.values()].find(({ corosync }) => corosync !== undefined)?.corosync;

export function requestFor(subject: Subject, node: string, step: NodeStep, authority?: string): Request {
  const { text, dataOn } = subject;
  const companions = {
    ...subject.companions.of(node),
    ...(authority !== undefined && { [AUTHORITY]: authority }),
  };
  const taken = [...subject.looks.values()].flatMap((look) => look.taken ?? []);
  return { node, step, text, companions, dataOn, taken, corosync: corosyncOf(subject) };
}

/** The files of `init` on this node whose resources a node has lost along with this one: it was reinstalled. */
export function lostAlongWith({ cluster, looks }: Subject): string[] {
  const bare = [...looks].filter(([, { resources }]) => !resources.includes(cluster.name));
  if (bare.length === looks.size) return [];
  return loadFile(mainConfigFile())
    .config.resources.filter(
      ({ name, hosts }) =>
        name !== cluster.name &&
        bare.some(
          ([node, { resources }]) =>
            !resources.includes(name) && hosts.some(({ names }) => names.includes(node)),
        ),
    )
    .map(({ origin }) => fromBytes(origin.file))
    .filter((file) => hasNoteOfInit(readIfThere(file)?.toString() ?? ''));
}
