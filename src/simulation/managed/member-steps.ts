/** Steps that change the members of a cluster as an administrator does: edit drbd.conf, then `apply` it to one node after the other. */
import { type ControlRequest } from '../../contract/requests';
import { DeviceFlag } from '../../metadata/superblock-flags';
import { isDone } from '../cluster/node';
import { downRequest, resourceOptionsRequest, toPeer } from '../cluster/requests';
import { onHost, type Steps } from '../history/steps';
import { canReplaceDisk } from './choices';
import { EDITS, type Members } from './config-files';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

/** The promise excludes the destruction of the last disk with a write. So another Consistent disk, which stays, has them all. */
export function isDispensable(node: ManagedNode): boolean {
  const { nodesWithDisks, files, ledger } = node.cluster;
  const hasAll = (other: ManagedNode): boolean =>
    !other.disk.isShortened &&
    other.disks.every(({ stored }) => ((stored.superblock?.flags ?? 0) & DeviceFlag.CONSISTENT) !== 0) &&
    (['stored', 'now'] as const).every((when) => ledger.lacksOn(other, when).length === 0);
  const stays = ({ index }: ManagedNode): boolean =>
    files.wanted === undefined || files.wanted.get(index) === true;
  return nodesWithDisks.some((other) => other !== node && stays(other) && hasAll(other));
}

/** Its acknowledgement may be on its way, and complete the flush that the application asks for next. */
function aloneHasStoredLastWrite(node: ManagedNode): boolean {
  const { ledger, nodesWithDisks } = node.cluster;
  const write = ledger.lastCompleted;
  if (write === undefined || node.isPrimary || !node.holds(write, 'stored')) return false;
  return nodesWithDisks.every((other) => other === node || !other.holds(write, 'now'));
}

/** At once, while it runs: it may just have answered a flush that another node has yet to complete. */
export const canDestroyDisk = (node: ManagedNode): boolean =>
  isDispensable(node) &&
  !aloneHasStoredLastWrite(node) &&
  node.cluster.nodes.every((other) => other === node || !other.application.hasRequestsInEngine);

function giveBlankDisks(node: ManagedNode): void {
  for (const disk of node.disks) disk.replace();
  node.needsFullSync = true;
}

function leave(node: ManagedNode): boolean {
  const { cluster } = node;
  const gone = (): void => {
    cluster.files.uninstall(node);
    [node.absence, node.awaitsResumeIo] = ['removed', false];
    for (const other of cluster.nodes) for (const peers of Object.values(other.toUndo)) peers.delete(node);
    for (const peers of Object.values(node.toUndo)) peers.clear();
    for (const disk of node.disks) disk.mend();
    node.stop('process-killed');
  };
  const down = (): void => node.ask(downRequest, (reply) => (isDone(reply) ? gone() : node.adjust()));
  if ((!node.layout.diskless && !isDispensable(node)) || (node.alive && !node.isIdle)) return false;
  if (!node.alive) gone();
  else if (node.isPrimary || node.application.isOpen) cluster.manager.demote(node, down);
  else down();
  return true;
}

/** What `drbdadm adjust` changes before it adds peers, attaches and connects. */
function changedSettings(node: ManagedNode, wanted: Members): ControlRequest[] {
  const known = node.cluster.nodes.filter((peer) => node.viewOf(peer) !== undefined);
  const dropsDisk = node.layout.diskless && node.engine?.hasDisk === true;
  return node.forAllVolumes([
    resourceOptionsRequest(node.layout.resource),
    ...(dropsDisk ? [{ command: 'detach', minor: 0, force: false, diskless: true } as const] : []),
    ...known.map((peer): ControlRequest => {
      const bitmap = wanted.get(peer.index);
      return bitmap === undefined
        ? { command: 'del-peer', ...toPeer(peer), force: false }
        : {
            command: 'peer-device-options',
            ...toPeer(peer),
            volume: 0,
            options: { bitmap },
            setDefaults: false,
          };
    }),
  ]);
}

