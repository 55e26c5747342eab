/** Disks and diskless clients with the options that LINSTOR sets, and what can happen to them. */
import { ConnectionState, DiskState, Role } from '../../../src/contract/states';
import { type Opener } from '../../../src/engine/application-io';
import { World } from '../../../src/simulation/world/world';
import { expectClient, setLink } from './clients';
import { allInSync, TestHost } from './two-hosts';

const BLOCK = 4096;
const r0 = { resource: 'r0' };

interface Layout {
  readonly disks: number;
  readonly clients?: number;
  /** How many peers the meta-data have room for. */
  readonly slots?: number;
  readonly resource?: object;
  readonly net?: object;
}
/** A request of the application; `error` is undefined until it has completed. */
export interface Pending {
  error?: number;
}
type FourHosts = readonly [TestHost, TestHost, TestHost, TestHost];

export class QuorumCluster {
  readonly world = new World(1);
  readonly hosts: TestHost[];
  private readonly openers = new Map<TestHost, Opener>();

  /** All are connected, UpToDate and Secondary. */
  constructor(private readonly layout: Layout) {
    const length = layout.disks + (layout.clients ?? 0);
    this.hosts = Array.from({ length }, (_, id) => this.newHost(id));
    for (const host of this.hosts) this.start(host);
    const [first] = this.named;
    this.until(() => this.isConnected());
    first.must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
    this.expectHealthy();
  }
  /** For `const [a, b, c] = cluster.named`. */
  get named(): FourHosts {
    return this.hosts as unknown as FourHosts;
  }
  private hasDisk({ nodeId }: TestHost): boolean {
    const { disks, clients = 0 } = this.layout;
    return nodeId < disks || nodeId >= disks + clients;
  }
  /** A host with a blank disk, which is not started yet. `drbdadm adjust` tells the `running` hosts of it. */
  addDisk(running: readonly TestHost[]): TestHost {
    const added = this.newHost(this.hosts.length);
    this.hosts.push(added);
    for (const host of running) {
      this.addPeer(host, added);
      host.connect(added);
    }
    return added;
  }
  private newHost(id: number): TestHost {
    const host = new TestHost(this.world, id, { slots: this.layout.slots });
    return host;
  }
  private addPeer(host: TestHost, peer: TestHost): void {
    host.addPeer(peer, {
      'rr-conflict': 'retry-connect',
      'ping-int': 1,
      'connect-int': 1,
      ...this.layout.net,
    });
    if (!this.hasDisk(peer)) expectClient(host, peer);
  }

  /** The daemon, and `drbdadm up`. */
  start(host: TestHost): void {
    const resource = {
      quorum: 'majority',
      'on-no-quorum': 'suspend-io',
      'on-no-data-accessible': 'suspend-io',
      'on-suspended-primary-outdated': 'force-secondary',
      ...this.layout.resource,
    } as const;
    const peers = this.hosts.filter((peer) => peer !== host);
    this.openers.delete(host);
    host.start();
    host.must({ command: 'new-resource', ...r0, nodeId: host.nodeId, options: resource });
    host.must({
      command: 'new-minor',
      ...r0,
      minor: 0,
      volume: 0,
      options: { diskless: !this.hasDisk(host) },
    });
    for (const peer of peers) this.addPeer(host, peer);
    if (this.hasDisk(host)) host.attach();
    for (const peer of peers) host.connect(peer);
  }
  kill(host: TestHost): void {
    host.machine.stop('process-killed');
  }
  powerOff(host: TestHost): void {
    host.machine.stop('power-lost');
  }
  cut(one: TestHost, two: TestHost): void {
    setLink(this.world, one, two, false);
  }
  /** Packets in this direction only are held back. */
  hold(from: TestHost, to: TestHost): void {
    this.world.network.blackhole(from.address, to.address);
  }
  /** Milliseconds, in this direction. */
  lag(from: TestHost, to: TestHost, delay: number): void {
    Object.assign(this.world.network.link(from.address, to.address).lag, { data: delay, control: delay });
  }
  heal(): void {
    for (const from of this.hosts)
      for (const to of this.hosts.filter((host) => host !== from)) {
        this.lag(from, to, 0);
        this.world.network.heal(from.address, to.address);
      }
  }
  /** Long enough to notice a lost peer, to connect and to resync. */
  settle(): void {
    this.world.run(6000);
  }
  until(condition: () => boolean, patience = 30_000): void {
    if (!this.world.runUntil(condition, patience, 1)) throw new Error(`waited in vain\n${this.logs()}`);
  }
  /** Stops right after the event that logs it. */
  untilLogged(host: TestHost, text: string): void {
    const end = this.world.now() + 30_000;
    for (let next = host.log.length; ;) {
      for (; next < host.log.length; next++) if (host.log[next]?.includes(text)) return;
      if (!this.world.step(end)) throw new Error(`${host.name} has not logged '${text}'\n${this.logs()}`);
    }
  }

