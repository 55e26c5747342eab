/**
 * What the engine needs of a machine (architecture.md section 4). Two implementations exist: the daemon's and the
 * simulator's. Rules that hold for every port:
 *
 * - A completion is never called from within the call that asked for it; it comes as an input of its own.
 * - Inputs (completions, timers, received bytes, requests) never nest: while the engine handles one, the driver
 *   holds back the others. `Scheduler.soon` tasks run after the current input and before the next, first in first out.
 * - A callback is an object with a method, so that the data path can pass its own request objects and allocates nothing.
 */

import { type LoggedEvent } from '../contract/logged-events';
import { type SocketAddress } from '../contract/snapshot';
import { type Membership } from '../contract/membership';
import { type DiskLabel } from '../metadata/disk-label';
import { type MemoryBudget } from './memory-budget';

/** 0 is success; anything else is a positive errno of `Errno`. */
export type ErrnoCode = number;

/** The disk cannot flush at all, which says nothing about its data. */
export const flushUnsupported = (error: ErrnoCode): boolean =>
  error === Errno.EOPNOTSUPP || error === Errno.EINVAL;
export const flushFailed = (error: ErrnoCode): boolean => error !== 0 && !flushUnsupported(error);

/** Linux errno values that cross a port. */
export const Errno = {
  EPERM: 1,
  ENOENT: 2,
  EIO: 5,
  EAGAIN: 11,
  ENOMEM: 12,
  EACCES: 13,
  EBUSY: 16,
  EINVAL: 22,
  ENOSPC: 28,
  EROFS: 30,
  ENODATA: 61,
  EILSEQ: 84,
  EADDRINUSE: 98,
  EADDRNOTAVAIL: 99,
  ECONNRESET: 104,
  ETIMEDOUT: 110,
  ECONNREFUSED: 111,
  EMEDIUMTYPE: 124,
  ENOTRECOVERABLE: 131,
  EOPNOTSUPP: 95,
} as const;

// --- time and randomness

export interface TimerWaiter {
  onTimer(): void;
}
export interface TimerHandle {
  cancel(): void;
}
export interface Task {
  run(): void;
}
export interface Scheduler {
  /** Milliseconds, monotonic, of this host's life. May have a fraction. */
  now(): number;
  /** Milliseconds since 1970-01-01 UTC, for what people read. */
  wallClock(): number;
  /** Calls `waiter` once, `delay` milliseconds from now or later. */
  after(delay: number, waiter: TimerWaiter): TimerHandle;
  /** Runs `task` after the current input, before the next one. */
  soon(task: Task): void;
}
export interface Random {
  fill(bytes: Uint8Array): void;
  /** Uniform in 0 .. 2^64-1. */
  u64(): bigint;
  /** For a new disk: uniform in 1 .. 2^32-1. */
  identity(): number;
  /** Uniform integer in 0 .. limit-1; limit at most 2^32. */
  below(limit: number): number;
}

// --- disks

export interface DiskWaiter {
  onDiskDone(error: ErrnoCode): void;
}
export interface SeekWaiter {
  onFound(offset: number): void;
}
/**
 * An opened backing device or meta-data device. Offsets and lengths in bytes, multiples of 512.
 * Buffers stay with the disk until its completion. Operations may complete in any order; a flush covers every
 * operation that had *completed* before the flush was asked for.
 */
