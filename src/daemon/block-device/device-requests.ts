/**
 * The requests of one block device on their way to the engine. Neither front end tells about open and close
 * (openers.ts), so the first request opens the device, for writing if somebody has it open for writing; a write
 * through a reader makes a writer of it (auto-promote). Requests wait meanwhile.
 */
import {
  type ExportedDevice,
  type IoWaiter,
  isUdev,
  type Opener,
  type OpenerIdentity,
} from '../../engine/application-io';
import { Errno, type ErrnoCode } from '../../engine/ports';
import { type InputQueue } from '../network/input-queue';
import { type Transfer, type TransferServer } from './front-end';
import { type Holder } from './holders';

/** Milliseconds after a refusal in which the same program does not wait for auto-promote-timeout again. */
const REFUSAL_LASTS = 10_000;

const changesData = ({ kind }: Transfer): boolean => kind !== 'read' && kind !== 'flush';

export interface RequestsOwner {
  /** Who has the block device open now; if nobody, the mount(8) that may be reading it. `done` is an input. */
  findHolders(done: (holders: readonly Holder[], mounter?: OpenerIdentity) => void): void;
  /** Whether the disk below discards. Else only zeroes by name are served, and mkfs does not zero whole disks. */
  canDiscard(kind: 'discard' | 'punch'): boolean;
  /** Why the resource cannot be promoted; undefined if it can, or is Primary. */
  obstacle(): string | undefined;
  /** The device is read-only, or its page cache may still hold writes from that time. */
  refusesWrites(): boolean;
  /** Undefined unless the device's read-only flag is just being changed. */
  flagSettled(): Promise<void> | undefined;
  /** It was opened, closed, or has got a writer. */
  onUseChanged(): void;
  onRefused(identity: OpenerIdentity, write: boolean): void;
}

/** The one opener that stands for all who hold a block device. */
export interface Use {
  readonly identity: OpenerIdentity;
  readonly write: boolean;
}

export class DeviceRequests implements TransferServer {
  private opener: Opener | undefined;
  /** The engine keeps this object, and so names whom it names now. */
  private readonly identity = { command: 'kernel', pid: 0 };
  private refusal: { readonly pid: number; readonly at: number; readonly error: ErrnoCode } | undefined;
  private inheritedUse: Use | undefined;
  private opening = false;
  private promoting = false;
  private readonly waiting: Transfer[] = [];
  private inFlight = 0;
  private gone = false;
  /** Requests so far: tells whether there were any between two looks. */
  taken = 0;
  /** Those of them that change data. */
  changes = 0;

  constructor(
    private readonly device: ExportedDevice,
    private readonly queue: InputQueue,
    private readonly owner: RequestsOwner,
  ) {}

  get size(): number {
    return this.device.size;
  }
  get blockSize(): number {
    return this.device.blockSize;
  }
  get discardGranularity(): number {
    const { discardGranularity = 4096, blockSize } = this.device;
    return Math.ceil(discardGranularity / blockSize) * blockSize;
  }
  get isOpen(): boolean {
    return this.opener !== undefined;
  }
  get isWritable(): boolean {
    return this.opener?.writable === true;
  }
  get isOpening(): boolean {
    return this.opening || this.promoting;
  }
  get isQuiet(): boolean {
    return this.inFlight === 0 && this.waiting.length === 0 && !this.isOpening;
  }
  get use(): Use | undefined {
    if (this.opener === undefined) return this.opening ? this.inheritedUse : undefined;
    return { identity: this.identity, write: this.isWritable };
  }

  serves(kind: 'discard' | 'punch'): boolean {
    return this.discardGranularity > 0 && this.owner.canDiscard(kind);
  }
  transferNow(request: Transfer): void {
    this.taken++;
    if (request.kind !== 'read') this.changes++;
    this.take(request);
  }
  together(action: () => void): void {
    this.queue.data({ run: action });
  }
  private take(request: Transfer): void {
    const error = this.objection(request);
    if (error !== 0) {
      request.answer(error);
      return;
    }
    if (changesData(request) && this.refusesWrites()) {
      // Left in the page cache from before: it must not wait for a promotion, and then overwrite what a peer has written.
      request.answer(Errno.EROFS);
      return;
    }
    if (this.opener === undefined || this.promoting) {
      this.waiting.push(request);
      if (this.opener === undefined) this.open(changesData(request));
    } else if (changesData(request) && !this.opener.writable) {
      this.waiting.push(request);
      this.promote(this.opener);
    } else this.start(this.opener, request);
  }
  private refusesWrites(): boolean {
    return this.owner.refusesWrites() || (!this.isWritable && this.owner.obstacle() !== undefined);
  }
  private objection({ kind, offset, length }: Transfer): ErrnoCode {
    if (this.gone) return Errno.EIO;
    if (kind === 'flush') return 0;
    if ((kind === 'punch' || kind === 'discard') && !this.serves(kind)) return Errno.EOPNOTSUPP;
    if (offset + length > this.device.size) return Errno.EIO;
    return offset % 512 === 0 && length % 512 === 0 ? 0 : Errno.EINVAL;
  }
  private start(opener: Opener, request: Transfer): void {
    const { kind, offset, length, data, fua = false } = request;
    this.inFlight++;
    const waiter: IoWaiter = {
      onIoDone: (error) => {
        this.inFlight--;
        request.answer(error);
      },
    };
    if (kind === 'read' && data !== undefined) opener.read(offset, data, waiter);
    else if (kind === 'write' && data !== undefined) opener.write(offset, data, fua, waiter);
    else if (kind === 'flush') opener.flush(waiter);
    else if (kind === 'discard') opener.discard(offset, length, waiter);
    // The loop driver asks for both discards and zeroes by punching holes: only zeroes serve both.
    else opener.zeroOut(offset, length, kind !== 'zero', waiter);
  }

