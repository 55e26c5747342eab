/** One minor as a block device: its front end and names, kept in step with the engine's device. */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { errorMessage } from '../../program/system-error';
import { type ExportedDevice, type OpenerIdentity } from '../../engine/application-io';
import { type Log } from '../../engine/ports';
import { type OpenEvent, type OpenEvents } from '../../system/open-events';
import { type IoSizes } from '../../system/ublk';
import { type InputQueue } from '../network/input-queue';
import { type BlockDriver } from './block-device-settings';
import { DeviceNode } from './device-node';
import { DeviceRequests, type Use } from './device-requests';
import { type FrontEnd, type FrontEndOwner, type KeptFrontEnd } from './front-end';
import { FuseBlockDevice } from './fuse-block-device';
import { inTime, SEARCH_PATIENCE } from './in-time';
import { commandOf, type Holder, usersAmong } from './holders';
import { UblkBlockDevice } from './ublk-block-device';
import { type KeptDescriptors } from '../restart/supervisor-link';
import { type Services } from '../supervisor/services';
import { largestTransfer } from '../process/memory-limit';
import { type FoundOpener } from './openers';
import { type KernelDevice } from './kernel-device';

/** Milliseconds after each look at a process that has opened the node. */
const LOOKS_AFTER_OPEN = [50, 1000, 0];
/** Processes whose names are remembered between their open and their close. */
const MOST_NAMES = 64;

/** What is asked of the engine beyond what an ExportedDevice tells. */
export interface DeviceFacts {
  /** Path of the disk below, '' without one. */
  backing(minor: number): string;
  /** Paths of the disks with its data and meta-data. */
  disks(minor: number): readonly string[];
  canDiscard(minor: number, kind: 'discard' | 'punch'): boolean;
  ioSizes(minor: number): IoSizes | undefined;
  openCount(minor: number): number;
  /** Changes when a resync has written to the disk. */
  resyncedSectors(minor: number): number;
  /** Why it may not be written; undefined if it may. */
  obstacle(minor: number): string | undefined;
  /** Undefined unless its I/O is suspended. */
  suspension(minor: number): 'primary-by-user' | 'other' | undefined;
}

/** What the block devices of a host share. */
export interface DeviceContext {
  readonly deviceDirectory: string;
  readonly queue: InputQueue;
  readonly log: Log;
  readonly facts: DeviceFacts;
  readonly openEvents: OpenEvents;
  readonly services: Services;
  readonly kept: KeptDescriptors;
  deviceCount(): number;
  /** What the next daemon needs of the minor has changed. */
  onChanged(minor: number): void;
  /** Commands are answered when such work has ended. */
  track(work: Promise<void>): void;
  /** The device was opened or closed in the engine. */
  onUseChanged(served: ServedDevice): void;
  /** A process has closed the node. */
  onNodeClosed(): void;
}

/** A block device as another daemon needs it, together with the descriptor of its front end. */
export type KeptBlockDevice = KeptFrontEnd & {
  readonly minor: number;
  readonly links: readonly string[];
  readonly use: Use | undefined;
};

export class ServedDevice {
  readonly requests: DeviceRequests;
  block: FrontEnd;
  private readonly owner: FrontEndOwner;
  readonly node: DeviceNode;
  /** One who has it open, a writer if there is one. */
  holder: Holder | undefined;
  /** Why its block device could not be created. */
  failure: string | undefined;
  takenAtLastLook = 0;
  /** Of its node, so far: tells whether there were any during a search for openers. */
  opens = 0;
  private gone = false;
  private steps = 0;
  private obstacle: string | undefined;
  private resyncedSectors = 0;
  private readonly names = new Map<number, string>();
  private lastRefusal = '';
  private toldOfSize = 0;
  private stopWatching = (): void => undefined;

  /** `chain`: what the steps of this device wait for; afterwards, the steps so far. */
  constructor(
    readonly device: ExportedDevice,
    private readonly file: string,
    public driver: BlockDriver,
    private readonly context: DeviceContext,
    public chain: Promise<void>,
  ) {
    const { minor } = device;
    const { facts } = context;
    this.node = new DeviceNode(context.deviceDirectory, minor, path.dirname(file));
    this.requests = new DeviceRequests(device, context.queue, {
      findHolders: (done) =>
        void this.findOpener().then(({ holders, mounter }) =>
          context.queue.input(() => done(holders, mounter)),
        ),
      canDiscard: (kind) => facts.canDiscard(minor, kind),
      obstacle: () => facts.obstacle(minor),
      refusesWrites: () => this.block.flag.refusesWrites,
      flagSettled: () => this.block.flag.settled(),
      onUseChanged: () => {
        context.onUseChanged(this);
        // What the peers agreed on while somebody had the device open.
        if (this.block.blockSize !== device.blockSize || this.block.size !== device.size) this.resized();
      },
      onRefused: (identity, write) => this.logRefusal(identity, write),
    });
    const ordinal = context.deviceCount() + 1;
    const owner: FrontEndOwner = {
      minor,
      largestTransfer: () => largestTransfer(ordinal),
      services: context.services,
      kept: context.kept,
      ioSizes: () => facts.ioSizes(minor),
      onLost: (cause) => this.onLost(cause),
      onNewNode: () => this.watchNode(),
      onChanged: () => context.onChanged(minor),
      onError: (error) => this.logError(error),
    };
    this.owner = owner;
    this.block =
      driver === 'ublk'
        ? new UblkBlockDevice(file, this.requests, this.node, owner, context.queue)
        : new FuseBlockDevice(file, this.requests, this.node, owner);
  }

