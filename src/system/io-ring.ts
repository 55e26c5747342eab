/** io_uring(7): file operations that the kernel does while the event loop goes on. The layouts are those of linux/io_uring.h. */
import fs from 'node:fs';
import { cFunction, checked } from './libc';
import { processor } from './processor';
import { mapFile, viewAt } from './shared-memory';
import { type DescriptorWatch, watchDescriptor } from './watch-descriptor';

const [SETUP_CQSIZE, SETUP_COOP_TASKRUN, SETUP_SQE128] = [1 << 3, 1 << 8, 1 << 10];
const REGISTER_IOWQ_MAX_WORKERS = 19;
const ENTER_GETEVENTS = 1;
const SQ_CQ_OVERFLOW = 2;
const SQE_ASYNC = 1 << 4;
const OFFSET_OF_ENTRIES = 0x10000000;
const [EINTR, EAGAIN, EBUSY, EINVAL] = [4, 11, 16, 22];

const SUBMISSIONS = 256;
const COMPLETIONS = 4096;
/** The kernel's default is four for each processor, which a few hanging disks would use up. They start on demand. */
const MOST_KERNEL_WORKERS = 16384;
/** Milliseconds until a submission that the kernel had no memory for is tried again. */
const RETRY = 10;
const TWO_32 = 2 ** 32;
const NO_COMMAND = new Uint32Array(4);

const withPointer = cFunction<[number, number, Uint32Array]>('long syscall(long, long, void *)');
const register = cFunction<[number, number, number, Uint32Array, number]>(
  'long syscall(long, long, long, void *, long)',
);
const enter = cFunction<[number, number, number, number, number, number, number]>(
  'long syscall(long, long, long, long, long, long, long)',
);

export const RingOperation = { fsync: 3, fallocate: 17, read: 22, write: 23, command: 46 } as const;

/** One operation. It must not change until its result has come. */
export interface RingRequest {
  readonly operation: number;
  readonly fd: number;
  /** Done by a kernel worker from the start. Otherwise it begins within `submit`, which may then wait for a file system. */
  readonly onWorker: boolean;
  /** For a command its number. */
  readonly offset: number;
  /** The buffer; for fallocate the length. */
  readonly address: number;
  /** For fallocate the mode. */
  readonly length: number;
  readonly flags: number;
  /** What a command tells its driver: 4 words, or up to 20 in a wide ring. */
  readonly command: Uint32Array | undefined;
  /** What the system call would have returned, or a negative errno. */
  onResult(result: number): void;
}

export class IoRing {
  private readonly words: Int32Array;
  private readonly entries: Uint32Array;
  /** Indexes into `words`. */
  private readonly at: Readonly<
    Record<'sqHead' | 'sqTail' | 'sqFlags' | 'cqHead' | 'cqTail' | 'cqes', number>
  >;
  private readonly watch: DescriptorWatch;
  /** By the number that the kernel echoes. */
  private readonly requests: (RingRequest | undefined)[] = [];
  private readonly freeNumbers: number[] = [];
  private backlog: RingRequest[] = [];
  private tail = 0;
  private retry: NodeJS.Timeout | undefined;
  private keepsAlive = true;

  /**
   * Throws where io_uring is forbidden or older than Linux 5.15. `onCompletions` is called when there is something to
   * `reap`. A wide ring is for long commands only.
   */
  static open(onCompletions: () => void, width?: 'wide'): IoRing {
    const parameters = new Uint32Array(30);
    const setUp = (flags: number): number => {
      parameters.fill(0).set([0, COMPLETIONS, flags | (width ? SETUP_SQE128 : 0)]);
      return withPointer(processor().calls.io_uring_setup, SUBMISSIONS, parameters);
    };
    let fd = setUp(SETUP_CQSIZE | SETUP_COOP_TASKRUN);
    if (fd === -EINVAL) fd = setUp(SETUP_CQSIZE);
    checked(fd, 'io_uring_setup');
    try {
      const workers = Uint32Array.of(MOST_KERNEL_WORKERS, 0);
      checked(
        register(processor().calls.io_uring_register, fd, REGISTER_IOWQ_MAX_WORKERS, workers, 2),
        'io_uring_register',
      );
      return new IoRing(fd, width ? 32 : 16, parameters, onCompletions);
    } catch (error) {
      fs.closeSync(fd);
      throw error;
    }
  }

