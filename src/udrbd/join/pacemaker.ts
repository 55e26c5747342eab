/** Corosync and Pacemaker on this node, and the resources in their configuration. */
import { hkdfSync } from 'node:crypto';
import fs from 'node:fs';
import { sameHost } from '../../config/host-names';
import { say } from '../../lab/say';
import { besides, type Cluster, listed } from '../cluster';
import { installedFile } from '../read-cluster';
import { SetupError } from '../setup-error';
import { contentsOf } from './disk-contents';
import { companion } from './install-resource';
import { type Joining } from './joining';
import { ask, enableAndStart, run } from './programs';
import { putFile, readIfThere } from './put-file';
import { pause, resourceState } from './resource-state';

export const COROSYNC = '/etc/corosync/corosync.conf';
export const AUTHKEY = '/etc/corosync/authkey';
const KEY_BYTES = 256;

const valuesOf = (key: string, text: string): string[] =>
  [...text.matchAll(new RegExp(`^\\s*${key}:\\s*(\\S+)`, 'gm'))].map(([, value = '']) => value);

/** Whose cluster this node is in. Distributions ship a file with one node on the loopback address, or none. */
export function membership({ name }: Cluster): 'none' | 'ours' | 'other' {
  const text = readIfThere(COROSYNC)?.toString() ?? '';
  if (valuesOf('cluster_name', text).includes(`udrbd-${name}`)) return 'ours';
  const addresses = valuesOf('(?:ring0_addr|bindnetaddr|mcastaddr)', text);
  return addresses.every((address) => /^(127\.|::1$|localhost)/.test(address)) ? 'none' : 'other';
}

export const isMadeByJoin = (file: string): boolean =>
  valuesOf('cluster_name', readIfThere(file)?.toString() ?? '').some((name) => name.startsWith('udrbd-'));

/** False if the cluster was not made for this resource. */
export function stopOwnCluster(cluster: Cluster): boolean {
  const isOwn = cluster.manager === 'pacemaker' && membership(cluster) === 'ours';
  if (isOwn) run('systemctl', 'stop', 'pacemaker', 'corosync');
  return isOwn;
}

/** Until it has started and stopped what it means to, or for two minutes. */
export function awaitPacemaker(): void {
  ask('crm_resource', '--wait', '--timeout=120s');
}

/** The nodes that the coordinator has taken in, from `cibadmin`'s status section. */
export const joinedNodes = (status: string): string[] =>
  (status.match(/<node_state [^>]*>/g) ?? [])
    .filter((tag) => tag.includes(' join="member"'))
    .flatMap((tag) => / uname="([^"]*)"/.exec(tag)?.[1] ?? []);

/** Pacemaker has no plans for a node whose own Pacemaker is still starting, so `awaitPacemaker` would not wait for them. */
export async function awaitJoined(names: readonly string[]): Promise<void> {
  for (const deadline = Date.now() + 60_000; ; await pause(500)) {
    const joined = joinedNodes(ask('cibadmin', '--query', '--scope=status') ?? '');
    const absent = names.filter((name) => !joined.some((other) => sameHost(name, other)));
    if (absent.length === 0) return;
    if (Date.now() > deadline)
      return say(1, `# Pacemaker does not see ${listed(absent)} yet: look at 'crm status' there`);
  }
}

/** A reload cannot change the address of a node: the node is dropped by one reload, and added by the next. */
function dropMovedNodes(wanted: string): void {
  const present = readIfThere(COROSYNC)?.toString() ?? '';
  const addresses = valuesOf('ring0_addr', wanted);
  const isMoved = (node: string): boolean =>
    valuesOf('nodeid', wanted).includes(valuesOf('nodeid', node)[0] ?? '') &&
    !addresses.includes(valuesOf('ring0_addr', node)[0] ?? '');
  const without = present.replace(/^ *node \{[^}]*\}\n/gm, (node) => (isMoved(node) ? '' : node));
  if (without === present) return;
  putFile(COROSYNC, without, 0o644);
  run('corosync-cfgtool', '-R');
}