export interface Disk {
  readonly path: string;
  /** 512 to 4096: what is written at once. */
  readonly blockSize: number;
  /** Bytes; the size when opened or when last looked at with `refreshSize`. */
  readonly size: number;
  /** True if discarded ranges read back as zeros. */
  readonly discardZeroes: boolean;
  /** True if the disk passes discards on at all. */
  readonly canDiscard: boolean;
  /** A thin volume on which only a discard frees space, while `zeroOut` allocates it. */
  readonly zeroingFillsPool?: boolean;
  /** Bytes. Only the aligned, whole multiples of this within a discard are certain to be freed. */
  readonly discardGranularity: number;
  /**
   * A device behind the page cache. It is flushed even with `disk-flushes no` and `md-flushes no`: these say that the device's own cache
   * has a battery, but without a flush a write does not even reach that cache.
   */
  readonly needsWriteBack?: boolean;
  /** Writes wait because the file system below is full, or did so a moment ago. They go on once there is room. */
  readonly isOutOfRoom?: boolean;
  read(offset: number, into: Uint8Array, waiter: DiskWaiter): void;
  /**
   * With `fua` the bytes are on stable storage when the waiter is called. ENODATA: the write covers only part of a 4 KiB block whose old
   * data could not be read; nothing else is wrong with the disk. The same holds for `discard` and `zeroOut`.
   */
  write(offset: number, from: Uint8Array, fua: boolean, waiter: DiskWaiter): void;
  flush(waiter: DiskWaiter): void;
  discard(offset: number, length: number, waiter: DiskWaiter): void;
  /** Afterwards the range reads as zeros; space may be given back if `mayUnmap`. */
  zeroOut(offset: number, length: number, mayUnmap: boolean, waiter: DiskWaiter): void;
  /** Looks at the size again (online growth); `onDiskDone` when `size` is up to date. */
  refreshSize(waiter: DiskWaiter): void;
  /** Finds where the next data or the next hole begins, or the size. A hole reads as zeros; a disk that cannot tell has none. */
  seek(offset: number, what: 'data' | 'hole', waiter: SeekWaiter): void;
  /** Makes later reads come from the medium. Only a disk behind the page cache needs this. */
  dropCache?(): void;
  /**
   * The disk hangs, and only `close` will follow. The waiter is called, without waiting for the disk, when the buffers of the operations in
   * flight are no longer used. Those operations may still take effect, so the disk stays claimed until they end.
   */
  abandon(waiter: DiskWaiter): void;
  /** Nothing may be in flight, unless the disk was abandoned. */
  close(waiter: DiskWaiter): void;
}
export type DiskOpenFailure =
  | { readonly kind: 'cannot-open'; readonly errno: ErrnoCode }
  | { readonly kind: 'not-a-disk' }
  | { readonly kind: 'claimed' };
export interface DiskOpenWaiter {
  onDiskOpened(disk: Disk): void;
  onDiskOpenFailed(failure: DiskOpenFailure): void;
}
export interface Disks {
  /**
   * Opens and claims `path`. `claim` names the owner: the same path may be opened twice only with the same claim
   * (data and internal meta-data of one minor; several minors on one indexed meta-data device share `claim`).
   */
  open(path: string, claim: string, waiter: DiskOpenWaiter): void;
}

// --- network

