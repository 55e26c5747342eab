/** What the data path keeps per object; everything in here belongs to data/. */
import { LatencyCounter } from './latency-counter';
import { type OpenerIdentity } from '../application-io';
import { type BackingDevice } from '../disk/backing-device';
import { type DiskWatch, type WatchedDisk } from '../disk/disk-watch';
import { type ErrnoCode, type Scheduler, type TimerHandle } from '../ports';
import { SingleTask } from '../single-task';
import { IntervalSet } from './interval-set';
import { type Connection, type PeerDevice } from './objects';
import { type ReadRequest } from './read-request';
import { RecentWrites } from './recent-writes';
import { RequestDepth } from './request-depth';
import { Fifo, RequestTable } from './request-lists';
import { type ResyncRequest, type ResyncRun } from './resync-run';
import { type SectorRange } from '../sector-range';
import { SentReplies } from './sent-replies';
import { SentWrites } from './sent-writes';
import { type MovableTimer } from './waiters';
import { type WriteRequest } from './write-request';
import { type MemoryShare } from '../memory-budget';
import { Scope } from '../scope';

export class ResourceIo {
  /** `retained`: the data of completed writes, until they are on stable storage (retained-data.ts). */
  constructor(readonly retained: MemoryShare) {}

  // --- transfer log: writes that are not done on every peer, oldest first
  logHead: WriteRequest | undefined;
  logTail: WriteRequest | undefined;
  logLength = 0;
  /** Number of the current epoch: what P_BARRIER will carry. */
  epoch = 0;
  epochWrites = 0;
  barrierTimer: MovableTimer | undefined;
  readonly writes = new RequestTable<WriteRequest>();
  readonly reads = new RequestTable<ReadRequest>();

  // --- peer acks (engine.md 10.5): the newest done write whose ack is not sent
  ackDagtag = 0;
  ackMask = 0;
  ackSentTo = 0;
  /** Sectors of all writes that the pending peer ack covers; 0: none is due. */
  ackSectors = 0;
  ackTimer: MovableTimer | undefined;
  // --- flushes before the end of a resync (flush-requests.ts)
  flushSequence = 0;
  /** For each Primary that was asked: the nodes (bits) whose replies are outstanding. */
  readonly flushExpected = new Map<number, number>();
  /** Peers' requests to us as Primary, oldest first. */
  readonly flushRequests: FlushRequest[] = [];
  /** Application flushes that have not completed (app-flush.ts). */
  readonly flushes: WaitingFlush[] = [];
  /** Writes since the last flush was asked for, and whether that one followed a single write. */
  sinceFlush = 0;
  flushesEach = false;
  /** Looks for requests that take too long (request-timer.ts). */
  requestTimer: TimerHandle | undefined;
  /** Write ordering method on the receiving side, as last logged. */
  writeOrdering: 'none' | 'drain' | 'flush' | 'barrier' = 'flush';
}

export class ConnectionIo {
  /** `buffers`: the data of the peer's writes and reads (receive-buffers.ts). */
  constructor(readonly buffers: MemoryShare) {}

  // --- sending
  readonly sentWrites = new SentWrites();
  /** Scheduler time of the last P_BARRIER. */
  barrierSentAt = 0;
  /** What the peer believes the dagtag to be; -1 = nothing was said yet. */
  sentDagtag = -1;

  // --- on-congestion (congestion/)
  readonly congestionTask = new SingleTask();
  /** Scheduler times of the last barrier ack, and of the last start of a resync under a busy writer. */
  confirmedAt = 0;
  leftAheadAt = -Infinity;
  relapses = 0;

  // --- receiving
  /** Oldest first; the last one is open. */
  readonly epochs: ReceiveEpoch[] = [];
  /** Writes received and not peer-acked, oldest first. */
  readonly unacked = new Fifo<PeerWrite>();
  /** The dagtag of the last received write that was set out of sync before its peer ack. */
  bitsSetUpTo = 0;
  /** The position at which another disk last joined the peer's write stream (`markJoin`). */
  lastJoin = 0;
  /** Data of received writes that are not on the disk yet, and the pause of the data stream while there are too many. */
  bufferedBytes = 0;
  bufferPause: { readonly streams: Scope; timer: TimerHandle } | undefined;
  /** Submitted peer writes and reads whose disk I/O is in flight. */
  activeDiskIo = 0;
  /** The cleanup of a lost connection waits for `activeDiskIo` to become 0. */
  private idleWaiter: (() => void) | undefined;
  /** Ends at each cleanup: work that began on an earlier connection sends no replies. */
  scope = new Scope();
  /** Reads for the peer that wait for a dagtag of some Primary. */
  readonly dagtagWaiters: PeerRead[] = [];
  /** Writes were dropped because we had no disk, so their peer acks match nothing. */
  droppedWrites = false;
  /** How often a resync replaced our data, and the count up to which the peer is known to have read our P_PEERS_IN_SYNC packets. */
  replacements = 0;
  readUpTo = 0;

