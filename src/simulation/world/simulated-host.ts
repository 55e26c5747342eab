import { type EnginePorts } from '../../engine/ports';
import { DiskMedium } from './disk-medium';
import { HostClock } from './host-clock';
import { type HelperScript, scriptedHelpers } from './host-helpers';
import { HostLife } from './host-life';
import { HostLog } from './host-log';
import { SimulatedDigests } from './simulated-digests';
import { type RandomStream } from './random-stream';
import { type DiskFaults, type DiskSlot, healthyDisk, SimulatedDisks } from './simulated-disk';
import { HostNetwork } from './simulated-network';
import { type World } from './world';
import { HostVotes } from './host-votes';
import { labelFor } from '../../metadata/disk-label';

/** What happens to a host that stops: the process only, or the whole machine with what its disks' caches held. */
export type StopKind = 'process-killed' | 'power-lost';

/** A machine: it keeps its disks and its name while its lives come and go. */
export class SimulatedHost {
  /** The machine runs: its kernel answers, even if no process does. */
  running = false;
  lives = 0;
  helperScript: HelperScript = () => undefined;
  /** What happens when a crash that was asked for with `crashSoon` comes. */
  private pendingStop: StopKind = 'power-lost';
  private readonly slots = new Map<string, DiskSlot>();
  private readonly random: RandomStream;
  private readonly luck: RandomStream;
  private disks: SimulatedDisks | undefined;
  private life: HostLife | undefined;
  /** Told when a life ends by itself (`crashSoon`). */
  onStopped: () => void = () => undefined;
  readonly log: HostLog;
  readonly votes: HostVotes;

  constructor(
    readonly name: string,
    readonly addresses: readonly string[],
    private readonly world: World,
  ) {
    this.random = world.random.split(`host ${name}`);
    this.luck = world.luck.split(`host ${name}`);
    this.log = new HostLog(name, world.trace);
    this.votes = new HostVotes(world, this.luck.split('votes'));
    world.network.addMachine(this);
  }

  /** `garbage` 0: the disk reads as zeros at first. */
  addDisk(path: string, size: number, garbage = 0, blockSize = 512): DiskMedium {
    const medium = new DiskMedium(path, size, blockSize, garbage);
    this.slots.set(path, { medium, faults: healthyDisk() });
    return medium;
  }
  /** From now on the path leads to this disk. */
  putDisk(path: string, slot: DiskSlot): void {
    this.slots.set(path, slot);
  }
  medium(path: string): DiskMedium {
    return this.slot(path).medium;
  }
  faults(path: string): DiskFaults {
    return this.slot(path).faults;
  }
  private slot(path: string): DiskSlot {
    const slot = this.slots.get(path);
    if (slot === undefined) throw new Error(`${this.name} has no disk ${path}`);
    return slot;
  }
  get alive(): boolean {
    return this.life?.alive === true;
  }
  get currentLife(): HostLife {
    if (this.life === undefined || !this.life.alive) throw new Error(`${this.name} is not running`);
    return this.life;
  }

  /** Disks that the present life holds open. */
  get openDisks(): number {
    return this.alive ? (this.disks?.openCount ?? 0) : 0;
  }
  holdsOpen(path: string): boolean {
    return this.alive && this.disks?.isOpen(path) === true;
  }

  /** For the next open of each in this life. */
  recallSizes(disks: readonly { readonly path: string; readonly size: number }[]): void {
    for (const { path, size } of disks) this.disks?.recordedSizes.set(path, size);
  }

  get isFrozen(): boolean {
    return this.life?.isFrozen === true;
  }

  /** Starts a life; returns the ports for its engine. */
  start(): EnginePorts {
    if (this.alive) throw new Error(`${this.name} runs already`);
    const { world } = this;
    const life = new HostLife(this.name, world.now(), () => this.stop(this.pendingStop));
    this.life = life;
    this.lives++;
    this.running = true;
    const random = this.luck.split(`life ${this.lives}`);
    const diskRandom = { usual: random.split('disks'), aside: random.split('reads aside') };
    this.disks = new SimulatedDisks(this.slots, life, world, diskRandom);
    world.trace.line(() => `${this.name} starts`);
    world.network.retryStalled();
    return {
      scheduler: new HostClock(life, world, random.split('timers'), random.below(100)),
      random: this.random.split(`life ${this.lives}`).split('engine'),
      disks: this.disks,
      network: new HostNetwork(world, this, life),
      digests: new SimulatedDigests(),
      helpers: scriptedHelpers(life, world, (call) => this.helperScript(call)),
      log: this.log,
      votes: this.votes.portFor(life),
      knownDisks: { labelOf: labelFor, howToAdopt: () => '' },
    };
  }
  /** One input of this host's engine: the only way in from outside of the world. */
  input(action: () => void): void {
    this.currentLife.input(action);
  }
  stop(kind: StopKind): void {
    const { life, disks } = this;
    if (life === undefined || disks === undefined || !life.alive) return;
    life.alive = false;
    const random = this.luck.split(`stop ${this.lives}`);
    if (kind === 'power-lost') {
      disks.losePower(random);
      this.running = false;
    } else disks.loseProcess(random);
    this.world.network.lifeEnded(life, this.running);
    this.world.trace.number(this.lives);
    this.world.trace.line(() => `${this.name} stops: ${kind}`);
    this.onStopped();
  }
  /** Stops in the middle of an input, at the `calls`-th use of a disk or the network from now. */
  crashSoon(calls: number, kind: StopKind): void {
    this.pendingStop = kind;
    this.currentLife.crashAfterCalls(calls);
  }
}
