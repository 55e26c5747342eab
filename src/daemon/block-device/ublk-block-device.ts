/** One `/dev/drbdN` that is a ublk device. Without a server its requests wait in the kernel, until it is recovered or removed. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { errorMessage } from '../../program/system-error';
import { checked } from '../../system/libc';
import * as ublk from '../../system/ublk';
import { DaemonRing } from '../disk/daemon-ring';
import { type InputQueue } from '../network/input-queue';
import { dirtyPageLimit } from '../process/memory-protection';
import { type DeviceNode } from './device-node';
import {
  type FrontEnd,
  type FrontEndOwner,
  type KeptFrontEnd,
  keptName,
  type TransferServer,
} from './front-end';
import { type KernelDevice } from './kernel-device';
import { ReadOnlyFlag } from './read-only-flag';
import { isUblkOf, linkOf, markOf, UBLK_DEPTH, ublkName } from './ublk-device';
import { UblkQueue } from './ublk-queue';

const { recovery, reissue, userCopy, resize } = ublk.UblkFeature;
export const NEEDED_FEATURES = recovery | reissue | userCopy;
/** Milliseconds that the kernel has to see the last server go, and between two questions. */
const [RECOVERY_PATIENCE, ASK_AGAIN] = [60_000, 10];
const { EBUSY, EINVAL } = os.constants.errno;

/** Given up for a reload, by file. They end with execve(2); if it does not come to that, this process takes them back. */
const givenUp = new Map<string, UblkQueue>();

/** For a device that was given up and is to be removed: the kernel waits for the requests that its queue holds. */
export function failGivenUp(file: string): void {
  givenUp.get(file)?.hold(false);
  givenUp.delete(file);
}

export class UblkBlockDevice implements FrontEnd {
  readonly canResend = true;
  readonly flag: ReadOnlyFlag;
  /** Set while there is a disk. */
  private id: number | undefined;
  private queue: UblkQueue | undefined;
  private limits: ublk.UblkLimits = { size: 0, blockSize: 0, discardGranularity: 0 };
  /** Of `file`. The device needs none, but so the supervisor keeps and drops both front ends alike. */
  private fd: number | undefined;

  /** `file` is an empty file that names the device. */
  constructor(
    private readonly file: string,
    private readonly server: TransferServer,
    private readonly node: DeviceNode,
    private readonly owner: FrontEndOwner,
    private readonly inputs: InputQueue,
  ) {
    this.flag = new ReadOnlyFlag(owner);
  }

  get device(): KernelDevice | undefined {
    return this.id === undefined ? undefined : ublkName(this.id);
  }
  get blockSize(): number {
    return this.limits.blockSize;
  }
  get size(): number {
    return this.limits.size;
  }
  private get wantedLimits(): ublk.UblkLimits {
    const { server } = this;
    const discardGranularity = server.serves('discard') ? server.discardGranularity : 0;
    return { size: server.size, blockSize: server.blockSize, discardGranularity };
  }

  async start(): Promise<void> {
    const objection = this.node.objection();
    if (objection !== undefined) throw new Error(objection);
    fs.mkdirSync(path.dirname(this.file), { recursive: true, mode: 0o700 });
    this.keep(fs.openSync(this.file, 'a', 0o600));
    this.flag.reset();
    await this.create(false);
  }
  private keep(fd: number): void {
    this.fd = fd;
    this.owner.kept.keep(keptName(this.owner.minor), fd);
  }
  private async create(readOnly: boolean): Promise<void> {
    const { file, owner } = this;
    let id: number | undefined;
    try {
      const features = NEEDED_FEATURES | ((await ublk.ublkFeatures()) & resize);
      const largest = owner.largestTransfer();
      id = await ublk.addUblk({ depth: UBLK_DEPTH, largest, features, mark: markOf(file) });
      fs.rmSync(linkOf(file, id), { force: true });
      fs.symlinkSync(path.basename(file), linkOf(file, id));
      this.serve(new UblkQueue(id, DaemonRing.of(this.inputs)));
      this.limits = this.wantedLimits;
      await ublk.startUblk(id, this.limits, largest, owner.ioSizes());
      await owner.services.tuneUblk(id, dirtyPageLimit());
      if (readOnly) await owner.services.setReadOnly(ublkName(id), true);
      this.node.create(ublkName(id));
      this.id = id;
    } catch (error) {
      this.id = id;
      await this.stop().catch(() => undefined);
      throw error;
    }
  }
  private serve(queue: UblkQueue): void {
    this.queue = queue;
    queue.user = {
      server: this.server,
      onEnded: () => this.queue === queue && this.lose('another program has stopped the ublk device'),
    };
  }
  /** The device's number goes to the next disk of the machine, and our node would lead to that one's data. */
  private lose(cause: string): void {
    if (this.id === undefined) return;
    this.node.removeNode();
    this.owner.onLost(`${cause} of ${this.node.path}`);
  }
  private async remove(id = this.id): Promise<void> {
    const { queue } = this;
    this.id = this.queue = undefined;
    this.owner.onChanged();
    queue?.hold(false);
    await this.flag.changing;
    try {
      if (id !== undefined) await this.owner.services.removeUblk(this.file, id);
    } finally {
      queue?.close();
    }
  }
  async rebuild(): Promise<void> {
    await this.remove().catch((error: unknown) => this.owner.onError(error));
    this.flag.reset();
    await this.create(false);
  }
  async stop(): Promise<void> {
    const { fd } = this;
    if (fd === undefined) return;
    this.fd = undefined;
    this.node.remove();
    this.owner.kept.drop(keptName(this.owner.minor));
    fs.closeSync(fd);
    await this.remove();
    fs.rmSync(this.file, { force: true });
  }

