/** What drbd-reactor or Pacemaker needs to move the file system and its services; by the suffix of each file. */
import net from 'node:net';
import { type Cluster, diskfulNodes, type Timeouts } from '../cluster';
import { corosyncEntry, withCorosyncNodes } from '../corosync-nodes';
import { mountUnit } from '../../health/systemd-names';
import { mountOptions } from '../../health/duties';
import { SetupError } from '../../command/setup-error';
import { tokenLines, withTokenLines } from '../timeouts';

const lines = (...text: readonly string[]): string => `${text.join('\n')}\n`;
const device = ({ nodes }: Cluster): string => `/dev/drbd${nodes[0]?.minor}`;

const optionsOf = ({ filesystem, thin }: Cluster): string => mountOptions(filesystem, thin);

function addressParameters(address: string): string {
  const [ip, prefix] = address.split('/');
  return `ip=${ip}${prefix === undefined ? '' : ` cidr_netmask=${prefix}`}`;
}

/** In TOML. */
const promoterEntries = ({ mount, address, services }: Cluster): string[] =>
  [
    ...(mount === undefined ? [] : [mountUnit(mount)]),
    ...(address === undefined ? [] : [`ocf:heartbeat:IPaddr2 address ${addressParameters(address)}`]),
    ...services,
  ].map((entry) => `'${entry}'`);

function promoter(cluster: Cluster): string {
  return lines(
    `# drbd-reactor starts these units, in this order, on the node that can promote ${cluster.name}.`,
    '[[promoter]]',
    `[promoter.resources."${cluster.name}"]`,
    `start = [${promoterEntries(cluster).join(', ')}]`,
    '# drbd@.target brings the resource up. drbd-reactor would wait for ever for a disk that is a plain file.',
    'adjust-resource-on-start = false',
  );
}

function mountFile(cluster: Cluster, mount: string): string {
  return lines(
    `# Installed as ${mountUnit(mount)}. drbd-reactor starts it: do not enable it.`,
    '[Unit]',
    `Description=File system of DRBD resource ${cluster.name}`,
    '',
    '[Mount]',
    `What=${device(cluster)}`,
    `Where=${mount}`,
    'Type=auto',
    `Options=${optionsOf(cluster)}`,
  );
}

/** Pacemaker has one set of ids for all its objects. */
function serviceIds(services: readonly string[]): string[] {
  const taken = new Set([
    'drbd',
    'clone',
    'nodes',
    'fs',
    'services',
    'disks',
    'with',
    'after',
    'ip',
    'volume',
  ]);
  return services.map((unit) => {
    const stem = unit.replace(/\.service$/, '').replace(/[^\w.-]|^(?=\d)/g, '_');
    let id = stem;
    for (let count = 2; taken.has(id); count++) id = `${stem}_${count}`;
    taken.add(id);
    return id;
  });
}

export interface NodeRule {
  readonly id: string;
  readonly nodes: readonly string[];
  readonly statement: string;
}

/** The two constraints that list nodes: where DRBD may run, and where the services may. */
export function nodeRules(cluster: Cluster): readonly [NodeRule, NodeRule] {
  const rule = (what: string, subject: string, these: Cluster['nodes']): NodeRule => {
    const [id, nodes] = [`${what}-${cluster.name}`, these.map(({ name }) => name)];
    const noneOf = nodes.map((node) => `#uname ne ${node}`).join(' and ');
    return { id, nodes, statement: `location ${id} ${subject}-${cluster.name} rule -inf: ${noneOf}` };
  };
  return [rule('nodes', 'clone', cluster.nodes), rule('disks', 'services', diskfulNodes(cluster))];
}

/** A .crm file, perhaps edited, for the nodes of `cluster`. */
export const withNodeRules = (resources: string, cluster: Cluster): string =>
  resources.replace(
    /^location (\S+) (?:.*\\\r?\n)*.*/gm,
    (former, id) => nodeRules(cluster).find((rule) => rule.id === id)?.statement ?? former,
  );

const OPERATIONS = 'op start timeout=240s op stop timeout=100s';

/** The statements of the group's members by their ids, in the order of their start. */
function groupMembers(cluster: Cluster): ReadonlyMap<string, string> {
  const { name, mount, filesystem = 'ext4', address, services } = cluster;
  const member = (stem: string, definition: string, patience = 60): [string, string] => [
    `${stem}-${name}`,
    `primitive ${stem}-${name} ${definition} ${OPERATIONS} op monitor interval=20s timeout=${patience}s`,
  ];
  const mounted = `params device=${device(cluster)} directory="${mount}" \\\n    fstype=${filesystem} options=${optionsOf(cluster)}`;
  return new Map([
    // A group cannot be empty, and it is what keeps a raw volume on its node.
    mount === undefined
      ? member('volume', 'ocf:heartbeat:Dummy')
      : member('fs', `ocf:heartbeat:Filesystem ${mounted}`),
    ...(address === undefined
      ? []
      : [member('ip', `ocf:heartbeat:IPaddr2 params ${addressParameters(address)}`)]),
    ...serviceIds(services).map((stem, index) =>
      member(stem, `systemd:${services[index]?.replace(/\.service$/, '')}`, 100),
    ),
  ]);
}

/** Refuses a file whose edits leave no place for the change. */
function replaced(text: string, place: RegExp, by: (found: string) => string, file: string): string {
  if (place.test(text)) return text.replace(place, by);
  throw new SetupError(
    `${file} was edited, and init cannot find where this change goes. Make it there by hand, and in the '# udrbd:' comments.`,
  );
}