  /** Its application opens the device. */
  promote(host: TestHost, force = false): void {
    host.primary(force);
    this.openers.set(host, host.open(true));
  }
  close(host: TestHost): void {
    host.machine.input(() => this.openerOf(host).close());
    this.openers.delete(host);
    this.world.run(100);
  }
  demote(host: TestHost): void {
    this.close(host);
    host.secondary();
  }
  openerOf(host: TestHost): Opener {
    const opener = this.openers.get(host);
    if (opener === undefined) throw new Error(`${host.name} has not opened its device`);
    return opener;
  }
  /** Fills a block with `value` and flushes it. No time passes. */
  beginWrite(host: TestHost, block: number, value: number): Pending {
    const opener = this.openerOf(host);
    const pending: Pending = {};
    const flushed = { onIoDone: (error: number) => void (pending.error = error) };
    const written = {
      onIoDone: (error: number) => (error === 0 ? opener.flush(flushed) : flushed.onIoDone(error)),
    };
    host.machine.input(() => opener.write(block * BLOCK, new Uint8Array(BLOCK).fill(value), false, written));
    return pending;
  }
  write(host: TestHost, block: number, value: number): void {
    this.expectDone(this.beginWrite(host, block, value));
  }
  expectDone(pending: Pending): void {
    this.until(() => pending.error !== undefined);
    expect(pending.error).toBe(0);
  }
  /** The first byte of the block; undefined if the read fails or waits. */
  read(host: TestHost, block: number): number | undefined {
    const into = new Uint8Array(BLOCK);
    const pending: Pending = {};
    const waiter = { onIoDone: (error: number) => void (pending.error = error) };
    host.machine.input(() => this.openerOf(host).read(block * BLOCK, into, waiter));
    this.world.run(1000);
    return pending.error === 0 ? into[0] : undefined;
  }

  isPrimary(host: TestHost): boolean {
    return host.engine.resources.get('r0')?.now.role === Role.Primary;
  }
  hasQuorum(host: TestHost): boolean {
    return host.engine.minors.get(0)?.now.haveQuorum === true;
  }
  sees(host: TestHost, { nodeId }: TestHost): boolean {
    return host.engine.resources.get('r0')?.connectionTo(nodeId)?.now.cstate === ConnectionState.Connected;
  }
  private isConnected(): boolean {
    return this.hosts.every((one) => this.hosts.every((two) => one === two || this.sees(one, two)));
  }
  /** Without an operator all connect, and all disks are UpToDate and hold the same: `values` in their first blocks. */
  expectHealthy(...values: readonly number[]): void {
    const disks = this.hosts.filter((host) => this.hasDisk(host));
    const isHealthy = (): boolean =>
      this.isConnected() && disks.every(({ disk }) => disk === DiskState.UpToDate) && allInSync(disks);
    this.until(isHealthy);
    this.settle();
    this.until(isHealthy);
    const [first, ...others] = disks.map((host) =>
      Buffer.from(host.machine.medium('/dev/sda').readNow(0, 16 * BLOCK)),
    );
    expect(values.map((_, block) => first?.[block * BLOCK])).toEqual(values);
    for (const other of others) expect(first?.equals(other)).toBe(true);
  }
  logs(): string {
    const lines = this.hosts.flatMap(({ name, log }) => log.map((line) => line.replace(' ', ` ${name} `)));
    return lines.sort((one, two) => parseFloat(one) - parseFloat(two)).join('\n');
  }
}
