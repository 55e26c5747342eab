/** Simulated hosts whose disks rot: blocks change by themselves, or cannot be read until they are written. */
import { DiskState, ReplicationState } from '../../../src/contract/states';
import { diagnose } from '../../../src/diagnosis/diagnose';
import { type Finding, Weight } from '../../../src/diagnosis/finding';
import { type Damage, type Stretch } from '../../../src/host-files/scrub/findings';
import { type OldData, type ScrubOrder } from '../../../src/channel/scrub-line';
import { DiskInFront } from '../../../src/daemon/disk/disk-in-front';
import { Scrub } from '../../../src/daemon/scrub/scrub';
import { type Disk, type DiskWaiter, Errno } from '../../../src/engine/ports';
import { World } from '../../../src/simulation/world/world';
import { expectClient, upClient } from '../../engine/hosts/clients';
import { TestHost } from '../../engine/hosts/two-hosts';

export const BLOCK = 4096;
export const BLOCKS = 600;
/** Every byte of a damaged sector. No application writes it. */
export const ROT = 0xee;

const blocksOf = (offset: number, length: number): number[] => {
  const first = Math.floor(offset / BLOCK);
  return Array.from({ length: Math.ceil((offset + length) / BLOCK) - first }, (_, index) => first + index);
};
export const blocksIn = (damage: readonly Damage[]): number[] =>
  damage.flatMap(({ offset, length }) => blocksOf(offset, length));
export const filled = (value: number): Uint8Array => new Uint8Array(BLOCK).fill(value);

class RottingDisk extends DiskInFront {
  constructor(
    disk: Disk,
    private readonly host: RottingHost,
  ) {
    super(disk);
  }
  override read(offset: number, into: Uint8Array, waiter: DiskWaiter): void {
    const isBad = (): boolean => blocksOf(offset, into.length).some((at) => this.host.unreadable.has(at));
    super.read(offset, into, { onDiskDone: (error) => waiter.onDiskDone(isBad() ? Errno.EIO : error) });
  }
  override write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void {
    const { host } = this;
    if (this.refuses(offset, from.length, waiter)) return;
    if (offset < BLOCKS * BLOCK) host.onWrite(offset, from);
    const onDiskDone = (error: number): void => {
      if (host.replacesSectors) for (const at of blocksOf(offset, from.length)) host.unreadable.delete(at);
      waiter.onDiskDone(error);
    };
    super.write(offset, from, fua, { onDiskDone });
  }
  override zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void {
    if (!this.refuses(offset, length, waiter)) super.zeroOut(offset, length, mayUnmap, waiter);
  }
  override discard(offset: number, length: number, waiter: DiskWaiter): void {
    if (!this.refuses(offset, length, waiter)) super.discard(offset, length, waiter);
  }
  /** As the daemon's disks, it reads first if it is to write a part of a block. */
  private refuses(offset: number, length: number, waiter: DiskWaiter): boolean {
    const { host } = this;
    const hasChecksums = host.machine.faults('/dev/sda').damagedFill !== undefined;
    const isBad = (at: number): boolean =>
      host.unreadable.has(at) || (hasChecksums && host.block(at).includes(ROT));
    const isPartial = offset % BLOCK !== 0 || length % BLOCK !== 0;
    if (!isPartial || !blocksOf(offset, length).some(isBad)) return false;
    super.read(offset, new Uint8Array(512), { onDiskDone: () => waiter.onDiskDone(Errno.ENODATA) });
    return true;
  }
}

/** A scrub as its command sees it. */
export class ScrubRun {
  readonly stretches: Stretch[] = [];
  readonly saved: OldData[] = [];
  readonly waitedFor: string[] = [];
  /** `done`, `cancelled`, or why it has failed. */
  end: string | undefined;
  /** Milliseconds that saving takes. */
  savingTakes = 3;
  private scrub: Scrub | undefined;

  constructor(
    readonly host: RottingHost,
    wishes: Partial<ScrubOrder>,
  ) {
    const ranges = [{ offset: 0, length: BLOCKS * BLOCK }];
    const order = { resource: 'r0', volume: 0, ranges, repair: false, awaited: [], ...wishes };
    const { engine } = host;
    host.machine.input(() => {
      this.scrub = new Scrub(engine, order, (news) => {
        if (news.type === 'stretch') this.stretches.push(news);
        else if (news.type === 'waiting') this.waitedFor.push(news.reason);
        else if (news.type !== 'save') this.end = news.type === 'done' ? 'done' : news.reason;
        else {
          this.saved.push(...news.old);
          engine.ports.scheduler.after(this.savingTakes, { onTimer: () => this.scrub?.saved() });
        }
      });
    });
  }
  all<Key extends 'damaged' | 'repaired' | 'readErrors' | 'busy' | 'missing'>(
    key: Key,
  ): Stretch[Key][number][] {
    return this.stretches.flatMap((stretch): Stretch[Key][number][] => [...stretch[key]]);
  }
  cancel(): void {
    this.end ??= 'cancelled';
    if (this.host.machine.alive) this.host.machine.input(() => this.scrub?.cancel());
  }
}

