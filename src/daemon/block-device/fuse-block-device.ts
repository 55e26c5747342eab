/** One `/dev/drbdN` made of a FUSE file, a loop device with direct I/O over it, and a node with the loop's number. */
import { type BlockDevice } from './block-device';
import { type DeviceNode } from './device-node';
import { FuseSession, type FileServer } from './fuse-session';
import { adoptFileSize, attachLoop, detachLoop, loopFile, setLoopBlockSize } from './loop-device';

export class FuseBlockDevice implements BlockDevice {
  private session: FuseSession | undefined;
  private attached: number | undefined;
  /** Bytes; of the loop device. */
  private blockSize = 0;
  private isEmpty = true;
  private hasNode = false;

  /** `file`: where the FUSE file is to be. `onLost`: the kernel has ended its connection; `rebuild` helps. */
  constructor(
    private readonly file: string,
    private readonly server: FileServer,
    private readonly node: DeviceNode,
    private readonly onLost: () => void,
  ) {}

  get loop(): number | undefined {
    return this.attached;
  }
  async start(): Promise<void> {
    const objection = this.node.objection();
    if (objection !== undefined) throw new Error(objection);
    try {
      this.session = await FuseSession.mount(this.file, this.server, () => {
        // What has never worked is not tried again and again.
        if (this.hasNode) this.onLost();
      });
      this.blockSize = this.server.blockSize;
      this.isEmpty = this.server.size === 0;
      this.attached = await this.session.probed(() => attachLoop(this.file, this.blockSize));
      this.hasNode = true;
      this.node.create(this.attached);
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
    session?.close();
    this.session = undefined;
    this.attached = undefined;
    try {
      await this.start();
    } finally {
      // Not before: as long as the node shows the old loop device, its number must not become another's.
      if (isOurs && attached !== this.attached) await detachLoop(attached).catch(() => undefined);
    }
  }
  async adoptSize(isUsed: () => boolean): Promise<void> {
    const { session, attached } = this;
    if (session === undefined || attached === undefined) return;
    const { blockSize } = this.server;
    // Sectors do not change under a program or a file system; nobody uses what has no size.
    if (blockSize !== this.blockSize && (this.isEmpty || !isUsed())) {
      await session.probed(() => setLoopBlockSize(attached, blockSize));
      this.blockSize = blockSize;
    }
    this.isEmpty = this.server.size === 0;
    await session.announceSize();
    await adoptFileSize(attached);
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
    // Somebody may have detached it; the number is the next one's then.
    if (attached !== undefined && loopFile(attached) === this.file) await attempt(detachLoop(attached));
    if (session !== undefined) {
      await attempt(session.unmount());
      // Whoever still holds on to the loop device gets errors, as the device is gone for him anyway.
      session.close();
    }
    if (problems.length > 0) throw problems[0];
  }
}
