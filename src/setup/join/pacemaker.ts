/** Corosync and Pacemaker on this node. */
import { hkdfSync } from 'node:crypto';
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { sameHost } from '../../config/host-names';
import { type CibElement, type Hold, managementOf, parseCib } from '../../diagnosis/cib';
import { say } from '../../program/write-line';
import { besides, type Cluster, listed } from '../cluster';
import {
  corosyncEntry,
  otherAddresses,
  valuesOf,
  withCorosyncNodes,
  withoutMovedNodes,
  withOwnAddresses,
} from '../corosync-nodes';
import { installedFile, readCluster } from '../read-cluster';
import { SetupError } from '../../command/setup-error';
import { tokenLinesIn, withTokenLines } from '../timeouts';
import { type Action, actionIf } from './action';
import { companion } from './install-resource';
import { type Joining } from './joining';
import { keeping, lastApplied } from './kept-files';
import { ask, enableAndStart, isActive, isEnabled, run } from '../../command/programs';
import { putFile, readIfThere } from './put-file';
import { resourceState } from './resource-state';

export const COROSYNC = '/etc/corosync/corosync.conf';
export const AUTHKEY = '/etc/corosync/authkey';
const KEY_BYTES = 256;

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
  for (const deadline = performance.now() + 60_000; ; await pause(500)) {
    const joined = joinedNodes(ask('cibadmin', '--query', '--scope=status') ?? '');
    const absent = names.filter((name) => !joined.some((other) => sameHost(name, other)));
    if (absent.length === 0) return;
    if (performance.now() > deadline)
      return say(1, `# Pacemaker does not see ${listed(absent)} yet: look at 'crm_mon -1' there`);
  }
}

/** Undefined if Pacemaker does not run here. */
export function readCib(): CibElement | undefined {
  const xml = ask('cibadmin', '--query');
  return xml === undefined ? undefined : parseCib(xml);
}

export interface Stage {
  /** The resource is new on this node, the node has a new address, or its last set-up was cut short. */
  readonly isStarting: boolean;
}

export const PACEMAKER_IS_STOPPED: Hold = {
  reason: 'Pacemaker is stopped',
  command: 'systemctl start pacemaker',
};

/** What an administrator has stopped stays so. */
export function holdOn(
  { cluster, me }: Joining,
  { isStarting, isUp }: Stage & { isUp: boolean },
): Hold | undefined {
  if (cluster.manager !== 'pacemaker' || isStarting || membership(cluster) === 'none') return undefined;
  if (!isActive('pacemaker')) return PACEMAKER_IS_STOPPED;
  const cib = isUp ? undefined : readCib();
  return cib && managementOf(cib, cluster.name, me.name)?.keptDown;
}

export const resourcesFile = ({ name }: Cluster): string => besides(installedFile(name), '.crm');

const corosyncKey = ({ name, secret = '' }: Cluster): Buffer =>
  Buffer.from(hkdfSync('sha256', secret, name, 'corosync authkey', KEY_BYTES));

/** Corosync's key comes from the secret of `before`, which `cluster` replaces. A key of the administrator's own stays. */
export function changesCorosyncKey(cluster: Cluster, before: Cluster | undefined): boolean {
  if (before === undefined || before.secret === cluster.secret) return false;
  if (cluster.manager !== 'pacemaker' || membership(cluster) !== 'ours') return false;
  const present = readIfThere(AUTHKEY);
  return [before, cluster].some((one) => present?.equals(corosyncKey(one)));
}
export const hasCorosyncKey = (cluster: Cluster): boolean =>
  readIfThere(AUTHKEY)?.equals(corosyncKey(cluster)) === true;

export const installCorosyncKey = (cluster: Cluster): void => void putFile(AUTHKEY, corosyncKey(cluster));
/** All nodes read their files, and change to the new key together. So all must have it by now. */
export function reloadCorosync(): void {
  if (isActive('corosync')) run('corosync-cfgtool', '-R');
}

function enterCluster(cluster: Cluster, corosync: string): Action {
  const text = `stop Pacemaker and Corosync, and write ${COROSYNC} and ${AUTHKEY} for the cluster udrbd-${cluster.name}`;
  const enter = (): void => {
    run('systemctl', 'stop', 'pacemaker', 'corosync');
    installCorosyncKey(cluster);
    putFile(COROSYNC, corosync, 0o644);
  };
  return { text, run: enter };
}

function updateCorosync(present: string, wanted: string): void {
  const isRunning = isActive('corosync');
  // A reload cannot change the address of a node: the node is dropped by one reload, and added by the next.
  if (isRunning && putFile(COROSYNC, withoutMovedNodes(present, wanted), 0o644))
    run('corosync-cfgtool', '-R');
  putFile(COROSYNC, wanted, 0o644);
  if (isRunning) run('corosync-cfgtool', '-R');
}

