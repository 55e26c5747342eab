/** One `/dev/drbdN` made of a FUSE file, a loop device with direct I/O over it, and a node with the loop's number. */
import { setTimeout as pause } from 'node:timers/promises';
import { type DeviceNode } from './device-node';
import { FuseSession, type FileServer, type SessionEvents } from './fuse-session';
import { dirtyPageLimit } from '../process/memory-protection';
import { loopFile } from './loop-device';
import { type KeptDescriptors } from '../restart/supervisor-link';
import { type Services } from '../supervisor/services';

/** Milliseconds that anybody waits for the read-only flag. */
const FLAG_PATIENCE = 1_000;

export interface LoopOverFile {
  readonly file: string;
  readonly loop: number;
  readonly blockSize: number;
  /** Missing in the records of a daemon without a supervisor. */
  readonly readOnlyBy?: ReadOnlyBy;
}
/** The loop device has one flag for `blockdev --setro` and for us. One that we find set is the user's, and stays. */
type ReadOnlyBy = 'nobody' | 'daemon' | 'user';

/** The name under which the supervisor keeps a minor's FUSE descriptor. */
export const fuseName = (minor: number): string => `fuse/${minor}`;

export interface BlockDeviceOwner {
  readonly minor: number;
  readonly services: Services;
  readonly kept: KeptDescriptors;
  /** Afterwards `rebuild` helps. */
  onLost(loss: Loss): void;
  /** What `describe` says has changed. */
  onChanged(): void;
  /** Of a step that the device can do without. */
  onError(error: unknown): void;
}

/** `aborted`: the kernel has ended the FUSE connection. `detached`: somebody has taken the file from the loop device. */
export type Loss = 'aborted' | 'detached';

/** `start`, `rebuild`, `adoptSize` and `stop` come one at a time. The first two leave nothing behind when they reject. */
export class FuseBlockDevice {
  private session: FuseSession | undefined;
  private attached: number | undefined;
  /** Bytes; of the loop device. */
  blockSize = 0;
  /** As last asked for; undefined if it is not known. */
  private readOnly: boolean | undefined;
  private readOnlyBy: ReadOnlyBy = 'nobody';
  private flagging: Promise<void> | undefined;
  private isEmpty = true;
  private hasNode = false;
  /** The name under which the kernel showed our file behind the loop device. */
  private shownAs: string | undefined;
  private readonly events: SessionEvents = {
    // What has never worked is not tried again and again.
    onEnded: () => {
      this.dropDescriptor();
      if (this.hasNode) this.owner.onLost('aborted');
    },
    onClosed: () => this.lookAtLoop(),
  };

  /** `file`: where the FUSE file is to be. */
  constructor(
    private readonly file: string,
    private readonly server: FileServer,
    private readonly node: DeviceNode,
    private readonly owner: BlockDeviceOwner,
  ) {}

  get loop(): number | undefined {
    return this.attached;
  }
  /** Whether the kernel can send requests again that a killed daemon had read. */
  get canResend(): boolean {
    return this.session?.canResend === true;
  }
  /** Without `canResend`, such requests would wait for ever. */
  private keepDescriptor(): void {
    if (this.session?.canResend === true) this.owner.kept.keep(fuseName(this.owner.minor), this.session.fd);
  }
  private dropDescriptor(): void {
    this.owner.kept.drop(fuseName(this.owner.minor));
  }
  describe(): LoopOverFile | undefined {
    const { file, attached, blockSize, readOnlyBy } = this;
    return attached === undefined ? undefined : { file, loop: attached, blockSize, readOnlyBy };
  }
  adopt({ loop, blockSize, readOnlyBy = 'daemon' }: LoopOverFile, fd: number): void {
    this.readOnlyBy = readOnlyBy;
    this.attached = loop;
    this.blockSize = blockSize;
    this.isEmpty = false;
    this.hasNode = true;
    this.shownAs = loopFile(loop);
    this.session = FuseSession.adopt(fd, this.file, this.server, this.events);
    this.keepDescriptor();
  }
  /** The number of a detached loop device goes to the next user, and our node would lead to that one's data. */
  private lookAtLoop(): void {
    if (this.attached === undefined || loopFile(this.attached) === this.shownAs) return;
    this.attached = undefined;
    this.node.removeNode();
    this.owner.onLost('detached');
  }
  hold(held: boolean): void {
    this.session?.hold(held);
  }
  giveUp(): number | undefined {
    const { session } = this;
    this.session = undefined;
    this.attached = undefined;
    return session?.giveUp();
  }