/** As on the command line: numeric host without brackets. */
export type Endpoint = SocketAddress;
/** Tells the port which received bytes are still needed, so that it can reuse the memory of the others. */
export interface ReceiveWindow {
  /** The number of bytes at the end of the received data that are still needed; earlier ones are no longer read. */
  readonly kept: number;
  /** Bytes still missing from the packet that is being received; 0 if that is not known. */
  readonly missing: number;
  /** The kept bytes are at `bytes` now: what follows will be put behind them. */
  moveTo(bytes: Uint8Array): void;
}
export interface StreamReceiver {
  /** Without a window, `bytes` belongs to the receiver from now on: the port does not write there again. */
  onBytes(bytes: Uint8Array): void;
  readonly window?: ReceiveWindow;
  /** The peer closed its side (errno 0) or the stream broke. Called once; no further bytes. */
  onClosed(error: ErrnoCode): void;
  /** `queuedBytes` went down to or below the low mark after it had been above it. */
  onDrained(): void;
}
/** The net options that act on a socket. Sizes in bytes; 0 leaves them to the system. */
export interface SocketOptions {
  readonly sndbufSize: number;
  readonly rcvbufSize: number;
  /** False: what an input writes leaves before the next input is handled. */
  readonly tcpCork: boolean;
  /** Under A no write waits for the peer, so the local disk may start first. */
  readonly protocol?: 'A' | 'B' | 'C';
}
/** One TCP connection. The writes of one event-loop iteration are sent together. */
export interface ByteStream {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  /** The raw comparison of socket addresses of engine.md 5.2: true if our own address compares greater. */
  readonly localIsGreater: boolean;
  /** Bytes accepted by `write` and not yet taken by the network. */
  readonly queuedBytes: number;
  setReceiver(receiver: StreamReceiver): void;
  /** Takes a copy: the caller may reuse `bytes` when the call returns. */
  write(bytes: Uint8Array): void;
  /** As `write`, but the caller leaves `bytes` unchanged until the inputs that are under way are handled. */
  writeShared(bytes: Uint8Array): void;
  /** Hands what was written to the network now. Afterwards shared bytes are the caller's again. */
  flush?(): void;
  /** Stops `onBytes` until `resumeReading`; what the network holds then pushes back on the peer. */
  pauseReading(): void;
  resumeReading(): void;
  /** Sends what is queued, then closes. */
  end(): void;
  /** Closes at once; `onClosed` is not called any more. */
  destroy(): void;
  /** As `destroy`, and data that the network has not delivered yet are discarded. Not every kind of stream can do that. */
  reset?(): void;
  /** Applies the options from now on. Returns a warning for each one that it cannot apply. */
  tune?(options: SocketOptions): readonly string[];
}
export interface IncomingWaiter {
  onIncoming(stream: ByteStream): void;
  /** The listener could not be opened or broke. */
  onListenFailed(error: ErrnoCode): void;
}
export interface Listener {
  close(): void;
}
export interface ConnectWaiter {
  onConnected(stream: ByteStream): void;
  onConnectFailed(error: ErrnoCode): void;
}
export interface ConnectAttempt {
  /** Afterwards the waiter is not called any more. */
  cancel(): void;
}
/** Received bytes that are used after the input they came with. */
export interface Retained {
  release(): void;
}
/** Names of PEM files. */
export interface KeyFiles {
  readonly authorities: string;
  readonly certificate: string;
  readonly privateKey: string;
}
/** The TLS settings of a stream. */
export type Encryption = {
  readonly isServer: boolean;
  /** Milliseconds that the handshake may take. */
  readonly timeout: number;
} &
  /** The certificate of the peer has to name `peerName`; empty: any name will do. */
  (
    | (KeyFiles & { readonly peerName: string; readonly mayChangeKeys: () => boolean })
    /** A key is derived from both. Each stream has a `purpose` of its own, so that none can be connected to another. */
    | { readonly secret: string; readonly purpose: string }
  );
export interface EncryptionWaiter {
  /** `binding`: bytes that only the two ends of this TLS session have (RFC 9266). */
  onEncrypted(stream: ByteStream, binding: Uint8Array): void;
  /** The stream is gone. */
  onNotEncrypted(reason: string, isWrongSecret: boolean): void;
}
export interface Network {
  /** One listener per local endpoint is kept open and shared by all paths with that local endpoint. */
  listen(local: Endpoint, waiter: IncomingWaiter, options?: SocketOptions): Listener;
  /** `bytes`, a view of what a stream gave, stay as they are until `release`. Undefined: they have to be copied. */
  retain?(bytes: Uint8Array): Retained | undefined;
  /** Why encryption with these files is not possible. */
  whyNotEncrypted?(files: KeyFiles): string | undefined;
  /** Runs the TLS handshake. `early`: its bytes that have already arrived. Absent if this port has no encryption. */
  encrypt?(
    stream: ByteStream,
    early: readonly Uint8Array[],
    encryption: Encryption,
    waiter: EncryptionWaiter,
  ): void;
  /** Connects from `local`'s host (port 0) to `remote`. `timeout` in milliseconds. TCP agrees on its window scale by `options`. */
  connect(
    local: Endpoint,
    remote: Endpoint,
    timeout: number,
    waiter: ConnectWaiter,
    options?: SocketOptions,
  ): ConnectAttempt;
}

// --- digests, helpers, log, shared memory and stored votes

