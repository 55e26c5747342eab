/** One backup of a resource, from its moment to its verdict. Whatever goes wrong ends the backup, and only that. */
import {
  type BackupAnswer,
  type BackupRequest,
  dirtyBitmap,
  type ImageFacts,
  imageSocketPath,
  READ_BITMAP,
} from '../../channel/backup-line';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { errorMessage } from '../../program/system-error';
import { type TimerHandle } from '../../engine/ports';
import { logicalBlockSize } from '../../engine/facts/device-limits';
import { setOption } from '../../system/sockets';
import { type DeviceDirectory, READ_ONLY_NAME, SingleDevice } from '../nbd/device-directory';
import { NbdServer } from '../nbd/nbd-server';
import { type JobContext } from '../jobs/job-server';
import { BackupDisk } from './backup-disk';
import { BlockSet } from './block-set';
import { CopyBeforeWrite } from './copy-before-write';
import { Image } from './image';
import { holdLimit, obstacleTo, obstacleToCut, sizeOf } from './obstacles';
import { type Scratch } from './scratch';
import { type Tracking } from './tracking/change-tracker';

export interface BackupOrder extends Omit<Extract<BackupRequest, { type: 'backup' }>, 'scratch'> {
  /** By volume. */
  readonly scratch: ReadonlyMap<number, Scratch>;
}

interface Volume {
  readonly volume: number;
  readonly minor: number;
  readonly copier: CopyBeforeWrite;
  readonly sectorSize: number;
  readonly lost: ImageFacts['lost'];
  tracking?: Tracking | 'asked';
}

/** Milliseconds: between two looks at the beginning, and later at most; and that the beginning may take. */
const [QUICK_LOOK, LOOK, BEGIN_PATIENCE] = [2, 250, 30_000];

/** An answer that does not fit into the socket is copied once more, and wakes both sides several times. */
function enlargeSendBuffer(fd: number): void {
  const bytes = 4 << 20;
  if (!setOption(fd, 'SO_SNDBUFFORCE', bytes)) setOption(fd, 'SO_SNDBUF', bytes);
}

/** Under each name that the device has, and never written to. */
function directoryOf(image: Image): DeviceDirectory {
  const single = new SingleDevice(image);
  return {
    names: () => [READ_ONLY_NAME],
    choose: (name) => single.choose(name) && single.choose(READ_ONLY_NAME),
    find: (name) => {
      const facts = single.choose(name) && single.find(READ_ONLY_NAME);
      return facts && { ...facts, bitmaps: [...image.bitmaps.keys()] };
    },
  };
}

/** Returns what the command is told of them. */
function offerChanges(image: Image, { changes, untracked }: Tracking): Partial<ImageFacts> {
  if ('unknown' in changes) return { changesUnknown: changes.unknown, untracked };
  image.bitmaps.set(dirtyBitmap(changes.since), changes.blocks);
  return { since: changes.since, untracked };
}

/** Its methods are called within inputs. */
export class Backup {
  private phase: 'watching' | 'cut' | 'served' | 'confirming' | 'over' = 'watching';
  private readonly volumes: Volume[] = [];
  private readonly servers: NbdServer[] = [];
  private began = 0;
  /** The state at the cut. */
  private atCut: ResourceSnapshot | undefined;
  private onSettled: () => void = () => undefined;
  /** The writes from before the cut have completed, or the backup has failed. */
  private readonly settled = new Promise<void>((resolve) => (this.onSettled = resolve));
  private timer: TimerHandle | undefined;
  private unsubscribe: (() => void) | undefined;

  /** `tell` gets `whole` or `failed` last. */
  constructor(
    private readonly context: JobContext,
    private readonly order: BackupOrder,
    private readonly tell: (answer: BackupAnswer) => void,
  ) {}

  begin(): void {
    const { host, queue } = this.context;
    const [resource] = host.snapshots(this.order.resource);
    const obstacle = this.obstacle(resource);
    if (resource === undefined || obstacle !== undefined) return this.end(obstacle);
    this.began = queue.now();
    for (const device of resource.devices) {
      const { volume, minor } = device;
      const scratch = this.order.scratch.get(volume);
      const live = host.minors.get(minor);
      const disk = live?.backing?.dataDisk.port;
      if (scratch === undefined) continue;
      if (live === undefined || !(disk instanceof BackupDisk))
        return this.end(`volume ${volume} has no disk here`);
      if (disk.hasDetour) return this.end(`another backup of ${resource.name} is running on this node`);
      this.volumes.push({
        volume,
        minor,
        sectorSize: logicalBlockSize(live),
        lost: live.backing?.superblock.lostSectors ?? [],
        copier: new CopyBeforeWrite(disk, sizeOf(device), scratch, queue, this.fail),
      });
    }
    // A short resync may be over before the next look.
    this.unsubscribe = host.subscribe((event) => {
      if (event.resource === resource.name) queue.later(() => this.check());
    });
    this.timer = queue.after(QUICK_LOOK, this);
  }
  pass(volume: number, offset: number): void {
    this.volumes.find((each) => each.volume === volume)?.copier.old.pass(offset);
  }
  finish(): void {
    if (this.phase !== 'served') return this.end('it was finished before it had begun');
    if (this.check() === undefined) return;
    this.phase = 'confirming';
    this.stopCopying();
    void Promise.all(this.volumes.map(({ copier }) => copier.old.confirm())).then(() =>
      this.context.queue.input(() => this.end()),
    );
  }
  /** From anywhere: the backup ends in an input of its own. */
  readonly fail = (reason: string): void => this.context.queue.input(() => this.end(reason));

