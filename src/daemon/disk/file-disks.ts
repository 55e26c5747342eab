/** Opening and claiming backing disks, and choosing how each is reached. Nothing here waits on the event loop. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type FileSpace } from '../../diagnosis/disk-space';
import { errorCode, errorText } from '../../program/system-error';
import {
  type Disk,
  type DiskOpenFailure,
  type DiskOpenWaiter,
  type Disks,
  Errno,
  type Log,
} from '../../engine/ports';
import { dropCleanPages, setOpenFlag } from '../../system/file-calls';
import { type InputQueue } from '../network/input-queue';
import { type DaemonRing } from './daemon-ring';
import { RingCalls, ringForDisks, ThreadCalls } from './disk-calls';
import { claimFile } from './disk-claim';
import { DiskErrorLog } from './disk-error-log';
import { type Geometry, geometryOf } from './disk-geometry';
import { type DiskIo } from './disk-settings';
import { FileDisk } from './file-disk';
import { MemoryDisk } from './memory-disk';
import { type OpenedDisk, type OpenedFile } from './opened-disk';
import { errnoOf } from '../os-error';
import { ThreadShare } from './thread-share';

const [open, close, fstat] = [promisify(fs.open), promisify(fs.close), promisify(fs.fstat)];
const fchmod = promisify(fs.fchmod);
const { O_RDWR, O_EXCL, O_DIRECT, O_NOATIME } = fs.constants;
const CLAIMED: DiskOpenFailure = { kind: 'claimed' };

/** A descriptor that keeps other daemons away. The lock lasts as long as any operation on it, also after a kill. */
interface Claimed {
  readonly fd: number;
  readonly stat: fs.Stats;
  close(): Promise<void>;
}
interface Held {
  readonly claim: string;
  readonly opening: Promise<Claimed | DiskOpenFailure>;
  readonly threads: ThreadShare;
  users: number;
  /** Users that were abandoned while they hung. */
  hanging: number;
}

/** A disk that the worker before this one had open. */
export interface FormerDisk {
  /** A name that leads to the very file. */
  readonly file: string;
  /** Bytes that were in use: the meta-data are at their end until the next resize. */
  readonly size: number;
  /** Of performance.now(). Until then a claim is waited for: it lasts until the last request of a dead worker has ended. */
  readonly deadline: number;
}
export interface DiskKeeping {
  formerDisk(path: string): FormerDisk | undefined;
  /** Resolves with what is to be called when the disk is closed. */
  keep(path: string, fd: number): Promise<() => void>;
}
/** Milliseconds between two tries to claim a former disk. */
const CLAIM_AGAIN = 20;

const identityOf = (stat: fs.Stats): string =>
  stat.isBlockDevice() ? `block ${stat.rdev}` : `file ${stat.dev}:${stat.ino}`;

function failureOf(error: unknown): DiskOpenFailure {
  if (errorCode(error) === '') throw error;
  const errno = errnoOf(error);
  return errno === Errno.EBUSY ? CLAIMED : { kind: 'cannot-open', errno };
}

/** O_EXCL claims a block device against mounts and other daemons; a file is locked. */
async function openClaimed(path: string, found: fs.Stats): Promise<Claimed | DiskOpenFailure> {
  const fd = await open(path, found.isBlockDevice() ? O_RDWR | O_EXCL : O_RDWR);
  // Errors of close repeat those of earlier writes, which the disk has reported.
  const closeFile = (): Promise<void> => close(fd).catch(() => undefined);
  try {
    const stat = await fstat(fd);
    const lock = stat.isFile() ? await claimFile(fd, stat) : { release: () => undefined };
    if (lock !== undefined) return { fd, stat, close: () => closeFile().then(lock.release) };
    await closeFile();
    return CLAIMED;
  } catch (error) {
    await closeFile();
    throw error;
  }
}

async function openWhenFree(file: string, found: fs.Stats, deadline = 0): Promise<Claimed | DiskOpenFailure> {
  for (; ; await pause(CLAIM_AGAIN)) {
    const result = await openClaimed(file, found).catch(failureOf);
    if (result !== CLAIMED || performance.now() > deadline) return result;
  }
}

export class FileDisks implements Disks {
  private readonly held = new Map<string, Held>();
  private readonly closing = new Map<string, Promise<void>>();
  private readonly opened = new Map<OpenedFile, OpenedDisk>();
  private readonly errors: DiskErrorLog | undefined;
  /** Opened for the first disk that needs it. */
  /** As in `OpenedFile`. */
  bytesInUse: (path: string) => number | undefined = () => undefined;
  private ring: { readonly opened: DaemonRing | undefined } | undefined;

  constructor(
    private readonly queue: InputQueue,
    private readonly log?: Log,
    private readonly diskIo: DiskIo = 'auto',
    private readonly keeping?: DiskKeeping,
  ) {
    this.errors = log && new DiskErrorLog(log);
  }

  open(path: string, claim: string, waiter: DiskOpenWaiter): void {
    void this.openDisk(path, claim)
      .catch(failureOf)
      .then((result) =>
        this.queue.later(() =>
          'kind' in result ? waiter.onDiskOpenFailed(result) : waiter.onDiskOpened(result),
        ),
      );
  }