  awaitingPeerAck(): PeerWrite[] {
    return this.unacked.all().filter((write) => !write.isVoid);
  }
  beginDiskIo(): void {
    this.activeDiskIo++;
  }
  endDiskIo(): void {
    if (--this.activeDiskIo === 0) this.idleWaiter?.();
  }
  /** `done` is called in a task of its own. */
  whenDiskIsIdle(scheduler: Scheduler, done: () => void): void {
    if (this.activeDiskIo === 0) return scheduler.soon({ run: done });
    const run = (): void => {
      if (this.activeDiskIo > 0 || this.idleWaiter === undefined) return;
      this.idleWaiter = undefined;
      done();
    };
    this.idleWaiter = () => scheduler.soon({ run });
  }
}

/** A continuation that waits for intervals to go away. */
export interface ConflictWaiter {
  retryAfterConflict(): void;
}

/** A new current UUID that is not yet known to be durable on the peers. */
export interface UnconfirmedUuid {
  /** A peer that makes this epoch durable has stored the UUID. */
  readonly announcedInEpoch: number;
  readonly sentTo: number;
  /** The peers that have not confirmed it: node ids, as bits. */
  awaited: number;
}

export class DeviceIo {
  readonly intervals = new IntervalSet();
  /** Requests that may not start now (engine.md 10.1 step 3), oldest first. */
  waiting = new Fifo<WriteRequest | ReadRequest>();
  conflicts: ConflictWaiter[] = [];
  readonly conflictTask = new SingleTask();
  /** Writes, ours and peers', that were admitted but did not reach the disk. A detach, here or on a sync source, counts as one. */
  lostWrites = 0;
  /** The last read that met a bad block on every disk, until it succeeds, is overwritten, or the state changes. */
  badRead: SectorRange | undefined;
  /** Counts the writes of resync data, and the blocks that were added to a resync. */
  resyncMarks = 0;
  /** Internal suspensions (attach, detach, resize): new requests wait while it is above 0. */
  suspendCount = 0;
  /** Application requests in the engine: the statistics counter upper-pending. */
  upperPending = 0;
  readonly latency = { read: new LatencyCounter(), write: new LatencyCounter(), flush: new LatencyCounter() };
  /** Watches the disk of the last attach, from its first request on. */
  diskWatch: DiskWatch | undefined;
  readonly depth = new RequestDepth();
  /** Position in the write stream of the last write that completed. */
  completedUpTo = 0;
  /** The disk that took the last completed write, and its `flushMark` then (writes/own-cache.ts). */
  cachedOn: WatchedDisk | undefined;
  cachedMark = 0;
  /** The UUID under which this Primary resumed after a crash, while a disk with that UUID was absent; 0 = none. */
  inheritedUuid = 0n;
  /** Completed writes are on no reachable disk, so the next flush fails. `unless-found`: a disk that returns may have them. */
  flushFails: 'unless-found' | 'once' | undefined;
  /** Before a restart, some opener had yet to see a failed flush. It is not known which, so the next flush of any opener fails. */
  flushErrorOwed = false;
  /** The latest attempt of each retained write, oldest first, and how many at the end are to be resent (retained-data.ts). */
  readonly retained: WriteRequest[] = [];
  toResend = 0;
  /** Writes are to be resent, or were resent and are not durable yet. New requests wait for them. */
  isResending = false;
  /** Sectors since attach. */
  readSectors = 0;
  writtenSectors = 0;
  /** The part of `writtenSectors` that resyncs wrote. */
  resyncWrittenSectors = 0;
  /** Number of the next activity log transaction of this minor. */
  nextTransaction = 0;
  /** A diskless Primary's new current UUID (data/writes/confirm-uuid.ts). */
  unconfirmedUuid: UnconfirmedUuid | undefined;
  /** Round robin over peers for reads. */
  lastReadPeer = -1;
  readLocallyNext = false;
  /** A read that began before this scheduler time has its lease (reads/read-lease.ts); the reads that wait for one. */
  leaseReviewAt = -Infinity;
  readonly leaseWaiters: (() => void)[] = [];
  readonly openFiles: OpenedBy[] = [];
  /** The last opener has closed the device, but is still counted until its writes are durable. */
  lastIsClosing = false;