/** A .crm file, perhaps edited, with the address and the services that `cluster` adds to `before`. */
function withNewMembers(resources: string, cluster: Cluster, before: Cluster): string {
  const [had, wanted, file] = [groupMembers(before), groupMembers(cluster), `${cluster.name}.crm`];
  const word = (id = ''): string => `${RegExp.escape(id)}(?=\\s|$)`;
  const group = `^group ${word(`services-${cluster.name}`)}`;
  return [...wanted].reduce((text, [id, statement], index) => {
    if (had.get(id) === statement) return text;
    const defined = new RegExp(`^primitive ${word(id)}(?:.*\\\\\\r?\\n)*.*`, 'm');
    if (had.has(id)) return replaced(text, defined, () => statement, file);
    if (defined.test(text)) return text;
    const upToPrevious = new RegExp(
      `${group}(?:.|\\\\\\r?\\n)*?\\s${word([...wanted.keys()][index - 1])}`,
      'm',
    );
    return replaced(text, upToPrevious, (found) => `${statement}\n${found} ${id}`, file);
  }, resources);
}

/** The same for a promoter file. */
function withNewEntries(promoter: string, cluster: Cluster, before: Cluster): string {
  const [had, wanted, file] = [promoterEntries(before), promoterEntries(cluster), `${cluster.name}.toml`];
  const quoted = (entry: string): RegExp => new RegExp(`['"]${RegExp.escape(entry.slice(1, -1))}['"]`);
  const former = had.find((entry) => !wanted.includes(entry));
  return wanted.reduce((text, entry, index) => {
    if (had.includes(entry) || quoted(entry).test(text)) return text;
    if (former !== undefined && entry.startsWith("'ocf:"))
      return replaced(text, quoted(former), () => entry, file);
    const previous = wanted[index - 1];
    return previous === undefined
      ? replaced(text, /^start\s*=\s*\[/m, (found) => `${found}${entry}, `, file)
      : replaced(text, quoted(previous), (found) => `${found}, ${entry}`, file);
  }, promoter);
}

function pacemakerResources(cluster: Cluster): string {
  const { name } = cluster;
  const id = (what: string): string => `${what}-${name}`;
  const members = groupMembers(cluster);
  const [ofDrbd, ofServices] = nodeRules(cluster);
  return lines(
    `# For 'crm configure load update'. DRBD runs on all nodes of ${name}, and is promoted on one.`,
    `primitive ${id('drbd')} ocf:linbit:drbd params drbd_resource=${name} \\`,
    `    ${OPERATIONS} op promote timeout=90s op demote timeout=90s op notify timeout=90s \\`,
    '    op monitor interval=10s timeout=60s role=Promoted op monitor interval=11s timeout=60s role=Unpromoted',
    `clone ${id('clone')} ${id('drbd')} meta promotable=true promoted-max=1 notify=true interleave=true`,
    ofDrbd.statement,
    '# The file system and the services follow the Primary. They stay when a node returns, or their disk is replaced.',
    ...members.values(),
    `group ${id('services')} ${[...members.keys()].join(' ')} \\`,
    '    meta resource-stickiness=20000 failure-timeout=60s',
    ofServices.statement,
    `colocation ${id('with')} inf: ${id('services')} ${id('clone')}:Promoted`,
    `order ${id('after')} Mandatory: ${id('clone')}:promote ${id('services')}:start`,
  );
}

function corosync({ name, nodes, timeouts }: Cluster): string {
  return lines(
    "# 'udrbd join' installs this unless the node is in a cluster already. The key is derived from the shared-secret.",
    'totem {',
    ...(timeouts === undefined ? [] : tokenLines(timeouts).map((line) => `    ${line}`)),
    '    version: 2',
    `    cluster_name: udrbd-${name}`,
    '    transport: knet',
    `    ip_version: ${net.isIPv6(nodes[0]?.address ?? '') ? 'ipv6' : 'ipv4'}`,
    '    crypto_cipher: aes256',
    '    crypto_hash: sha256',
    '}',
    'quorum {',
    '    provider: corosync_votequorum',
    '}',
    'logging {',
    '    to_syslog: yes',
    '}',
    'nodelist {',
    ...nodes.map(corosyncEntry),
    '}',
  );
}

export function managerFiles(cluster: Cluster): Readonly<Record<string, string>> {
  const { manager, mount } = cluster;
  if (manager === undefined) return {};
  return manager === 'reactor'
    ? { '.toml': promoter(cluster), ...(mount !== undefined && { '.mount': mountFile(cluster, mount) }) }
    : { '.crm': pacemakerResources(cluster), '.corosync.conf': corosync(cluster) };
}

/** What `managerFiles` writes, where `former` has no file to keep the edits of. Its timeouts stay, unless others are `asked` for. */
export function changedManagerFiles(
  cluster: Cluster,
  former: (suffix: string) => string | undefined,
  asked?: Timeouts,
  before = cluster,
): Readonly<Record<string, string>> {
  const kept = ([suffix, fresh]: [string, string]): [string, string] => {
    const text = former(suffix) ?? fresh;
    if (suffix === '.crm') return [suffix, withNodeRules(withNewMembers(text, cluster, before), cluster)];
    if (suffix !== '.corosync.conf')
      return [suffix, suffix === '.toml' ? withNewEntries(text, cluster, before) : text];
    const timed = asked === undefined ? text : withTokenLines(text, tokenLines(asked));
    return [suffix, withCorosyncNodes(timed, cluster, cluster.name + suffix)];
  };
  return Object.fromEntries(Object.entries(managerFiles(cluster)).map(kept));
}