  private constructor(
    private readonly fd: number,
    private readonly entryWords: number,
    parameters: Uint32Array,
    onCompletions: () => void,
  ) {
    const word = (index: number): number => (parameters[index] ?? 0) / 4;
    const [array, cqes] = [word(16), word(25)];
    this.at = {
      sqHead: word(10),
      sqTail: word(11),
      sqFlags: word(14),
      cqHead: word(20),
      cqTail: word(21),
      cqes,
    };
    const mapped = (offset: number, length: number): ArrayBuffer =>
      viewAt(mapFile(fd, offset, length), length);
    this.words = new Int32Array(mapped(0, 4 * Math.max(array + SUBMISSIONS, cqes + COMPLETIONS * 4)));
    this.entries = new Uint32Array(mapped(OFFSET_OF_ENTRIES, SUBMISSIONS * entryWords * 4));
    for (let index = 0; index < SUBMISSIONS; index++) this.words[array + index] = index;
    this.watch = watchDescriptor(fd, onCompletions);
    this.keepAlive();
  }

  /** The request leaves with the next `submit`. */
  add(request: RingRequest): void {
    if (this.unsubmitted === SUBMISSIONS) {
      this.backlog.push(request);
      return;
    }
    const number = this.freeNumbers.pop() ?? this.requests.length;
    this.requests[number] = request;
    const { entries } = this;
    const { offset, address, command = NO_COMMAND } = request;
    const at = (this.tail & (SUBMISSIONS - 1)) * this.entryWords;
    this.tail = (this.tail + 1) | 0;
    entries[at] = request.operation | (request.onWorker ? SQE_ASYNC << 8 : 0);
    entries[at + 1] = request.fd;
    entries[at + 2] = offset % TWO_32;
    entries[at + 3] = offset / TWO_32;
    entries[at + 4] = address % TWO_32;
    entries[at + 5] = address / TWO_32;
    entries[at + 6] = request.length;
    entries[at + 7] = request.flags;
    entries[at + 8] = number;
    for (let word = 0; word < command.length; word++) entries[at + 12 + word] = command[word] ?? 0;
  }
  private get unsubmitted(): number {
    return (this.tail - Atomics.load(this.words, this.at.sqHead)) | 0;
  }

  /** One system call for all that was added, up to 256 requests. */
  submit(): void {
    for (let count = this.unsubmitted; count > 0; count = this.unsubmitted) {
      Atomics.store(this.words, this.at.sqTail, this.tail);
      const result = enter(processor().calls.io_uring_enter, this.fd, count, 0, 0, 0, 0);
      if (result === -EAGAIN || result === -EBUSY || result === 0) return this.submitLater();
      if (result !== -EINTR) checked(result, 'io_uring_enter');
      const { backlog } = this;
      if (backlog.length === 0) continue;
      this.backlog = [];
      for (const request of backlog) this.add(request);
    }
    this.keepAlive();
  }
  private submitLater(): void {
    this.retry ??= setTimeout(() => {
      this.retry = undefined;
      this.submit();
    }, RETRY);
  }

  /** Tells completed requests their results. */
  reap(): void {
    const { words, at, requests } = this;
    // Completions that found the ring full wait in the kernel.
    if (Atomics.load(words, at.sqFlags) & SQ_CQ_OVERFLOW)
      enter(processor().calls.io_uring_enter, this.fd, 0, 0, ENTER_GETEVENTS, 0, 0);
    const end = Atomics.load(words, at.cqTail);
    for (let head = words[at.cqHead] ?? 0; head !== end;) {
      const entry = at.cqes + (head & (COMPLETIONS - 1)) * 4;
      const number = words[entry] ?? 0;
      const result = words[entry + 2] ?? 0;
      head = (head + 1) | 0;
      Atomics.store(words, at.cqHead, head);
      const request = requests[number];
      requests[number] = undefined;
      this.freeNumbers.push(number);
      request?.onResult(result);
    }
    this.keepAlive();
  }

  /** The process lives as long as requests are under way. */
  private keepAlive(): void {
    const isBusy = this.freeNumbers.length < this.requests.length;
    if (isBusy !== this.keepsAlive) this.watch.keepAlive(isBusy);
    this.keepsAlive = isBusy;
  }
}