  lazyBitmapTimer: TimerHandle | undefined;
  /** Writes wait for room in a send buffer. */
  sendBufferTimer: TimerHandle | undefined;
  /** By activity log extent: peers whose P_PEERS_IN_SYNC is postponed until no write holds the extent (wire-protocol.md 10.6). */
  readonly announcementsDue = new Map<number, Set<PeerDevice>>();
  readonly recentWrites = new RecentWrites();

  countRead(sectors: number): void {
    this.readSectors += sectors;
  }
  countWritten(sectors: number, isResync = false): void {
    this.writtenSectors += sectors;
    if (isResync) this.resyncWrittenSectors += sectors;
  }
  setBadRead(range: SectorRange | undefined): void {
    this.badRead = range;
  }
  countLostWrite(): void {
    this.lostWrites++;
  }
  resetDiskCounters(): void {
    this.readSectors = this.writtenSectors = this.resyncWrittenSectors = 0;
  }
}

export class PeerDeviceIo {
  /** Sectors of data, resync included. */
  sentSectors = 0;
  receivedSectors = 0;
  /** Application requests waiting for an ack, resync and verify requests outstanding. */
  pending = 0;
  /** Requests of the peer that are not answered. */
  unacked = 0;
  readonly repliesOut = new SentReplies<PeerRead>();
  /** Its writes that wait for a flush (late-writes.ts). */
  readonly lateWrites: ((error: ErrnoCode) => void)[] = [];

  /** The running resync, or the last one. */
  resync: ResyncRun | undefined;
  /** Unanswered requests of that resync and of earlier ones. */
  readonly resyncRequests = new RequestTable<ResyncRequest>();
  /** The peer has reported out-of-sync blocks whose bits may not be on disk yet. */
  hasNewBits = false;
  /** Position in the write stream when replication last stopped: an earlier write may still clear bits on both sides. */
  replicatedUpTo = -1;

  /** Sector where the next verify without --start begins. */
  verifyPosition = 0;
  verifyStop = Infinity;

  countPending(change: number): void {
    this.pending += change;
  }
  countUnacked(change: number): void {
    this.unacked += change;
  }
  countSent(sectors: number): void {
    this.sentSectors += sectors;
  }
  countReceived(sectors: number): void {
    this.receivedSectors += sectors;
  }
  resetTrafficCounters(): void {
    this.sentSectors = this.receivedSectors = 0;
  }
}

/** A request of a peer that waits for writes of ours. */
export interface FlushRequest {
  readonly connection: Connection;
  readonly sequence: number;
  /** Writes up to here have to be settled. */
  readonly dagtag: number;
}

export interface WaitingFlush {
  look(): void;
}

/** Writes between two barriers of one connection. */
export interface ReceiveEpoch {
  /** Set by the P_BARRIER that closes the epoch. */
  barrier: number | undefined;
  /** Write packets received. */
  size: number;
  /** Writes of the epoch that have not finished. */
  active: number;
  /** The disks are being flushed for this epoch. */
  flushing: boolean;
  /** Writes that wait until the previous epoch has finished. */
  readonly held: PeerWrite[];
  /** Writes that are on the disk, perhaps only in its cache. */
  readonly cached: PeerWrite[];
}

/** A write of a peer, from its arrival until its peer ack (data/writes/peer-write.ts). */
export interface PeerWrite extends SectorRange {
  readonly peerDevice: PeerDevice;
  readonly dagtag: number;
  readonly isWaiting: boolean;
  readonly finished: boolean;
  readonly holdsExtents: boolean;
  /** Only its out-of-sync bits record that a node may lack the write: it has left the activity log, or its peer ack will not set them. */
  readonly reliesOnBits: boolean;
  /** The write has failed, or went to a disk since detached. Its peer ack may never come, so nothing may wait for it. */
  readonly isVoid: boolean;
  retryAfterConflict(): void;
  cancel(): void;
  readonly isLost: boolean;
  revokeIfLost(): void;
  setBitsForOthers(): void;
  setBitsFor(target: PeerDevice): void;
  releaseEarly(): void;
  applyPeerAck(mask: number): void;
}

/** A read for a peer (data/reads/peer-read.ts). */
export interface PeerRead extends SectorRange {
  readonly peerDevice: PeerDevice;
  /** The disk that it has read from. */
  readonly backing: BackingDevice | undefined;
  readonly awaitedDagtag: number;
  /** Instead of a dagtag: the sequence number of our P_FLUSH_REQUESTS that the Primary has to answer. */
  readonly awaitedFlush: number;
  /** `flushed`: the Primary that has given that answer. */
  begin(flushed?: Connection): void;
  release(): void;
  acknowledged(): void;
}

export interface OpenedBy {
  readonly identity: OpenerIdentity;
  readonly since: number;
  readonly writable: boolean;
  /** Completed writes were lost, and only another opener's flush has failed for that so far. */
  flushFails: boolean;
}