/** `drbdadm adjust`, then `forget-peer` for each node that is not in the file, as `udrbd apply` does. */
function adjustTo(node: ManagedNode, wanted: Members): void {
  const { nodes, files } = node.cluster;
  const gone = node.layout.diskless ? [] : nodes.filter(({ index }) => !wanted.has(index));
  const forget = gone.map((peer): ControlRequest => ({ command: 'forget-peer', ...toPeer(peer) }));
  const forgetAll = (): void =>
    node.run(forget, (reply) => {
      if (isDone(reply) && (node.layout.diskless || node.engine?.hasDisk === true))
        files.noteApplied(node, wanted);
      // Peers refuse each other while their files disagree on a disk.
      if (files.stale.length === 0)
        for (const one of nodes) one.awaitsAdjust ||= one.peers.some((peer) => one.standsAlone(peer));
    });
  node.run(changedSettings(node, wanted), (reply) => {
    if (isDone(reply)) node.adjust(forgetAll);
    else if (node.layout.diskless && node.diskIsUpToDate) files.takeBack(node);
  });
}

/** The order that `udrbd apply` and LINSTOR keep: nodes leave first, and a disk appears only when the connected peers expect it. */
function isTurnOf(node: ManagedNode, wanted: Members): boolean {
  const { files, layout } = node.cluster;
  const others = files.stale.filter((one) => one !== node);
  if (others.some((one) => !wanted.has(one.index) && (one.alive || layout.changes?.when === 'healthy')))
    return false;
  if (files.isSpare(node) || node.layout.diskless === (wanted.get(node.index) !== true)) return true;
  if (node.layout.diskless) return !others.some((one) => one.isIdle && node.isEstablished(one));
  return isDispensable(node) && (!node.alive || canReplaceDisk(node) || node.engine?.hasDisk !== true);
}

function apply(node: ManagedNode): boolean {
  const { files } = node.cluster;
  const { wanted } = files;
  if (wanted === undefined || !files.stale.includes(node)) return false;
  files.noteTried(node);
  if (!wanted.has(node.index)) return leave(node);
  if ((node.alive && !node.isIdle) || !isTurnOf(node, wanted)) return false;
  const [isNew, hasDisk] = [files.isSpare(node), wanted.get(node.index) === true];
  if (isNew || (node.layout.diskless && hasDisk)) {
    if (node.machine.openDisks > 0) return false;
    giveBlankDisks(node);
  }
  if (isNew) node.machine.votes.clear();
  if (isNew || !hasDisk) node.absence = undefined;
  if (!hasDisk) for (const disk of node.disks) disk.mend();
  files.install(node);
  if (node.alive) adjustTo(node, wanted);
  else {
    node.boot();
    node.runAll(node.forAllVolumes(node.configuration()), () => adjustTo(node, wanted));
  }
  return true;
}

export const canSwapDisk = (node: ManagedNode): boolean =>
  !node.layout.diskless &&
  node.absence !== 'removed' &&
  (!node.alive || (node.isIdle && node.machine.openDisks === 0)) &&
  isDispensable(node);

export const canReinstall = (node: ManagedNode): boolean =>
  !node.alive && node.absence !== 'removed' && (node.layout.diskless || canSwapDisk(node));

export const memberSteps: Steps<ManagedCluster> = onHost<ManagedCluster>({
  ...Object.fromEntries(
    EDITS.map((edit) => [edit, (node: ManagedNode) => node.cluster.files.edit(node, edit)]),
  ),
  apply,
  readjust: (node) => {
    if (node.alive && !node.isIdle) return false;
    node.awaitsAdjust = false;
    return node.alive ? node.adjust() : true;
  },
  'swap-disk': (node) => {
    if (!canSwapDisk(node)) return false;
    giveBlankDisks(node);
    return node.alive ? node.attach() : true;
  },
  reinstall: (node) => {
    if (!canReinstall(node)) return false;
    node.cluster.restores.loseVotes(node);
    return giveBlankDisks(node);
  },
});
