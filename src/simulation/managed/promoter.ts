/**
 * The cluster manager, modelled on drbd-reactor's promoter. Each node decides by its own status alone: it promotes when
 * DRBD would allow that, and stops the application and demotes after an I/O error. Nothing is ever promoted by force.
 */
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { isDone } from '../cluster/node';
import { roleRequest } from '../cluster/requests';
import { isSafeToPromote } from './administrator';
import { type ManagedCluster } from './managed-cluster';
import { type ManagedNode } from './managed-node';

/** Milliseconds that each node waits longer than the one before it. */
const TURN = 100;
/** Milliseconds after a demotion in which the others come first. */
const BACK_OFF = 5000;

/** `may_promote` of `drbdsetup events2`; with fencing a Consistent disk is tried too, for the handler to decide. */
function mayPromote({ device, layout, cluster }: ManagedNode): boolean {
  if (device === undefined || !device.now.haveQuorum) return false;
  if (cluster.layout.isShared === true && device.now.disk === DiskState.UpToDate) return true;
  if (device.resource.connections.some(({ now }) => now.peerRole === Role.Primary)) return false;
  if (device.now.disk === DiskState.Consistent && layout.hasFenceHandler) return true;
  return (
    device.now.disk === DiskState.UpToDate ||
    device.peerDevices.some(({ now }) => now.pdsk === DiskState.UpToDate)
  );
}

export const waitsForPrimary = (node: ManagedNode): boolean =>
  node.cluster.layout.awaitsPrimary === true &&
  node.peers.some((peer) => peer.alive && peer.isPrimary && !node.isEstablished(peer));

/** Where DRBD allows two Primaries, it is the manager that runs the application only once. */
const runsElsewhere = ({ cluster, layout, peers }: ManagedNode): boolean =>
  cluster.layout.isShared !== true &&
  layout.connections.some(({ net }) => net['allow-two-primaries'] === true) &&
  peers.some(({ alive, application }) => alive && (application.isOpen || application.isStarting));

const isTooRisky = (node: ManagedNode): boolean =>
  (node.cluster.layout.isCareful === true && !isSafeToPromote(node)) ||
  node.cluster.restores.cannotKnow(node);

export class Promoter {
  /** False while an operator has taken over. */
  isOn = false;
  /** The service is to run nowhere. */
  isStopped = false;
  /** Lives of a daemon for which a look is scheduled. */
  private readonly due = new Set<object>();

  constructor(private readonly cluster: ManagedCluster) {}

  lookAt(node: ManagedNode, delay = this.delayOf(node)): void {
    if (!this.isOn || !node.alive) return;
    const life = node.machine.currentLife;
    if (this.due.has(life)) return;
    this.due.add(life);
    node.later(delay, () => {
      this.due.delete(life);
      if (!this.isOn) return;
      if (node.pending > 0) this.lookAt(node, 10 * TURN);
      else this.act(node);
    });
  }
  setStopped(isStopped: boolean): void {
    this.isStopped = isStopped;
    for (const node of this.cluster.nodes) this.lookAt(node);
  }
  /** The first Primary is preferred, then nodes with a disk. */
  private delayOf({ index, layout }: ManagedNode): number {
    const { firstPrimary, nodes } = this.cluster.layout;
    return TURN * (index === firstPrimary ? 1 : 2 + index + (layout.diskless ? nodes.length : 0));
  }
  private act(node: ManagedNode): void {
    const { application } = node;
    if (node.isStandby) return;
    if (node.isPrimary || application.isOpen) {
      if (this.isStopped) this.cluster.availability.release(node);
      if (this.isStopped || application.hasFailed || node.isPrimary !== application.isOpen) this.demote(node);
    } else if (this.isStopped) return;
    else if (waitsForPrimary(node)) this.lookAt(node, 15 * TURN);
    else if (this.waitsForPeers(node) || this.waitsForRestart(node)) this.lookAt(node, 10 * TURN);
    else if (isTooRisky(node)) this.lookAt(node, 10 * TURN);
    else if (mayPromote(node) && !this.cluster.fenceAgent.bans.has(node)) this.promote(node);
  }
  /** Without quorum a node that has booted waits for its peers first, as `drbdadm wait-connect` with a timeout does. */
  private waitsForPeers({ layout, device, machine }: ManagedNode): boolean {
    const { world, patience } = this.cluster;
    if ((layout.resource.quorum ?? 'off') !== 'off') return false;
    if (world.now() - machine.currentLife.startedAt > 0.8 * patience) return false;
    const connections = device?.resource.connections ?? [];
    return connections.some(({ now, reconnect }) => !reconnect && now.cstate !== ConnectionState.Connected);
  }

  /** With auto-promote there is no cluster manager, and nobody mounts elsewhere within seconds of a daemon's restart. */
  private waitsForRestart({ layout, peers }: ManagedNode): boolean {
    const isRestarting = ({ application, machine }: ManagedNode): boolean =>
      application.isOpen &&
      this.cluster.world.now() - machine.currentLife.startedAt < BACK_OFF &&
      machine.lives > 1;
    return layout.resource['auto-promote'] !== false && peers.some(isRestarting);
  }

  /** As an administrator asks for it: without the wait for its turn. */
  moveTo(node: ManagedNode): void {
    const isFree = node.isIdle && !node.application.isOpen;
    if (isFree && !isTooRisky(node) && !this.cluster.fenceAgent.bans.has(node)) this.promote(node);
  }

  /** With auto-promote it only mounts. */
  promote(node: ManagedNode, force = false): void {
    const { availability } = this.cluster;
    if (runsElsewhere(node)) return;
    const start = (): void => {
      if (node.exports[0] === undefined || runsElsewhere(node)) return;
      node.pending++;
      node.application.start(() => {
        node.pending--;
        if (node.isPrimary) availability.promoted(node);
      });
    };
    if (node.layout.resource['auto-promote'] !== false && !force) start();
    else node.ask(roleRequest('primary', force), (reply) => isDone(reply) && start());
  }

  /** Requests that are suspended are failed by force first. */
  demote(node: ManagedNode, done = (): void => this.lookAt(node, BACK_OFF)): void {
    this.cluster.availability.check(node, 'is demoted');
    const stop = (): void => {
      if (node.application.isWaiting) return done();
      node.application.stop();
      node.ask(roleRequest('secondary'), () => done());
    };
    if (node.application.isWaiting) node.ask(roleRequest('secondary', true), () => node.later(1, stop));
    else stop();
  }
}
