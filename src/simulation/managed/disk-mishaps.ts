/** What happens to one disk outside DRBD: its name goes to another device, its file is cut short, or a block of it decays. */
import { onHost, type Steps } from '../history/steps';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';
import { canDestroyDisk } from './member-steps';
import { ACTIVE_BLOCKS, UNTOUCHED_BLOCKS } from './write-ledger';
import { canReplaceDisk } from './choices';

const BLOCK = 4096;

export const canMixUp = (node: ManagedNode): boolean =>
  !node.layout.diskless && node.absence === undefined && !node.hasBadDisk;
export const canShorten = (node: ManagedNode): boolean => canMixUp(node) && canDestroyDisk(node);
/** One disk in a history: no replication helps if all copies of a block decay. */
export const canDamage = (node: ManagedNode): boolean =>
  canShorten(node) && node.cluster.nodes.every(({ disk }) => disk.medium.unreadable.size === 0);

export const mishapSteps: Steps<ManagedCluster> = onHost<ManagedCluster>({
  // Names change at a boot.
  'mix-up': (node) => {
    if (!canMixUp(node)) return false;
    if (node.alive) node.stop('power-lost');
    return node.disk.mixUp();
  },
  shorten: (node) => {
    if (!canShorten(node)) return false;
    node.needsFullSync = true;
    return node.disk.shorten();
  },
  damage: (node) => {
    if (!canDamage(node)) return false;
    // The last copy of a block that decays gives I/O errors by design, which the application cannot get past.
    node.disk.medium.isDecayed = () => node.diskIsUpToDate && canReplaceDisk(node);
    for (let block = 0; block < ACTIVE_BLOCKS; block += 3)
      node.disk.medium.unreadable.add((UNTOUCHED_BLOCKS + block) * BLOCK);
    return true;
  },
});