export class RottingHost extends TestHost {
  /** Blocks. */
  readonly unreadable = new Set<number>();
  replacesSectors = true;
  /** Of data, not of meta-data. */
  onWrite: (offset: number, data: Uint8Array) => void = () => undefined;

  constructor(world: World, nodeId: number) {
    super(world, nodeId, { slots: 4, sectors: BLOCKS * 8 });
    const { machine } = this;
    const start = machine.start.bind(machine);
    machine.start = () => {
      const ports = start();
      const open: typeof ports.disks.open = (path, claim, waiter) =>
        ports.disks.open(path, claim, {
          onDiskOpened: (disk) => waiter.onDiskOpened(new RottingDisk(disk, this)),
          onDiskOpenFailed: (failure) => waiter.onDiskOpenFailed(failure),
        });
      return { ...ports, disks: { open } };
    };
  }

  rot(block: number, sector = 0, value = ROT): void {
    this.machine.medium('/dev/sda').writeNow(block * BLOCK + sector * 512, new Uint8Array(512).fill(value));
  }
  block(at: number): Uint8Array {
    return this.machine.medium('/dev/sda').readNow(at * BLOCK, BLOCK);
  }
  /** The blocks with a damaged sector. */
  get rotten(): number[] {
    return blocksOf(0, BLOCKS * BLOCK).filter((at) => this.block(at).includes(ROT));
  }
  /** The blocks that `drbdadm why` would name. */
  get badBlocks(): number[] {
    const ranges = this.engine.facts('r0')[0]?.volumes[0]?.badBlocks ?? [];
    return ranges.flatMap(({ offset, length }) => blocksOf(offset, length));
  }
  /** Those of `drbdadm why` that are more than a note. */
  get findings(): Finding[] {
    const [[resource], [facts]] = [this.engine.snapshots('r0'), this.engine.facts('r0')];
    const all = resource === undefined ? [] : diagnose({ host: this.name, resource, facts, events: [] });
    return all.filter(({ weight }) => weight > Weight.Note);
  }
  seesUpToDate(peer: RottingHost): boolean {
    const now = this.engine.minors.get(0)?.peerDeviceOf(peer.nodeId)?.now;
    return now?.pdsk === DiskState.UpToDate && now.repl === ReplicationState.Established;
  }
  /** To its end. */
  scrub(wishes: Partial<ScrubOrder> = {}): ScrubRun {
    const run = new ScrubRun(this, wishes);
    this.world.runUntil(() => run.end !== undefined, 300_000, 5);
    return run;
  }
}

export interface Shape {
  readonly disks: number;
  /** One more host, the last, has no disk. */
  readonly hasClient?: boolean;
  /** Damage is a read error. */
  readonly hasChecksums?: boolean;
  readonly net?: object;
  readonly resource?: object;
  readonly protocolMax?: number | undefined;
}

/** All disks are zeros and UpToDate, and no host is Primary. */
export class RottingCluster {
  readonly world: World;
  readonly hosts: readonly RottingHost[];
  readonly disks: readonly RottingHost[];

  constructor(
    seed: number,
    private readonly shape: Shape,
  ) {
    this.world = new World(seed);
    const length = shape.disks + Number(shape.hasClient ?? false);
    this.hosts = Array.from({ length }, (_, nodeId) => new RottingHost(this.world, nodeId));
    this.disks = this.hosts.slice(0, shape.disks);
    for (const host of this.hosts) this.boot(host);
    if (shape.hasChecksums === true)
      for (const { machine } of this.disks) machine.faults('/dev/sda').damagedFill = ROT;
    this.world.run(15_000);
    this.host(0).must({ command: 'new-current-uuid', minor: 0, clearBitmap: true, forceResync: false });
    this.awaitSync();
  }

  host(nodeId: number): RottingHost {
    const host = this.hosts[nodeId];
    if (host === undefined) throw new Error(`no host ${nodeId}`);
    return host;
  }
  boot(host: RottingHost): void {
    const { net = { 'verify-alg': 'crc32c' }, resource = {}, protocolMax } = this.shape;
    const peers = this.hosts.filter((other) => other !== host);
    host.protocolMax = protocolMax;
    host.start();
    if (!this.disks.includes(host)) return upClient(host, peers, resource, net);
    host.up(peers, net, resource);
    for (const client of peers) if (!this.disks.includes(client)) expectClient(host, client);
  }
  get isInSync(): boolean {
    const sees = (one: RottingHost, two: RottingHost): boolean =>
      this.disks.includes(one) ? one.inSyncWith(two) : one.seesUpToDate(two);
    return this.hosts.every((one) => this.disks.every((two) => one === two || sees(one, two)));
  }
  awaitSync(): void {
    if (!this.world.runUntil(() => this.isInSync, 120_000, 5)) throw new Error(`not in sync\n${this.logs}`);
  }
  get logs(): string {
    return this.hosts.map((host) => `--- ${host.name}\n${host.log.slice(-25).join('\n')}`).join('\n');
  }
}