  /** It has had requests, or its node was opened. Only a search finds who has opened it by another name, and done nothing yet. */
  get seemsUsed(): boolean {
    return this.requests.isOpen || this.names.size > 0;
  }
  private async holders(): Promise<readonly Holder[]> {
    const { device } = this.block;
    return device === undefined ? [] : ((await this.context.services.findHolders([device]))[0] ?? []);
  }
  /** Requests go on whatever becomes of the search. */
  private async findOpener(): Promise<FoundOpener> {
    const { device } = this.block;
    if (device === undefined) return { holders: [] };
    const search = this.context.services.findOpener(device, `drbd${this.device.minor}`, [
      ...this.names.keys(),
    ]);
    return inTime(search, { holders: [] }, SEARCH_PATIENCE);
  }

  start(): void {
    this.step(() => this.create());
  }
  private async create(): Promise<void> {
    await this.block.start().catch((error: unknown) => {
      this.failure = errorMessage(error);
      throw error;
    });
    this.failure = undefined;
    this.node.linkResource(this.device.resourceName, this.device.volume);
    this.watchNode();
    await this.follow();
  }
  /** After a step that has failed. Some kernels refuse ublk devices only when one is set up, as for a server in a PID namespace. */
  private async fallBackToLoop(error: unknown): Promise<void> {
    const { block, node } = this;
    if (this.gone || this.driver !== 'ublk' || block.device !== undefined || node.objection() !== undefined)
      throw error;
    this.say(
      'warning',
      `${node.path} becomes a loop device, because ublk has failed: ${errorMessage(error)}`,
    );
    await block.stop();
    this.driver = 'loop';
    this.block = new FuseBlockDevice(this.file, this.requests, node, this.owner);
    await this.create();
  }
  /** Goes on where another daemon has stopped. The engine counts its opener before this returns to the event loop. */
  adopt(kept: KeptBlockDevice, fd: number): void {
    this.node.adoptLinks(kept.links);
    const adopted = this.block.adopt(kept, fd).catch((error: unknown) => this.logError(error));
    this.step(() => adopted);
    this.watchNode();
    const { use, readOnlyBy } = kept;
    if (readOnlyBy !== 'nobody' && use?.write !== true) this.block.flag.keepGuarding();
    if (use !== undefined) this.context.queue.input(() => this.requests.reopen(use));
    this.resized();
  }
  /** Undefined while the kernel has no device. */
  describe(): KeptBlockDevice | undefined {
    const kept = this.block.describe();
    return kept && { ...kept, minor: this.device.minor, links: this.node.links, use: this.requests.use };
  }
  /** Closes the device in the engine and leaves everything else as it is. Returns the front end's descriptor. */
  giveUp(): number | undefined {
    this.gone = true;
    this.stopWatching();
    this.context.queue.input(() => this.requests.close());
    return this.block.giveUp();
  }
  end(): void {
    this.gone = true;
    this.stopWatching();
    this.requests.end();
    this.step(() => this.block.stop());
  }

  resized(): void {
    this.step(() => this.follow());
  }
  private async follow(): Promise<void> {
    const { block, node, device, requests } = this;
    if (this.gone || block.device === undefined) return;
    // The flag first: nothing can be written before there is a size.
    this.followState();
    await block.flag.settled();
    await block.adoptSize(async () => requests.isOpen || usersAmong(await this.holders()).length > 0);
    // The state may have changed while there was no device.
    this.followState();
    this.tellOfLateGrowth();
    const backing = this.context.facts.backing(device.minor);
    if (backing !== '') node.linkDisk(backing);
    this.context.onChanged(device.minor);
  }
  private tellOfLateGrowth(): void {
    const { block, device, node } = this;
    if (this.gone || block.size >= device.size || this.toldOfSize === device.size) return;
    this.toldOfSize = device.size;
    this.say('warning', `${node.path} grows when it is closed: before Linux 6.16 ublk cannot do that sooner`);
  }

