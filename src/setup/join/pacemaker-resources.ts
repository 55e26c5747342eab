/**
 * The objects of a resource in Pacemaker's configuration. They are created once, and are the administrator's from then on:
 * only the lists of nodes follow the resource file, and only a statement that has changed in the .crm file is loaded again.
 */
import {
  below,
  type CibElement,
  configurationOf,
  drbdPrimitive,
  idOf,
  managementOf,
  retryCommand,
} from '../../diagnosis/cib';
import { type Cluster, listed } from '../cluster';
import { nodeRules, withNodeRules } from '../init/manager-files';
import { SetupError } from '../../command/setup-error';
import { type Action, actionIf } from './action';
import { deleteCommand, load, loadsOf } from './change-cib';
import { contentsOf } from './disk-contents';
import { companion } from './install-resource';
import { type Joining } from './joining';
import { keep, lastApplied } from './kept-files';
import { membership, readCib, resourcesFile, waitForCoordinator } from './pacemaker';
import { run } from '../../command/programs';

const OBJECT = /^(?:primitive|group|clone|ms|location|colocation|order|tag) (\S+)/;

/** By the id of their object. Others, such as properties, are their own key. */
export function crmStatements(resources: string): ReadonlyMap<string, string> {
  const lines = resources.replace(/\s*\\\r?\n\s*/g, ' ').split('\n');
  const statements = lines.map((line) => line.trim()).filter((line) => /^[^#]/.test(line));
  return new Map(statements.map((statement) => [OBJECT.exec(statement)?.[1] ?? statement, statement]));
}

/** `init` has not seen the disk, whose data may have been kept; the agent mounts only the type that it is told. */
export function withFileSystemType(resources: string, [kind, another]: readonly string[]): string {
  return kind === undefined || another !== undefined
    ? resources
    : resources.replace(/^( +fstype=)(?:ext4|xfs|btrfs) /m, `$1${kind} `);
}

interface Sources {
  /** The .crm file that is to be applied, and the one that was applied last. */
  readonly wanted: string;
  readonly applied: string | undefined;
  readonly cib: CibElement | undefined;
}

interface Loading {
  readonly changes: readonly { readonly text: string; readonly ids: readonly string[] }[];
  readonly statements: ReadonlyMap<string, string>;
  /** Objects that the administrator has deleted. */
  readonly missing: readonly string[];
}

/** The values of an object, not of its members, that `statement` does not have. */
function lostBy(statement: string, object: CibElement | undefined): string[] {
  const [head = '', ...operations] = ` ${statement.replace(/["']/g, '')} `.split(/(?<=\s)op\s/);
  const has = (text: string, pair: string): boolean => text.replace(/\s+/g, ' ').includes(` ${pair} `);
  const own = (object?.children ?? []).filter(({ tag }) => !/^(primitive|group)$/.test(tag));
  const values = own
    .flatMap((one) => below(one, 'nvpair'))
    .map(({ attributes: { name, value } }) => `${name}=${value}`)
    .filter((pair) => pair !== 'target-role=Started' && !has([head, ...operations].join(' '), pair));
  const ofOperations = own
    .flatMap((one) => below(one, 'op'))
    .flatMap(({ attributes: { id: _, name, ...rest } }) =>
      Object.entries(rest)
        .map(([key, value]) => `${key}=${value}`)
        .filter((pair) => !/^interval=0s?$/.test(pair))
        .filter((pair) => !operations.some((text) => text.startsWith(`${name} `) && has(text, pair)))
        .map((pair) => `${name} ${pair}`),
    );
  const members = (object?.children ?? []).filter(({ tag }) => tag === 'primitive').map(idOf);
  return [
    ...values,
    ...ofOperations,
    ...members.filter((id) => !has(head, id)).map((id) => `the member ${id}`),
  ];
}

export function whatToLoad(cluster: Cluster, { wanted, applied, cib }: Sources): Loading {
  const statements = crmStatements(withNodeRules(wanted, cluster));
  const ids = [...statements].filter(([, statement]) => OBJECT.test(statement)).map(([id]) => id);
  if (cib === undefined || drbdPrimitive(cib, cluster.name) === undefined) {
    const text = `create ${listed(ids)} in Pacemaker, which then starts them`;
    return { statements, changes: [{ text, ids: [...statements.keys()] }], missing: [] };
  }
  const objects = new Map(below(configurationOf(cib)).map((one) => [idOf(one), one]));
  const before = crmStatements(applied ?? wanted);
  // Once such a file is installed, the whole one would count as changed, and overwrite these objects.
  const dropped = [...before.keys()].filter((id) => objects.has(id) && !statements.has(id));
  if (dropped.length > 0)
    throw new SetupError(
      `${cluster.name}.crm lacks ${listed(dropped)}, which Pacemaker has, and apply deletes no object. If the file is cut off, copy it again. Else first run: ${dropped.map(deleteCommand).join('; ')}`,
    );
  const changeOf = (id: string, statement: string): string | undefined => {
    const [rule, object] = [nodeRules(cluster).find((one) => one.id === id), objects.get(id)];
    if (rule === undefined) {
      if (before.get(id) === statement) return undefined;
      const [verb, lost] = [object === undefined ? 'add' : 'replace', lostBy(statement, object)];
      return `${verb} ${id} in Pacemaker, as ${cluster.name}.crm says${lost.length === 0 ? '' : `, which drops ${listed(lost)}`}`;
    }
    const present = below(object, 'expression').flatMap(({ attributes }) => attributes.value ?? []);
    if (object === undefined || present.toSorted().join() === rule.nodes.toSorted().join()) return undefined;
    return `set Pacemaker's constraint ${id} to ${listed(rule.nodes)} (was ${listed(present)})`;
  };
  return {
    changes: [...statements].flatMap(([id, statement]) => {
      const text = changeOf(id, statement);
      return text === undefined ? [] : { text, ids: [id] };
    }),
    statements,
    missing: ids.filter((id) => !objects.has(id) && before.has(id)),
  };
}

function sourcesOf(joining: Joining, cib: CibElement | undefined): Sources {
  const { cluster, me } = joining;
  const kinds = me.disk === undefined ? [] : (contentsOf(me.disk)?.kinds ?? []);
  const applied = lastApplied(resourcesFile(cluster))?.toString();
  return {
    wanted: withFileSystemType(companion(joining, '.crm', resourcesFile(cluster)).toString(), kinds),
    applied: applied && withFileSystemType(applied, kinds),
    cib,
  };
}

/** Loading would overwrite an object that has nothing to do with this resource. */
export function refuseTakenIds(joining: Joining, cib: CibElement | undefined): void {
  const { name } = joining.cluster;
  if (cib === undefined || drbdPrimitive(cib, name) !== undefined) return;
  const statements = crmStatements(sourcesOf(joining, cib).wanted);
  const taken = below(configurationOf(cib))
    .map(idOf)
    .filter((id) => statements.has(id));
  if (taken.length > 0)
    throw new SetupError(
      `Pacemaker has ${listed(taken)} already. Run 'udrbd init' with another name than ${name}, or delete that object there.`,
    );
}

/** Of a cluster that was made for this resource. */
function clusterActions(cluster: Cluster, cib: CibElement | undefined): Action[] {
  const settings = below(cib && configurationOf(cib), 'nvpair').map(({ attributes }) => attributes.name);
  const isNew = cib === undefined || drbdPrimitive(cib, cluster.name) === undefined;
  const known = below(cib && configurationOf(cib), 'node').map(({ attributes }) => attributes.uname);
  const gone = [...new Set(cluster.removed.map(({ name }) => name))].filter(
    (name) => known.includes(name) && !cluster.nodes.some((node) => node.name === name),
  );
  return [
    ...actionIf(
      isNew && !settings.includes('stonith-enabled'),
      "turn Pacemaker's fencing off, until you add a fence device",
      () => {
        // The configuration with the highest number wins: never the empty one of a node that is added.
        run('cibadmin', '--modify', '--xml-text', '<cib admin_epoch="1"/>');
        // Without a fence device Pacemaker would start nothing. DRBD's quorum keeps a lost node from writing.
        run('crm_attribute', '--name=stonith-enabled', '--update=false');
      },
    ),
    ...gone.map((name) => ({
      text: `take the node ${name} out of Pacemaker`,
      run: () => run('crm_node', '--force', '--remove', name),
    })),
  ];
}

/** Pacemaker gives up a node on which it has met the resource before that was set up there. */
export function retryActions(
  { name }: Cluster,
  nodes: readonly string[],
  cib: CibElement | undefined,
): Action[] {
  return nodes.flatMap((node) => {
    const id = cib && managementOf(cib, name, node)?.failed;
    if (id === undefined) return [];
    return {
      text: `let Pacemaker try ${id} again on ${node}, where it has failed`,
      run: () => run(...retryCommand(id, node)),
    };
  });
}

/** What `loadResources` would do if this node were the leader. */
export function describeLoading(
  joining: Joining,
  cib: CibElement | undefined,
): { texts: string[]; warnings: string[] } {
  const { cluster, hasCluster } = joining;
  const { changes, missing, statements } = whatToLoad(cluster, sourcesOf(joining, cib));
  // What cannot be loaded is refused before anything changes.
  loadsOf(
    changes.flatMap(({ ids }) => ids),
    statements,
    cib,
  );
  const ofCluster =
    membership(cluster) === 'other' || hasCluster === true ? [] : clusterActions(cluster, cib);
  return {
    texts: [...ofCluster, ...changes].map(({ text }) => text),
    warnings:
      missing.length === 0
        ? []
        : [
            `Pacemaker no longer has ${listed(missing)}, and that stays so. ${resourcesFile(cluster)} has the definitions.`,
          ],
  };
}

/** On one node with an UpToDate disk, for all. */
export async function loadResources(joining: Joining, patience: number): Promise<void> {
  const { cluster } = joining;
  await waitForCoordinator(cluster, patience);
  const cib = readCib();
  if (cib === undefined)
    throw new SetupError("Pacemaker does not answer: look at 'systemctl status pacemaker'");
  refuseTakenIds(joining, cib);
  if (membership(cluster) === 'ours') for (const action of clusterActions(cluster, cib)) action.run();
  const { changes, statements } = whatToLoad(cluster, sourcesOf(joining, cib));
  load(
    loadsOf(
      changes.flatMap(({ ids }) => ids),
      statements,
      cib,
    ),
  );
  keep(resourcesFile(cluster), companion(joining, '.crm', resourcesFile(cluster)));
}