export interface Digest {
  /** Bytes. */
  readonly size: number;
  digest(data: Uint8Array): Uint8Array;
}
export interface Digests {
  /** As `zlib.crc32c`; for the activity log. */
  readonly crc32c: (data: Uint8Array, value: number) => number;
  /** Undefined if this machine does not know the algorithm (`sha1`, `md5`, `crc32c`, `sha256`, ...). */
  hash(algorithm: string): Digest | undefined;
  /** Keyed, for cram-hmac-alg. Undefined if unknown. */
  hmac(algorithm: string, key: Uint8Array): Digest | undefined;
}
export interface HelperWaiter {
  /** Exit code 0..255; 127 for a handler that could not be started. `rawStatus` as of wait(2). */
  onHelperDone(exitCode: number, rawStatus: number): void;
}
export interface Helpers {
  /** Runs `PROGRAM COMMAND RESOURCE` with exactly `environment`. */
  run(
    command: string,
    resourceName: string,
    environment: Readonly<Record<string, string>>,
    waiter: HelperWaiter,
  ): void;
  /** `disabled` means that every helper is skipped. */
  readonly program: string;
}
export type LogLevel = 'alert' | 'error' | 'warning' | 'notice' | 'info' | 'debug';
export interface Log {
  /** `line` is complete with its prefix (engine.md 15.1), without a newline. */
  write(level: LogLevel, line: string, event?: LoggedEvent): void;
}

/** Memory that survives a crash of the daemon, but not of its machine. */
export interface SharedMemory {
  /** Zeroed words that replace the minor's former ones; undefined if that many are not available. */
  allocate(minor: number, words: number): Uint32Array | undefined;
  /** No later daemon will need the minor's words. They stay usable. */
  release(minor: number): void;
}

export interface Vote {
  /** The newest current UUID under which this node has worked; 0: there is none. */
  readonly uuid: bigint;
  readonly membership: Membership;
}

/** Every disk with this current UUID has stored at least this position (metadata/timeline.ts). The UUID is 0 if none is known. */
export interface ConfirmedPosition {
  readonly uuid: bigint;
  readonly confirmed: number;
}

/** A vote for each volume. It is kept on the host's own storage, so it outlasts a failed disk and a restart. */
export interface StoredVotes {
  /** It does not wait for storage. */
  recall(resource: string, volume: number): Vote;
  /** `done` is an input of its own. `isStored`: the vote is durable. Stores of one volume do not overlap. */
  store(resource: string, volume: number, vote: Vote, done: (isStored: boolean) => void): void;
  recallPosition(resource: string, volume: number): ConfirmedPosition | undefined;
  /** Nothing waits for it, and it delays no vote. A later position replaces one that is not stored yet. */
  storePosition(resource: string, volume: number, position: ConfirmedPosition): void;
}

/** What the host remembers of the disks that it has attached. */
export interface KnownDisks {
  /** The label on the disk that this volume had last. Undefined for a new volume, as after a rename or a clone. */
  labelOf(resource: string, volume: number): DiskLabel | undefined;
  /** What an administrator does to give the volume the disk of another one. */
  howToAdopt(resource: string, volume: number): string;
}

/** Which peers have encrypted with the shared secret. The record outlasts a restart. */
export interface EncryptedPeers {
  /** `done` is an input of its own. */
  recall(resource: string, nodeId: number, done: (hasEncrypted: boolean) => void): void;
  remember(resource: string, nodeId: number): void;
}

export interface EnginePorts {
  readonly knownDisks?: KnownDisks | undefined;
  readonly encryptedPeers?: EncryptedPeers | undefined;
  /** Shared with the exports. Undefined: no limit. */
  readonly memory?: MemoryBudget | undefined;
  readonly votes?: StoredVotes | undefined;
  readonly sharedMemory?: SharedMemory | undefined;
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly disks: Disks;
  readonly network: Network;
  readonly digests: Digests;
  readonly helpers: Helpers;
  readonly log: Log;
}

export interface Path {
  readonly local: Endpoint;
  readonly remote: Endpoint;
  established: boolean;
}