  /**
   * The device is read-only while the resource cannot be promoted, or buffered writes would seem to succeed and could
   * reach the disk later. What the page cache holds by then is dropped: a peer is about to write, or has written.
   * So it is after a resync, during which the resource may have been promotable all the time.
   */
  followState(): void {
    const { block, context, device } = this;
    const kernelDevice = block.device;
    if (this.gone || kernelDevice === undefined) return;
    const obstacle = context.facts.obstacle(device.minor);
    const changed = obstacle !== this.obstacle;
    this.obstacle = obstacle;
    if (changed) this.requests.forgetRefusals();
    const flagged = block.flag.set(kernelDevice, obstacle !== undefined && device.size > 0);
    if (flagged !== undefined) context.track(flagged.catch((error: unknown) => this.logError(error)));
    const resynced = context.facts.resyncedSectors(device.minor);
    const isStale =
      (changed && obstacle !== undefined) || (resynced !== this.resyncedSectors && !this.requests.isWritable);
    this.resyncedSectors = resynced;
    if (isStale && this.seemsUsed)
      void Promise.resolve(block.flag.settled())
        .then(() => context.services.flushPageCache(kernelDevice))
        .catch((error: unknown) => this.logError(error));
  }

  /** A node that somebody has removed is there again afterwards. */
  putBackNode(): void {
    const { block, node } = this;
    try {
      // A step may have removed it on purpose.
      if (block.device === undefined || this.steps > 0 || !node.putBack(block.device)) return;
      this.watchNode();
      this.say('warning', `${node.path} had been removed, and is there again`);
    } catch (error) {
      this.say('error', `${node.path} cannot be created again: ${errorMessage(error)}`);
    }
  }

  private watchNode(): void {
    this.stopWatching();
    if (this.gone) return;
    this.stopWatching = this.context.openEvents.watch(this.node.path, (event) => this.onNodeEvent(event));
  }
  private onNodeEvent({ pid, opened, closed }: OpenEvent): void {
    const { names, requests, context } = this;
    const kernelDevice = this.block.device;
    if (opened) this.opens++;
    // At once: a program whose write is refused is gone in a moment.
    const command = (opened ? commandOf(pid) : undefined) ?? names.get(pid) ?? 'a program';
    if (names.size >= MOST_NAMES) names.clear();
    if (closed === undefined) names.set(pid, command);
    else names.delete(pid);
    if (closed === 'writer' && this.obstacle !== undefined) this.logRefusal({ command, pid }, true);
    if (closed !== undefined && requests.isOpen) context.onNodeClosed();
    // It may have been `blockdev --setrw`.
    if (closed !== undefined && kernelDevice !== undefined)
      this.block.flag.check(kernelDevice)?.catch((error: unknown) => this.logError(error));
    // As with DRBD, the open promotes: what is written may stay in the page cache for long.
    if (!opened || kernelDevice === undefined || this.obstacle !== undefined) return;
    this.promoteIfWriter(pid, kernelDevice).catch((error: unknown) => this.logError(error));
  }
  /** The kernel reports an open before the process has its descriptor, and a device with requests under way takes no notice. */
  private async promoteIfWriter(pid: number, device: KernelDevice): Promise<void> {
    const { requests, context } = this;
    for (const delay of LOOKS_AFTER_OPEN) {
      if (this.gone || requests.isWritable || this.obstacle !== undefined) return;
      const writes = await context.services.hasOpenForWriting(pid, device);
      if (writes && !this.gone) context.queue.input(() => requests.noticeHolder(true));
      await pause(delay, undefined, { ref: false });
      if (!this.names.has(pid)) return;
    }
  }
  private logRefusal({ command, pid }: OpenerIdentity, write: boolean): void {
    const { resourceName, volume, minor } = this.device;
    const reason =
      this.context.facts.obstacle(minor) ?? (write ? 'the promotion failed' : 'the state is changing');
    const refusal = `${pid} ${write} ${reason}`;
    if (refusal === this.lastRefusal) return;
    this.lastRefusal = refusal;
    this.context.log.write(
      'warning',
      `drbd ${resourceName}/${volume} drbd${minor}: Refused to let ${command} (pid ${pid}) ${write ? 'write' : 'read'}: ${reason}`,
      { kind: 'open-refused', program: `${command} (pid ${pid})`, isWrite: write, reason },
    );
  }

  private onLost(cause: string): void {
    const { block, node } = this;
    if (this.gone) return;
    const effect = 'programs that have it open get I/O errors until they open it again';
    this.say('warning', `${cause}: creating the device again; ${effect}`);
    this.step(async () => {
      if (this.gone) return;
      await block.rebuild();
      this.watchNode();
      this.followState();
      // Whoever holds the old device does not use this one.
      this.holder = undefined;
      this.context.onUseChanged(this);
      this.say('notice', `${node.path} works again`);
    });
  }

  private step(action: () => Promise<void>): void {
    this.steps++;
    this.chain = this.chain
      .then(action)
      .catch((error: unknown) => this.fallBackToLoop(error))
      .catch((error: unknown) => this.logError(error))
      .finally(() => this.steps--);
    this.context.track(this.chain);
  }
  private logError(error: unknown): void {
    this.say('error', `block device of minor ${this.device.minor}: ${errorMessage(error)}`);
  }
  private say(level: 'notice' | 'warning' | 'error', text: string): void {
    this.context.log.write(level, `drbd ${this.device.resourceName}: ${text}`);
  }
}
