/**
 * One of two Primaries gives up a disk that hangs, and sends a new current UUID. The other one has lost the Secondary, and replaces that
 * UUID before it has reported it. The writes in flight must complete, although no further write follows whose ack could confirm the UUID.
 */
import { DISK } from './grown-disks';
import { type Pending, QuorumCluster } from './quorum-cluster';

class TwoPrimaries extends QuorumCluster {
  private readonly writes: Pending[] = [];

  constructor() {
    super({ disks: 3, net: { 'allow-two-primaries': true, 'ko-count': 0 } });
    const [a, b] = this.named;
    this.promote(a);
    this.promote(b);
    this.write(a, 0, 1);
    this.write(b, 1, 2);
    a.machine.medium(DISK).hanging = [];
    this.writes.push(this.beginWrite(a, 2, 3), this.beginWrite(b, 3, 4));
  }
  loseSecondary(force: boolean): void {
    const [, b, c] = this.named;
    b.sendOnly({ command: 'disconnect', resource: 'r0', peerNodeId: c.nodeId, force }, () => undefined);
    this.writes.push(this.beginWrite(b, 4, 5));
  }
  detach(): void {
    const [a] = this.named;
    a.sendOnly({ command: 'detach', minor: 0, force: true, diskless: false }, () => undefined);
    this.untilLogged(a, 'go-diskless');
  }
  expectWritesToComplete(): void {
    const [a, b] = this.named;
    for (const write of this.writes) this.expectDone(write);
    for (const host of [a, b]) expect([2, 3, 4].map((block) => this.read(host, block))).toEqual([3, 4, 5]);
  }
}

test.each([100, 15_000, 29_000, 40_000])('a disconnect has waited for the disk for %i ms', (pause) => {
  const cluster = new TwoPrimaries();
  cluster.world.run(100);
  cluster.loseSecondary(false);
  cluster.world.run(pause);
  cluster.detach();
  cluster.expectWritesToComplete();
});

test.each([0, 0.5, 1, 2, 4])('the Secondary is disconnected by force %d ms after the detach', (pause) => {
  const cluster = new TwoPrimaries();
  cluster.world.run(3000);
  cluster.detach();
  cluster.world.run(pause);
  cluster.loseSecondary(true);
  cluster.expectWritesToComplete();
});
