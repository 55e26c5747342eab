/** What drbd-reactor or Pacemaker needs to move the file system and its services; by the suffix of each file. */
import net from 'node:net';
import { type Cluster, diskfulNodes, type Timeouts } from '../cluster';
import { corosyncEntry, withCorosyncNodes } from '../corosync-nodes';
import { mountUnit } from '../systemd-names';
import { tokenLines, withTokenLines } from '../timeouts';

const lines = (...text: readonly string[]): string => `${text.join('\n')}\n`;
const device = ({ nodes }: Cluster): string => `/dev/drbd${nodes[0]?.minor}`;

function promoter(cluster: Cluster, mount: string): string {
  const units = [mountUnit(mount), ...cluster.services];
  return lines(
    `# drbd-reactor starts these units, in this order, on the node that can promote ${cluster.name}.`,
    '[[promoter]]',
    `[promoter.resources."${cluster.name}"]`,
    `start = [${units.map((unit) => `'${unit}'`).join(', ')}]`,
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
    'Options=_netdev',
  );
}

/** Pacemaker has one set of ids for all its objects. */
function serviceIds(services: readonly string[]): string[] {
  const taken = new Set(['drbd', 'clone', 'nodes', 'fs', 'services', 'disks', 'with', 'after']);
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

function pacemakerResources(cluster: Cluster, mount: string): string {
  const { name, services } = cluster;
  const id = (what: string): string => `${what}-${name}`;
  const units = serviceIds(services).map((stem, index) => ({
    id: id(stem),
    agent: `systemd:${services[index]?.replace(/\.service$/, '')}`,
  }));
  const [ofDrbd, ofServices] = nodeRules(cluster);
  const timeouts = 'op start timeout=240s op stop timeout=100s';
  return lines(
    `# For 'crm configure load update'. DRBD runs on all nodes of ${name}, and is promoted on one.`,
    `primitive ${id('drbd')} ocf:linbit:drbd params drbd_resource=${name} \\`,
    `    ${timeouts} op promote timeout=90s op demote timeout=90s op notify timeout=90s \\`,
    '    op monitor interval=10s timeout=60s role=Promoted op monitor interval=11s timeout=60s role=Unpromoted',
    `clone ${id('clone')} ${id('drbd')} meta promotable=true promoted-max=1 notify=true interleave=true`,
    ofDrbd.statement,
    '# The file system and the services follow the Primary. They stay when a node returns, or their disk is replaced.',
    `primitive ${id('fs')} ocf:heartbeat:Filesystem params device=${device(cluster)} directory="${mount}" \\`,
    `    fstype=ext4 options=_netdev ${timeouts} op monitor interval=20s timeout=60s`,
    ...units.map(
      (unit) => `primitive ${unit.id} ${unit.agent} ${timeouts} op monitor interval=20s timeout=100s`,
    ),
    `group ${id('services')} ${[id('fs'), ...units.map((unit) => unit.id)].join(' ')} \\`,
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
  if (manager === undefined || mount === undefined) return {};
  return manager === 'reactor'
    ? { '.toml': promoter(cluster, mount), '.mount': mountFile(cluster, mount) }
    : { '.crm': pacemakerResources(cluster, mount), '.corosync.conf': corosync(cluster) };
}

/** What `managerFiles` writes, where `former` has no file to keep the edits of. Its timeouts stay, unless others are `asked` for. */
export function changedManagerFiles(
  cluster: Cluster,
  former: (suffix: string) => string | undefined,
  asked?: Timeouts,
): Readonly<Record<string, string>> {
  const kept = ([suffix, fresh]: [string, string]): [string, string] => {
    const text = former(suffix) ?? fresh;
    if (suffix !== '.corosync.conf') return [suffix, suffix === '.crm' ? withNodeRules(text, cluster) : text];
    const timed = asked === undefined ? text : withTokenLines(text, tokenLines(asked));
    return [suffix, withCorosyncNodes(timed, cluster, cluster.name + suffix)];
  };
  return Object.fromEntries(Object.entries(managerFiles(cluster)).map(kept));
}