  /** Undefined if there is nothing to do. */
  setReadOnly(readOnly: boolean): Promise<void> | undefined {
    const { attached } = this;
    if (attached === undefined || readOnly === this.readOnly) return undefined;
    this.readOnly = readOnly;
    const set = (this.flagging ?? Promise.resolve()).then(() => this.changeFlag(attached, readOnly));
    const flagging = set
      .catch(() => undefined)
      .then(() => {
        if (this.flagging === flagging) this.flagging = undefined;
      });
    this.flagging = flagging;
    return set;
  }
  /** The next daemon must not take our flag for the user's, so it is recorded as ours for as long as it may be set. */
  private async changeFlag(loop: number, readOnly: boolean): Promise<void> {
    const { services } = this.owner;
    if (readOnly && this.readOnlyBy === 'nobody') {
      this.readOnlyBy = (await services.isReadOnly(loop)) ? 'user' : 'daemon';
      this.owner.onChanged();
    }
    if (readOnly || this.readOnlyBy === 'daemon') await services.setReadOnly(loop, readOnly);
    if (readOnly) return;
    this.readOnlyBy = 'nobody';
    this.owner.onChanged();
  }
  /** Undefined if the flag is as it was asked for. */
  flagSettled(): Promise<void> | undefined {
    return this.flagging && Promise.race([this.flagging, pause(FLAG_PATIENCE, undefined, { ref: false })]);
  }

  async start(): Promise<void> {
    const objection = this.node.objection();
    if (objection !== undefined) throw new Error(objection);
    try {
      this.session = await FuseSession.mount(this.file, this.server, this.events);
      this.blockSize = this.server.blockSize;
      this.isEmpty = this.server.size === 0;
      this.attached = await this.session.probed(() =>
        this.owner.services.attachLoop(this.file, this.blockSize, dirtyPageLimit()),
      );
      this.shownAs = loopFile(this.attached);
      this.readOnly = false;
      this.readOnlyBy = 'nobody';
      this.hasNode = true;
      this.node.create(this.attached);
      this.keepDescriptor();
    } catch (error) {
      await this.stop().catch(() => undefined);
      throw error;
    }
  }
  async rebuild(): Promise<void> {
    const { session, attached } = this;
    const isOurs = attached !== undefined && loopFile(attached) === this.file;
    try {
      await session?.unmount();
    } catch (error) {
      await this.stop().catch(() => undefined);
      throw error;
    }
    this.dropDescriptor();
    session?.close();
    this.session = undefined;
    this.attached = undefined;
    await this.flagging;
    try {
      await this.start();
    } finally {
      // Not before: as long as the node shows the old loop device, its number must not become another's.
      if (isOurs && attached !== this.attached)
        await this.owner.services.detachLoop(attached).catch((error: unknown) => this.owner.onError(error));
    }
  }
  async adoptSize(isUsed: () => Promise<boolean>): Promise<void> {
    const { session, attached } = this;
    if (session === undefined || attached === undefined) return;
    const { blockSize } = this.server;
    // Sectors do not change under a program or a file system; nobody uses what has no size.
    if (blockSize !== this.blockSize && (this.isEmpty || !(await isUsed()))) {
      await session.probed(() => this.owner.services.setLoopBlockSize(attached, blockSize));
      this.blockSize = blockSize;
    }
    this.isEmpty = this.server.size === 0;
    session.announceSize();
    await this.owner.services.lookAtFile(this.file);
    await this.owner.services.adoptFileSize(attached);
  }
  async stop(): Promise<void> {
    const { session, attached } = this;
    this.session = undefined;
    this.attached = undefined;
    const problems: unknown[] = [];
    const attempt = (step: Promise<unknown>): Promise<void> =>
      step.then(
        () => undefined,
        (error: unknown) => void problems.push(error),
      );
    if (this.hasNode) this.node.remove();
    this.hasNode = false;
    await this.flagging;
    // Somebody may have detached it; the number is the next one's then.
    if (attached !== undefined && loopFile(attached) === this.file)
      await attempt(this.owner.services.detachLoop(attached));
    if (session !== undefined) {
      this.dropDescriptor();
      await attempt(session.unmount());
      // Whoever still holds on to the loop device gets errors, as the device is gone for him anyway.
      session.close();
    }
    if (problems.length > 0) throw problems[0];
  }
}
