/** One host of a managed cluster. */
import { type ControlRequest } from '../../control/contract/requests';
import { type Done, isDone, Node } from '../cluster/node';
import { connectRequest } from '../cluster/requests';
import { type StopKind } from '../world/simulated-host';
import { ManagedApplication } from './managed-application';
import { type ManagedCluster } from './managed-cluster';

export class ManagedNode extends Node {
  declare readonly cluster: ManagedCluster;
  application: ManagedApplication = new ManagedApplication(this);

  override get inFlight(): number {
    return Number(this.application.isWaiting);
  }

  /** A disk that fails is left detached, and the node connects all the same. */
  override start(): void {
    this.boot();
    this.runAll(this.configuration(), () =>
      this.attach(() => this.runAll(this.peers.map((peer) => connectRequest(peer)))),
    );
  }

  override stop(kind: StopKind): void {
    if (kind === 'power-lost') this.cluster.world.network.dropSentBy(this.address);
    super.stop(kind);
  }

  protected override stopped(): void {
    this.application = new ManagedApplication(this);
    this.cluster.observe();
  }

  override attach(done?: Done): void {
    if (this.disk.fails) done?.();
    else super.attach(done);
  }

  override ask(request: ControlRequest, done?: Done): void {
    super.ask(request, (reply) => {
      if (reply !== undefined && !isDone(reply))
        this.cluster.lastRefusal = `${request.command}: ${reply.infoTexts.join(' ') || reply.code}`;
      done?.(reply);
    });
  }
}
