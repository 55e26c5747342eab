/**
 * The requests of one ublk device. Each tag has a command in the daemon's ring, which completes when a request comes; the next
 * command answers that request. Data are copied by read(2) and write(2), so that a device owns no buffers.
 */
import fs from 'node:fs';
import { giveBack, pooledMemory } from '../../engine/disk/buffer-pool';
import { Errno } from '../../engine/ports';
import { RingOperation, type RingRequest } from '../../system/io-ring';
import { pageSize } from '../../system/memory';
import { withoutAdminCapability } from '../../system/processes';
import { mapFile, unmap, viewAt } from '../../system/shared-memory';
import { ublkOperation } from '../../system/ublk';
import { type DaemonRing } from '../disk/daemon-ring';
import { type Transfer, type TransferKind, type TransferServer } from './front-end';
import { TakenBytes } from './taken-bytes';
import { UBLK_DEPTH } from './ublk-device';

/** Taken from the module once: a bundle looks up what is imported with every use. */
const files = fs;

/** From linux/ublk_cmd.h: commands, words of a struct ublksrv_io_desc, its operations and flags, and where a tag's data are. */
const [FETCH, COMMIT_AND_FETCH, COMMAND_BYTES] = [0x20, 0x21, 16];
const DESCRIPTOR_WORDS = 6;
const KINDS: readonly (TransferKind | undefined)[] = [
  'read',
  'write',
  'flush',
  'discard',
  undefined,
  'unmap',
];
const [FUA, NO_UNMAP] = [1 << 13, 1 << 15];
const [DATA, DATA_OF_A_TAG] = [0x80000000, 2 ** 25];

export interface QueueUser {
  readonly server: TransferServer;
  /** The device was stopped or deleted. */
  onEnded(): void;
}

class TagCommand implements RingRequest {
  readonly operation = RingOperation.command;
  readonly onWorker = false;
  offset = ublkOperation('read-write', FETCH, COMMAND_BYTES);
  readonly address = 0;
  readonly length = 0;
  readonly flags = 0;
  /** Queue and tag, and the result. */
  readonly command: Uint32Array;

  constructor(
    private readonly queue: UblkQueue,
    readonly fd: number,
    private readonly tag: Tag,
  ) {
    this.command = Uint32Array.of(tag.number << 16, 0, 0, 0);
  }
  onResult(result: number): void {
    if (result === 0) this.queue.take(this.tag);
    else this.queue.close();
  }
}

/** Stands for one request after the other. */
class Tag implements Transfer {
  kind: TransferKind = 'flush';
  offset = 0;
  length = 0;
  data: Uint8Array | undefined = undefined;
  fua = false;
  readonly command: TagCommand;

  constructor(
    private readonly queue: UblkQueue,
    fd: number,
    readonly number: number,
  ) {
    this.command = new TagCommand(queue, fd, this);
  }
  answer(error: number): void {
    this.queue.answer(this, error);
  }
}

export class UblkQueue {
  /** Undefined: requests fail. */
  user: QueueUser | undefined;
  private readonly fd: number;
  private readonly commit = ublkOperation('read-write', COMMIT_AND_FETCH, COMMAND_BYTES);
  private mapping: number | undefined;
  private descriptors = new Uint32Array(0);
  /** Requests that have come while the queue is held or full. The next server gets them again. */
  private waiting: Tag[] = [];
  private readonly taken = new TakenBytes(() => this.takeWaiting());
  private isHeld = false;
  private isClosed = false;

  /** Begins to fetch. */
  constructor(
    id: number,
    private readonly ring: DaemonRing,
  ) {
    this.fd = fs.openSync(`/dev/ublkc${id}`, 'r+');
    try {
      for (let tag = 0; tag < UBLK_DEPTH; tag++) ring.add(new Tag(this, this.fd, tag).command);
      // For such a server the kernel reads no partition table. Nor does it for DRBD: the partitions may be a guest's.
      withoutAdminCapability(() => ring.submitNow());
      // Not before: in Linux 6.12, a server that dies with a mapping and without tags keeps all later ones out.
      this.mapping = mapFile(this.fd, 0, pageSize(), 'read-only');
      this.descriptors = new Uint32Array(viewAt(this.mapping, pageSize()));
    } catch (error) {
      this.close();
      throw error;
    }
  }

  take(tag: Tag): void {
    const { descriptors, user } = this;
    if (this.isClosed) return;
    if (this.isHeld || this.taken.isFull) return void this.waiting.push(tag);
    const at = tag.number * DESCRIPTOR_WORDS;
    const flags = descriptors[at] ?? 0;
    const kind = KINDS[flags & 0xff];
    if (kind === undefined || user === undefined) return this.answer(tag, Errno.EIO);
    tag.kind = kind === 'unmap' && (flags & NO_UNMAP) !== 0 ? 'zero' : kind;
    tag.fua = (flags & FUA) !== 0;
    tag.length = (descriptors[at + 1] ?? 0) * 512;
    tag.offset =
      kind === 'flush' ? 0 : ((descriptors[at + 2] ?? 0) + (descriptors[at + 3] ?? 0) * 2 ** 32) * 512;
    if (kind === 'read' || kind === 'write') {
      tag.data = pooledMemory(tag.length);
      this.taken.add(tag.length);
    }
    if (kind === 'write' && !this.copy(tag)) this.answer(tag, Errno.EIO);
    else user.server.transferNow(tag);
  }
  private copy({ kind, data, length, number }: Tag): boolean {
    if (data === undefined) return false;
    const place = DATA + number * DATA_OF_A_TAG;
    try {
      if (kind === 'write') return files.readSync(this.fd, data, 0, length, place) === length;
      return files.writeSync(this.fd, data, 0, length, place) === length;
    } catch {
      // The device has been stopped.
      return false;
    }
  }
  answer(tag: Tag, error: number): void {
    const { data, command } = tag;
    if (this.isClosed) return this.taken.remove(data?.length ?? 0);
    const hasFailed = error !== 0 || (tag.kind === 'read' && !this.copy(tag));
    if (data !== undefined) giveBack(data);
    tag.data = undefined;
    // To the block layer, most other numbers mean something else than to the engine.
    if (hasFailed) command.command[1] = error === Errno.EOPNOTSUPP ? -error : -Errno.EIO;
    else command.command[1] = data === undefined ? 0 : tag.length;
    command.offset = this.commit;
    this.ring.add(command);
    if (data !== undefined) this.taken.remove(data.length);
  }

  hold(held: boolean): void {
    this.isHeld = held;
    this.takeWaiting();
  }
  private takeWaiting(): void {
    const { waiting } = this;
    if (this.isHeld || waiting.length === 0) return;
    this.waiting = [];
    const takeAll = (): void => waiting.forEach((tag) => this.take(tag));
    if (this.user === undefined) takeAll();
    else this.user.server.together(takeAll);
  }
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    // The descriptor's number must not be another file's when answers leave.
    this.ring.submitNow();
    if (this.mapping !== undefined) unmap(this.mapping, pageSize());
    fs.closeSync(this.fd);
    this.user?.onEnded();
  }
}
