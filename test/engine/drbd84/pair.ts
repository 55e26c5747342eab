/** Two engines in the simulated world. `old` offers no more than DRBD 8.4 does, so both speak its protocol. */
import { type Packet } from '../../../src/wire/packets';
import { World } from '../../../src/simulation/world/world';
import { peerOf } from '../hosts/inside';
import { TestHost } from '../hosts/two-hosts';

export const block = (fill: number): Uint8Array => new Uint8Array(4096).fill(fill);

export class Pair {
  readonly world = new World(1);
  readonly ours = new TestHost(this.world, 0, { slots: 1 });
  readonly old = new TestHost(this.world, 1, { slots: 1 });

  constructor(protocol = 101) {
    this.old.protocolMax = protocol;
    this.ours.start();
    this.old.start();
  }

  /** Two UpToDate Secondaries. */
  ready(net: object = {}): this {
    const { ours, old } = this;
    ours.up([old], net);
    old.up([ours], net);
    this.until(
      () => ours.replication(old) === old.replication(ours) && peerOf(ours, old).now.pdsk === ours.disk,
    );
    ours.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
    this.inSync();
    return this;
  }

  until(holds: () => boolean): void {
    if (!this.world.runUntil(holds, 120_000))
      throw new Error(`${this.ours.kernelLog()}\n---\n${this.old.kernelLog()}`);
  }
  inSync(): void {
    this.until(() => this.ours.inSyncWith(this.old) && this.old.inSyncWith(this.ours));
    this.world.run(100);
  }
  other(host: TestHost): TestHost {
    return host === this.ours ? this.old : this.ours;
  }
  disconnect(): void {
    for (const host of [this.ours, this.old])
      host.must({ command: 'disconnect', resource: 'r0', peerNodeId: this.other(host).nodeId, force: false });
  }
  connect(): void {
    for (const host of [this.ours, this.old]) host.connect(this.other(host));
  }
  write(host: TestHost, number: number, fill: number): void {
    const opener = host.open(true);
    expect(host.write(opener, number * 4096, block(fill))).toBe(0);
    host.machine.input(() => opener.close());
    this.world.run(100);
  }
  /** As if the peer's engine had sent it. */
  send(from: TestHost, packet: Packet): void {
    from.machine.input(() => peerOf(from, this.other(from)).connection.link.sendData(packet));
    this.world.run(100);
  }
  expectEqualDisks(): void {
    expect(Buffer.compare(this.ours.contents(), this.old.contents())).toBe(0);
  }
}

export const currentUuid = (host: TestHost): bigint =>
  (host.engine.minors.get(0)?.backing?.superblock.currentUuid ?? 0n) & ~1n;