  /** Of the open disks that are files, one after the other. */
  async space(): Promise<readonly FileSpace[]> {
    const found: FileSpace[] = [];
    for (const disk of this.opened.values()) found.push(...(await disk.space()));
    return found;
  }

  /** By path: the reason of each open file that is lost. */
  async lostFiles(): Promise<ReadonlyMap<string, string>> {
    const lost = new Map<string, string>();
    for (const disk of this.opened.values()) {
      const reason = await disk.whyLost();
      if (reason !== undefined) lost.set(disk.path, reason);
    }
    return lost;
  }

  private async openDisk(path: string, claim: string): Promise<Disk | DiskOpenFailure> {
    const former = this.keeping?.formerDisk(path);
    const file = former?.file ?? path;
    const stat = await fs.promises.stat(file);
    if (!stat.isFile() && !stat.isBlockDevice()) return { kind: 'not-a-disk' };
    const identity = identityOf(stat);
    const held = this.held.get(identity) ?? {
      claim,
      opening: Promise.resolve(this.closing.get(identity)).then(() =>
        openWhenFree(file, stat, former?.deadline),
      ),
      threads: new ThreadShare(),
      users: 0,
      hanging: 0,
    };
    if (held.hanging > 0)
      this.log?.write(
        'error',
        `disk ${path}: requests from before the detach still hang; attach it when they have ended`,
      );
    if (held.claim !== claim || held.hanging > 0) return CLAIMED;
    this.held.set(identity, held);
    held.users++;
    const claimed = await held.opening;
    if (!('kind' in claimed)) await this.keepOthersOut(path, claimed);
    const forget = 'kind' in claimed ? undefined : await this.keeping?.keep(path, claimed.fd);
    const release = async (): Promise<void> => {
      forget?.();
      if (--held.users > 0) return;
      this.held.delete(identity);
      if ('kind' in claimed) return;
      const closed = claimed.close();
      this.closing.set(identity, closed);
      await closed;
      this.closing.delete(identity);
    };
    const result =
      'kind' in claimed ? claimed : await this.use(path, held, claimed, release).catch(failureOf);
    if ('kind' in result) await release();
    return result;
  }

  /** `truncate` and `fallocate` make files that every user can read, past all permissions of the file system on the volume. */
  private async keepOthersOut(path: string, { fd, stat }: Claimed): Promise<void> {
    if (!stat.isFile() || (stat.mode & 0o006) === 0) return;
    await fchmod(fd, stat.mode & 0o770).then(
      () => this.log?.write('notice', `disk ${path}: every user had access to it; that is taken away`),
      (error: unknown) =>
        this.log?.write(
          'warning',
          `disk ${path}: every user has access to it: run chmod o= on it (${errorText(error)})`,
        ),
    );
  }

  private async use(
    path: string,
    held: Held,
    { fd, stat }: Claimed,
    release: () => Promise<void>,
  ): Promise<Disk> {
    let hangs = 0;
    const geometry = await geometryOf(fd, stat);
    const size = Math.min(geometry.size, this.keeping?.formerDisk(path)?.size ?? Infinity);
    const file: OpenedFile = {
      path,
      fd,
      geometry: { ...geometry, size },
      threads: new ThreadCalls(fd, held.threads, this.queue),
      queue: this.queue,
      errors: this.errors,
      bytesInUse: () => this.bytesInUse(path),
      keepFromOthers: () => void (held.hanging += hangs = 1),
      release: () => {
        held.hanging -= hangs;
        this.opened.delete(file);
        return release();
      },
    };
    if (file.geometry.kind === 'memory') return this.remember(new MemoryDisk(file));
    await dropCleanPages(fd);
    // Only the file's owner may ask for it; for others a read now and then writes the inode.
    setOpenFlag(fd, O_NOATIME, true);
    const isDirect = this.turnOnDirectIo(path, fd, file.geometry);
    // Through the page cache the kernel's workers would make files wait for each other.
    const ring = isDirect && this.diskIo === 'auto' ? this.openRing() : undefined;
    const calls = ring === undefined ? file.threads : new RingCalls(fd, ring, file.geometry.kind === 'file');
    return this.remember(new FileDisk(file, calls, isDirect));
  }
  private remember(disk: OpenedDisk): Disk {
    this.opened.set(disk.file, disk);
    return disk;
  }
  private turnOnDirectIo(path: string, fd: number, { alignment, size }: Geometry): boolean {
    if (this.diskIo === 'cached') return false;
    const endsInBlock = alignment > 0 && size % alignment !== 0;
    if (alignment > 0 && !endsInBlock && setOpenFlag(fd, O_DIRECT, true) === 0) return true;
    const reason = endsInBlock
      ? `its size is not a multiple of ${alignment} bytes`
      : 'its file system has no direct I/O';
    this.log?.write('info', `disk ${path}: using the page cache, because ${reason}`);
    return false;
  }
  private openRing(): DaemonRing | undefined {
    this.ring ??= { opened: ringForDisks(this.queue, this.log) };
    return this.ring.opened;
  }
}
