/** Corosync and Pacemaker on this node, and the resources in their configuration. */
import { hkdfSync } from 'node:crypto';
import { say } from '../../lab/say';
import { besides, type Cluster } from '../cluster';
import { SetupError } from '../setup-error';
import { companion, installedFile } from './install-resource';
import { type Joining } from './joining';
import { ask, enableAndStart, run } from './programs';
import { putFile, readIfThere } from './put-file';
import { pause, resourceState } from './resource-state';

const COROSYNC = '/etc/corosync/corosync.conf';
const KEY_BYTES = 256;

const valuesOf = (key: string, text: string): string[] =>
  [...text.matchAll(new RegExp(`^\\s*${key}:\\s*(\\S+)`, 'gm'))].map(([, value = '']) => value);

/** Whose cluster this node is in. Distributions ship a file with one node on the loopback address, or none. */
function membership({ name }: Cluster): 'none' | 'ours' | 'other' {
  const text = readIfThere(COROSYNC)?.toString() ?? '';
  if (valuesOf('cluster_name', text).includes(`udrbd-${name}`)) return 'ours';
  const addresses = valuesOf('(?:ring0_addr|bindnetaddr|mcastaddr)', text);
  return addresses.every((address) => /^(127\.|::1$|localhost)/.test(address)) ? 'none' : 'other';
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
      putFile('/etc/corosync/authkey', Buffer.from(key));
    }
    const isChanged = member !== 'other' && putFile(COROSYNC, corosync, 0o644);
    enableAndStart('corosync', 'pacemaker');
    if (isChanged && member === 'ours') run('corosync-cfgtool', '-R');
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

/** On one node, for all. */
export async function loadResources(cluster: Cluster, patience: number): Promise<void> {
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
  run('crm', 'configure', 'load', 'update', resourcesFile(cluster));
  if (membership(cluster) !== 'ours') return;
  const known = (ask('crm_node', '--list') ?? '').split('\n').map((line) => line.split(' ')[1]);
  for (const { name } of cluster.removed)
    if (known.includes(name) && !cluster.nodes.some((node) => node.name === name))
      run('crm_node', '--force', '--remove', name);
}
