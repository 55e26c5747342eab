/** One `/dev/drbdN` made of a FUSE file, a loop device with direct I/O over it, and a node with the loop's number. */
import { dirtyPageLimit } from '../process/memory-protection';
import { type DeviceNode } from './device-node';
import {
  type FrontEnd,
  type FrontEndOwner,
  type KeptFrontEnd,
  keptName,
  type TransferServer,
} from './front-end';
import { FuseSession, type SessionEvents } from './fuse-session';
import { loopFile } from './loop-device';
import { ReadOnlyFlag } from './read-only-flag';

export class FuseBlockDevice implements FrontEnd {
  private session: FuseSession | undefined;
  private attached: number | undefined;
  blockSize = 0;
  readonly flag: ReadOnlyFlag;
  private isEmpty = true;
  private hasNode = false;
  /** The name under which the kernel showed our file behind the loop device. */
  private shownAs: string | undefined;
  private readonly events: SessionEvents = {
    // What has never worked is not tried again and again.
    onEnded: () => {
      this.dropDescriptor();
      const cause = `the kernel has ended the FUSE connection of ${this.node.path} (aborted, or a request took too long)`;
      if (this.hasNode) this.owner.onLost(cause);
    },
    onClosed: () => this.lookAtLoop(),
  };

  /** `file`: where the FUSE file is to be. */
  constructor(
    private readonly file: string,
    private readonly server: TransferServer,
    private readonly node: DeviceNode,
    private readonly owner: FrontEndOwner,
  ) {
    this.flag = new ReadOnlyFlag(owner);
  }

  get device(): number | undefined {
    return this.attached;
  }
  get size(): number {
    return this.server.size;
  }
  get canResend(): boolean {
    return this.session?.canResend === true;
  }
  /** Without `canResend`, such requests would wait for ever. */
  private keepDescriptor(): void {
    if (this.session?.canResend === true) this.owner.kept.keep(keptName(this.owner.minor), this.session.fd);
  }
  private dropDescriptor(): void {
    this.owner.kept.drop(keptName(this.owner.minor));
  }
  describe(): KeptFrontEnd | undefined {
    const { file, attached, blockSize, flag } = this;
    return attached === undefined ? undefined : { file, loop: attached, blockSize, readOnlyBy: flag.by };
  }
  async adopt(kept: KeptFrontEnd, fd: number): Promise<void> {
    if (kept.ublk !== undefined) throw new Error('a ublk device is no loop device');
    const { loop, blockSize, readOnlyBy } = kept;
    this.flag.by = readOnlyBy;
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
    this.owner.onLost(`another program has detached the loop device of ${this.node.path}`);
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

  async start(): Promise<void> {
    const objection = this.node.objection();
    if (objection !== undefined) throw new Error(objection);
    try {
      this.session = await FuseSession.mount(
        this.file,
        this.server,
        this.events,
        this.owner.largestTransfer(),
      );
      this.blockSize = this.server.blockSize;
      this.isEmpty = this.server.size === 0;
      this.attached = await this.session.probed(() =>
        this.owner.services.attachLoop(this.file, this.blockSize, dirtyPageLimit()),
      );
      this.shownAs = loopFile(this.attached);
      this.flag.reset();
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
    await this.flag.changing;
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
    await this.flag.changing;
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