  /** Only the size of a ublk device can change, and only from Linux 6.16 on. For all else it is made anew. */
  async adoptSize(isUsed: () => Promise<boolean>): Promise<void> {
    const { id, limits, wantedLimits: wanted } = this;
    if (id === undefined) return;
    const isAlike =
      limits.blockSize === wanted.blockSize && limits.discardGranularity === wanted.discardGranularity;
    if (isAlike && limits.size === wanted.size) return;
    const canResize = ((await ublk.ublkFeatures()) & resize) !== 0;
    // The I/O sizes are only hints: they come with the first size, and a device is not made anew when they change.
    const lacksIoSizes = limits.size === 0 && this.owner.ioSizes() !== undefined;
    const isResized = isAlike && canResize && !lacksIoSizes;
    if (!isResized && (await this.replace(id, limits.size === 0 ? undefined : isUsed))) return;
    if (!canResize) return;
    await ublk.resizeUblk(id, wanted.size);
    this.limits = { ...limits, size: wanted.size };
  }
  /** False if it is in use. Nobody uses what has no size. */
  private async replace(id: number, isUsed?: () => Promise<boolean>): Promise<boolean> {
    if ((await isUsed?.()) === true) return false;
    // Whoever is not found after that cannot have opened the node.
    this.node.removeNode();
    const isFree = (await isUsed?.()) !== true;
    if (isFree) {
      // From here on nobody changes the flag.
      this.id = undefined;
      await this.flag.changing;
      const readOnly = await this.owner.services.isReadOnly(ublkName(id)).catch(() => true);
      await this.remove(id);
      await this.create(readOnly);
    } else this.node.create(ublkName(id));
    this.owner.onNewNode();
    return isFree;
  }

  describe(): KeptFrontEnd | undefined {
    const { file, id, limits, flag } = this;
    return id === undefined ? undefined : { file, ublk: id, ...limits, readOnlyBy: flag.by };
  }
  hold(held: boolean): void {
    this.queue?.hold(held);
  }
  giveUp(): number | undefined {
    const { queue, fd } = this;
    this.id = this.queue = this.fd = undefined;
    if (queue === undefined) return fd;
    queue.user = undefined;
    givenUp.set(this.file, queue);
    return fd;
  }
  async adopt(kept: KeptFrontEnd, fd: number): Promise<void> {
    if (kept.ublk === undefined) throw new Error('a loop device is no ublk device');
    const { ublk: id, size, blockSize, discardGranularity, readOnlyBy } = kept;
    this.id = id;
    this.limits = { size, blockSize, discardGranularity };
    this.flag.by = readOnlyBy;
    this.keep(fd);
    const own = givenUp.get(this.file);
    givenUp.delete(this.file);
    if (own === undefined)
      return this.recover(id).catch((error: unknown) =>
        this.lose(`the kernel does not give back (${errorMessage(error)}) the ublk device`),
      );
    this.serve(own);
    // After the engine has counted the opener.
    await Promise.resolve();
    own.hold(false);
  }
  private async recover(id: number): Promise<void> {
    if (!(await isUblkOf(this.file, id))) throw new Error('it is gone');
    const deadline = performance.now() + RECOVERY_PATIENCE;
    let result = await ublk.beginUblkRecovery(id);
    for (; result === -EBUSY && performance.now() < deadline; result = await ublk.beginUblkRecovery(id))
      await pause(ASK_AGAIN);
    // EINVAL: a worker has died after it had come this far.
    if (result !== -EINVAL) checked(result, 'ublk START_USER_RECOVERY');
    this.serve(new UblkQueue(id, DaemonRing.of(this.inputs)));
    await ublk.endUblkRecovery(id);
  }
}