const keptCorosync = ({ name }: Cluster): string => besides(installedFile(name), '.corosync.conf');

/** The nodes at their addresses for Corosync. One that no file of `init` has given the node is the administrator's. */
export function forCorosync(cluster: Cluster, present: string): Cluster {
  const file = installedFile(cluster.name);
  const installed = fs.existsSync(file) ? readCluster(file).cluster.nodes : [];
  return withOwnAddresses(cluster, present, [
    installed.map((node) => `${corosyncEntry(node)}\n`).join(''),
    lastApplied(keptCorosync(cluster))?.toString() ?? '',
  ]);
}

function ofAddresses(text: string, cluster: Cluster): string {
  const others = otherAddresses(text, cluster);
  return others.length === 0 ? '' : `, with the ring0_addr of ${listed(others)}`;
}

/** Of the running file only the nodes and timeouts are changed, unless the file of `init` was otherwise edited since it was last applied. */
function corosyncActions(joining: Joining, { isStarting }: Stage): Action[] {
  const { cluster } = joining;
  const kept = keptCorosync(cluster);
  const given = companion(joining, '.corosync.conf', kept).toString();
  const [shown, unused] = [besides(joining.file, '.corosync.conf'), otherAddresses(given, cluster)];
  const ofUnused = unused.length === 0 ? '' : `, whose ring0_addr have no effect: edit them in ${COROSYNC}`;
  const keep = keeping(joining, kept, given).map((action) => ({ ...action, text: action.text + ofUnused }));
  const member = membership(cluster);
  if (member === 'other' || (member === 'none' && joining.hasCluster === true)) return keep;
  if (member === 'none') {
    const nodes = withOwnAddresses(cluster, joining.corosync ?? '');
    return [enterCluster(cluster, withCorosyncNodes(joining.corosync ?? given, nodes, shown)), ...keep];
  }
  const present = readIfThere(COROSYNC)?.toString() ?? '';
  const applied = lastApplied(kept)?.toString() ?? given;
  const settings = (text: string): string =>
    withTokenLines(text, []).replace(/\bnode\s*\{[^}]*\}|#.*|\s/g, '');
  const isEdited = settings(applied) !== settings(given);
  const token = tokenLinesIn(given);
  const timed = tokenLinesIn(applied).join() === token.join() ? present : withTokenLines(present, token);
  const nodes = forCorosync(cluster, present);
  const wanted = withCorosyncNodes(isEdited ? given : timed, nodes, isEdited ? shown : COROSYNC);
  const ofToken = timed === present ? '' : `, with ${listed(token) || 'the default token'}`;
  const what = isEdited
    ? `replace ${COROSYNC}`
    : `set the nodes in ${COROSYNC} to ${listed(valuesOf('name', wanted))}${ofToken}`;
  // Also if the file is the same: an earlier run may have ended before the reload.
  const update = actionIf(
    wanted !== present || isStarting,
    `${what}${ofAddresses(present, nodes)}, and reload Corosync`,
    () => updateCorosync(present, wanted),
  );
  return [...update, ...keep];
}

export function planPacemaker(joining: Joining, stage: Stage & { isMoved: boolean }): Action[] {
  const { cluster, me, leader } = joining;
  const [member, file] = [membership(cluster), resourcesFile(cluster)];
  // The leader's copy shows what Pacemaker has got, and is replaced when it has got the new one.
  const isDeferred = me === leader && fs.existsSync(file);
  const isOff =
    stage.isMoved || !['corosync', 'pacemaker'].every((unit) => isEnabled(unit) && isActive(unit));
  const isToStart = member === 'none' ? joining.hasCluster !== true : stage.isStarting && isOff;
  return [
    ...keeping(joining, file, companion(joining, '.crm', file)).map((action) =>
      isDeferred ? { ...action, run: () => undefined } : action,
    ),
    ...corosyncActions(joining, stage),
    ...actionIf(isToStart, 'enable and start Corosync and Pacemaker', () =>
      enableAndStart('corosync', 'pacemaker'),
    ),
  ];
}

const hasCoordinator = (): boolean =>
  Boolean(ask('crmadmin', '--dc_lookup', '--quiet', '--timeout=2s')) && ask('crm_node', '--quorum') === '1';

export async function waitForCoordinator({ name }: Cluster, ms: number): Promise<void> {
  if (hasCoordinator()) return;
  say(1, '# wait until Pacemaker has quorum and has elected its coordinator: some 20 seconds');
  for (const deadline = performance.now() + ms; !hasCoordinator(); await pause(500))
    if (performance.now() > deadline || (await resourceState(name)) === undefined)
      throw new SetupError(
        "Pacemaker has no quorum: 'corosync-cfgtool -s' shows which nodes Corosync reaches on UDP port 5405. Then repeat this command.",
      );
}