  /** Opens the device for a request, or for a holder that was found without one. */
  private open(changes: boolean): void {
    if (this.opening) return;
    this.opening = true;
    this.owner.findHolders((holders, mounter) => {
      this.opening = false;
      if (!this.gone) this.openFor(changes, holders, mounter);
    });
  }
  private openFor(changes: boolean, holders: readonly Holder[], mounter: OpenerIdentity | undefined): void {
    // The engine refuses udev, but not those who come at the same time.
    const holder =
      holders.find((one) => one.write) ?? holders.find(({ command }) => !isUdev(command)) ?? holders[0];
    this.nameOpener(holder ?? mounter ?? { command: 'kernel', pid: 0 });
    const write = changes || (holder?.write === true && !holder.isByLoopName);
    const isBlocked = this.owner.obstacle() !== undefined;
    const again = this.recentRefusal();
    if (again !== undefined && write && isBlocked) return this.refuseWaiting(again);
    // mount(8) waits while it probes, so that it finds the device writable. Past that it has settled for read-only.
    const doesNotWait = holder === undefined ? isBlocked : holder.nonBlocking && holder.command !== 'mount';
    this.openAs(write, again !== undefined || (doesNotWait && !write));
  }
  private openAs(write: boolean, atOnce: boolean): void {
    this.opening = true;
    this.device.open(this.identity, write, atOnce, {
      onOpened: (opener) => {
        const flagged = this.owner.flagSettled();
        if (flagged === undefined) this.opened(opener);
        else void flagged.then(() => this.queue.input(() => this.opened(opener)));
      },
      onOpenFailed: (error) => {
        this.opening = false;
        this.refused(error, write);
        this.refuseWaiting(error);
      },
    });
  }
  private opened(opener: Opener): void {
    this.opening = false;
    if (this.gone) return;
    this.opener = opener;
    this.inheritedUse = undefined;
    if (opener.writable) this.refusal = undefined;
    this.owner.onUseChanged();
    this.goOn();
  }
  private promote(opener: Opener): void {
    const again = this.recentRefusal();
    if (again !== undefined) return this.refuseChanges(again);
    this.promoting = true;
    opener.becomeWriter({
      onIoDone: (error) => {
        this.promoting = false;
        if (error !== 0) {
          this.refused(error, true);
          this.refuseChanges(error);
          return;
        }
        this.owner.onUseChanged();
        this.goOn();
      },
    });
  }
  private refuseChanges(error: ErrnoCode): void {
    for (const request of this.waiting.splice(0)) {
      if (changesData(request)) request.answer(error);
      else this.take(request);
    }
  }
  private refused(error: ErrnoCode, write: boolean): void {
    const { identity } = this;
    if (isUdev(identity.command)) return;
    if (this.recentRefusal() === undefined) this.refusal = { pid: identity.pid, at: this.queue.now(), error };
    // The loop driver itself flushes the file when it is attached.
    if (write || identity.command !== 'kernel') this.owner.onRefused(identity, write);
  }
  private recentRefusal(): ErrnoCode | undefined {
    const { refusal } = this;
    const isRecent = refusal?.pid === this.identity.pid && this.queue.now() - refusal.at < REFUSAL_LASTS;
    return isRecent ? refusal.error : undefined;
  }
  private goOn(): void {
    for (const request of this.waiting.splice(0)) this.take(request);
  }
  private refuseWaiting(error: ErrnoCode): void {
    for (const request of this.waiting.splice(0)) request.answer(error);
  }

  forgetRefusals(): void {
    this.refusal = undefined;
  }
  /** Whom "held open by" names from now on. The pid of a mount is only that of some process that sees it. */
  nameOpener({ command, pid, mountPoint }: OpenerIdentity & Pick<Holder, 'mountPoint'>): void {
    const mount = mountPoint && { command: `mount on ${mountPoint.replace(/\p{Cc}/gu, '?')}`, pid: 0 };
    Object.assign(this.identity, mount || { command, pid });
  }
  /** For whom an earlier daemon had it open. */
  reopen(use: Use): void {
    this.inheritedUse = use;
    this.nameOpener(use.identity);
    this.openAs(use.write, false);
  }
  /** Somebody has the device open, perhaps without having read or written: counts as an opener from now on. */
  noticeHolder(write: boolean): void {
    if (this.gone || this.device.size === 0 || !this.isQuiet) return;
    if (this.opener === undefined) this.open(write);
    else if (write && !this.opener.writable) this.promote(this.opener);
  }
  /** Nobody has the device open any more. */
  close(): void {
    const { opener } = this;
    this.opener = undefined;
    this.refusal = undefined;
    opener?.close();
    this.owner.onUseChanged();
  }
  /** The engine has forgotten the device. */
  end(): void {
    this.gone = true;
    this.opener = undefined;
    this.refuseWaiting(Errno.EIO);
  }
}