const resourcesFile = ({ name }: Cluster): string => besides(installedFile(name), '.crm');

/** Changes nothing; the function that it returns does. */
export function planPacemaker(joining: Joining): () => void {
  const { cluster } = joining;
  const resources = companion(joining, '.crm', resourcesFile(cluster));
  const member = membership(cluster);
  const kept = besides(installedFile(cluster.name), '.corosync.conf');
  const corosync = companion(joining, '.corosync.conf', kept);
  return () => {
    putFile(resourcesFile(cluster), resources);
    putFile(kept, corosync);
    if (member === 'other')
      say(
        1,
        `# ${COROSYNC} belongs to an existing cluster and is kept: all nodes must be members of that cluster`,
      );
    if (member === 'none') {
      run('systemctl', 'stop', 'pacemaker', 'corosync');
      const key = hkdfSync('sha256', cluster.secret ?? '', cluster.name, 'corosync authkey', KEY_BYTES);
      putFile(AUTHKEY, Buffer.from(key));
    }
    const isRunning = member === 'ours' && ask('systemctl', 'is-active', 'corosync') !== undefined;
    if (isRunning) dropMovedNodes(corosync.toString());
    if (member !== 'other') putFile(COROSYNC, corosync, 0o644);
    enableAndStart('corosync', 'pacemaker');
    // Also if the file is the same: an earlier run may have ended just here.
    if (isRunning) run('corosync-cfgtool', '-R');
  };
}

const hasCoordinator = (): boolean =>
  Boolean(ask('crmadmin', '--dc_lookup', '--quiet', '--timeout=2s')) && ask('crm_node', '--quorum') === '1';

async function waitForCoordinator({ name }: Cluster, ms: number): Promise<void> {
  if (hasCoordinator()) return;
  say(1, '# wait until Pacemaker has quorum and has elected its coordinator: some 20 seconds');
  for (const deadline = Date.now() + ms; !hasCoordinator(); await pause(500))
    if (Date.now() > deadline || (await resourceState(name)) === undefined)
      throw new SetupError(
        "Pacemaker has no quorum: 'corosync-cfgtool -s' shows which nodes Corosync reaches on UDP port 5405. Then join again here.",
      );
}

/** `init` has not seen the disk, whose data may have been kept; the agent mounts only the type that it is told. */
export function withFileSystemType(resources: string, [kind, another]: readonly string[]): string {
  return kind === undefined || another !== undefined
    ? resources
    : resources.replace(/^( +fstype=)ext4 /m, `$1${kind} `);
}

/** On one node with an UpToDate disk, for all. */
export async function loadResources({ cluster, me }: Joining, patience: number): Promise<void> {
  const [file, kinds] = [resourcesFile(cluster), contentsOf(me.disk ?? '')?.kinds ?? []];
  putFile(file, withFileSystemType(fs.readFileSync(file, 'utf8'), kinds));
  await waitForCoordinator(cluster, patience);
  if (
    membership(cluster) === 'ours' &&
    ask('crm_attribute', '--query', '--name=stonith-enabled') === undefined
  ) {
    // The configuration with the highest number wins: never the empty one of a node that is added.
    run('cibadmin', '--modify', '--xml-text', '<cib admin_epoch="1"/>');
    // There is no fence device yet, without which Pacemaker starts nothing. DRBD's quorum keeps a lost node from writing.
    run('crm_attribute', '--name=stonith-enabled', '--update=false');
  }
  run('crm', 'configure', 'load', 'update', file);
  if (membership(cluster) !== 'ours') return;
  const known = (ask('crm_node', '--list') ?? '').split('\n').map((line) => line.split(' ')[1]);
  for (const { name } of cluster.removed)
    if (known.includes(name) && !cluster.nodes.some((node) => node.name === name))
      run('crm_node', '--force', '--remove', name);
}