  private obstacle(resource: ResourceSnapshot | undefined): string | undefined {
    const { inconsistent, scratch } = this.order;
    if (resource === undefined) return `${this.order.resource} is not up on this node`;
    const sizeAtBeginning = (volume: number): number | undefined =>
      this.volumes.find((each) => each.volume === volume)?.copier.old.size;
    return [...scratch.keys()]
      .map((volume) => obstacleTo(resource, volume, inconsistent, sizeAtBeginning(volume)))
      .find((obstacle) => obstacle !== undefined);
  }
  /** The state of the resource, if the backup goes on. */
  private check(): ResourceSnapshot | undefined {
    if (this.phase === 'confirming' || this.phase === 'over') return undefined;
    const [resource] = this.context.host.snapshots(this.order.resource);
    const obstacle = this.obstacle(resource);
    if (obstacle === undefined) return resource;
    this.end(obstacle);
    return undefined;
  }

  onTimer(): void {
    const { queue } = this.context;
    const resource = this.check();
    if (resource === undefined) return;
    const limit = holdLimit(resource);
    const age = queue.now() - this.began;
    if (this.volumes.some(({ copier }) => copier.longestWait > limit))
      return this.end(
        `a write has waited ${limit / 1000} s for old blocks to be saved: the disk or the scratch file is too slow`,
      );
    if (this.phase !== 'served' && age > BEGIN_PATIENCE)
      return this.end(
        'the disk, or the file system with its record of changes, does not complete its requests',
      );
    if (this.phase === 'watching' && this.knowsAllRequests(age)) this.cut(resource);
    if (this.phase === 'cut' && this.volumes.every(({ copier }) => copier.isReady)) {
      this.onSettled();
      if (this.volumes.every(({ tracking }) => tracking !== 'asked')) this.serve();
    }
    const look = this.phase === 'served' ? Math.min(LOOK, limit / 2) : QUICK_LOOK;
    if (this.phase !== 'over') this.timer = queue.after(look, this);
  }
  /** Nobody counts writes while no backup runs. The engine knows the age of its oldest request, in whole milliseconds. */
  private knowsAllRequests(age: number): boolean {
    const devices = this.context.host.facts(this.order.resource).flatMap((facts) => facts.volumes);
    return devices.every(
      ({ volume, diskWait = Infinity }) => !this.order.scratch.has(volume) || diskWait + 1 < age,
    );
  }
  /** All volumes in one input, so no write comes between them. */
  private cut(resource: ResourceSnapshot): void {
    const obstacle = obstacleToCut(resource, this.context.host.facts(resource.name), this.order.scratch);
    if (obstacle !== undefined) return this.end(obstacle);
    for (const volume of this.volumes) {
      volume.copier.cut();
      this.askTracker(volume);
    }
    this.atCut = resource;
    this.phase = 'cut';
  }
  private askTracker(volume: Volume): void {
    const { since, checkpoint } = this.order;
    const { disk, old } = volume.copier;
    if (since === undefined || disk.tracker === undefined) return;
    volume.tracking = 'asked';
    if (checkpoint !== undefined) disk.onCheckpoint();
    void disk.tracker
      .cut({ size: old.size, since: since[volume.volume], checkpoint, settled: this.settled })
      .then((tracking) => (volume.tracking = tracking));
  }
  private serve(): void {
    const { directory, queue } = this.context;
    const { resource: resourceName } = this.order;
    for (const { volume, minor, copier, tracking, ...facts } of this.volumes) {
      const image = new Image({ volume, minor, resourceName }, copier, queue);
      const changes = typeof tracking === 'object' ? offerChanges(image, tracking) : {};
      if (this.order.watchesReads === true) image.bitmaps.set(READ_BITMAP, new BlockSet());
      const server = new NbdServer(queue, queue, directoryOf(image), this.fail);
      this.servers.push(server);
      try {
        server.listenUnix(imageSocketPath(directory, minor), enlargeSendBuffer);
      } catch (error) {
        return this.end(errorMessage(error));
      }
      const device = this.atCut?.devices.find((each) => each.volume === volume);
      if (this.atCut === undefined || device === undefined) return this.end(`volume ${volume} is gone`);
      const currentUuid = device.statistics?.currentUuid ?? '';
      const state = { role: this.atCut.info.role, disk: device.info.disk, currentUuid };
      this.tell({ type: 'image', volume, minor, size: image.size, ...state, ...facts, ...changes });
    }
    this.phase = 'served';
    this.context.log.write('info', `drbd ${resourceName}: backup begun`);
    this.tell({ type: 'begun' });
  }

  private stopCopying(): void {
    this.timer?.cancel();
    this.onSettled();
    this.unsubscribe?.();
    for (const { copier } of this.volumes) copier.end();
    for (const server of this.servers) server.close();
  }
  /** Without a reason it is whole. */
  end(reason?: string): void {
    if (this.phase === 'over') return;
    const hadBegun = this.volumes.length > 0;
    this.phase = 'over';
    // First, so that the command has the reason when its reads fail.
    this.tell(reason === undefined ? { type: 'whole' } : { type: 'failed', reason });
    this.stopCopying();
    const outcome = reason === undefined ? 'finished' : `failed: ${reason}`;
    if (hadBegun)
      this.context.log.write(
        reason === undefined ? 'info' : 'warning',
        `drbd ${this.order.resource}: backup ${outcome}`,
      );
  }
}
