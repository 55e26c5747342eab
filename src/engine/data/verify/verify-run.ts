/**
 * Online verify: the VerifyS side asks for digests and compares (engine.md 12.9). A kernel module is asked block by block. Our
 * own hosts compare pieces of many blocks, and look closer only where those differ or were written meanwhile.
 */
import { DiskState, ReplicationState } from '../../../control/contract/states';
import { ID_SYNCER_HALF, OV_RESULT, OV_RESULT_ID } from '../../../wire/packets';
import { UUID_FLAG } from '../../../wire/uuids110';
import { giveBack, pooledMemory } from '../../disk/buffer-pool';
import { isConnected, isVerify } from '../../facts/derived';
import { APP_WRITES, type Interval, IntervalKind } from '../../model/interval-set';
import { logLine } from '../../model/object-log';
import { type Device, type PeerDevice } from '../../model/objects';
import { decideRate, emptyPlan, leastRequest, paceOf, type RatePlan } from '../../model/rate-controller';
import { RequestTable } from '../../model/request-lists';
import { ProgressMarks, rateSettings } from '../../model/resync-run';
import { usesDagtags, verifiedPosition } from '../../out-of-sync/dagtag-dependency';
import { type TimerHandle, type TimerWaiter } from '../../ports';
import { nextSequence } from '../../send/packet-sender';
import { runHelper } from '../../send/run-helper';
import { changeState } from '../../state/transaction';
import { wakeConflicts } from '../conflicts';
import { handleReadError } from '../reads/read-errors';
import { Finding } from './verify-findings';

const BLOCK_SECTORS = 8;
/** 64 KiB: larger ones are read by a thread of their own, which takes longer, and hold up writes. */
const PIECE_SECTORS = 128;
const TICK = 100;

/** 'closer': the blocks of the piece are asked for one by one. */
export type VerifyResult = 'skip' | 'same' | 'different' | 'closer';
/** In sectors. */
interface Block {
  readonly sector: number;
  readonly sectors: number;
}

class VerifyBlock implements Interval {
  readonly intervalKind = IntervalKind.Verify;
  serial = 0;
  idLow = 0;
  idHigh = 0;
  /** A write overlapped: the digests prove nothing. */
  skipped = false;
  /** The verify was stopped before the answer came: it may come yet, and is of no interest. */
  abandoned = false;
  constructor(
    readonly sector: number,
    readonly sectors: number,
    readonly isCloser: boolean,
  ) {}
}

const resultOf: Readonly<Record<VerifyResult, number>> = {
  skip: OV_RESULT.SKIP,
  same: OV_RESULT.IN_SYNC,
  different: OV_RESULT.OUT_OF_SYNC,
  closer: OV_RESULT.CLOSER,
};
const formerResultOf: Readonly<Record<VerifyResult, number>> = {
  skip: OV_RESULT_ID.SKIP,
  same: OV_RESULT_ID.IN_SYNC,
  different: OV_RESULT_ID.OUT_OF_SYNC,
  // Only who is asked for blocks alone gets these.
  closer: OV_RESULT_ID.SKIP,
};
const isPiece = ({ sectors }: Block): boolean => sectors > BLOCK_SECTORS;
const blocksOf = ({ sectors }: Block): number => Math.ceil(sectors / BLOCK_SECTORS);
const takesPieces = ({ connection, uuids }: PeerDevice): boolean =>
  connection.capabilities.hasBlockIds && ((uuids?.flags ?? 0n) & UUID_FLAG.VERIFIES_PIECES) !== 0n;

const hasWriteUnderWay = ({ io }: Device, { sector, sectors }: Block): boolean =>
  io.intervals.find(sector, sectors, APP_WRITES | IntervalKind.PeerWrite) !== undefined;

const runs = new WeakMap<PeerDevice, VerifyRun>();

/** The running verify with this peer, or the last one. */
export const verifyOf = (peerDevice: PeerDevice): VerifyRun | undefined => runs.get(peerDevice);

/** *In commit.* */
export function initialiseVerify(peerDevice: PeerDevice): void {
  const { io, device } = peerDevice;
  const former = verifyOf(peerDevice);
  former?.cancel();
  device.backing?.dataDisk.dropCache();
  runs.set(peerDevice, new VerifyRun(peerDevice, io.verifyPosition, io.verifyStop, device.size, former));
}

class VerifyRun implements TimerWaiter {
  /** Shared with the run before: its numbers are not given again while answers to it are on their way. */
  private readonly requests: RequestTable<VerifyBlock>;
  private readonly bySector: Map<number, VerifyBlock>;
  position: number;
  readonly startSector: number;
  readonly stop: number;
  /** Blocks. */
  left: number;
  readonly total: number;
  skipped = 0;
  found = 0;
  readonly startTime: number;
  readonly marks: ProgressMarks;
  wantedRate = 0;
  private inFlight = 0;
  private working = 0;
  private arrived = 0;
  private plan: RatePlan;
  private lastTick: number;
  /** When what was asked for last has taken as long as it should. */
  private paceEnd = 0;
  /** Sectors under way after the last tick. */
  private window = 0;
  /** Blocks of pieces, to be asked for one by one; and how many of such have no result yet. */
  private readonly closer: Block[] = [];
  private closerLeft = 0;
  private timer: TimerHandle | undefined;
  private ended = false;
  /** Findings that the peer has not told us yet. */
  private owed = 0;
  private onAllTold: (() => void) | undefined;
  private readonly outOfSync: Finding;
  private readonly tooBusy: Finding;

  constructor(
    readonly peerDevice: PeerDevice,
    start: number,
    stop: number,
    size: number,
    before: VerifyRun | undefined,
  ) {
    this.requests = before?.requests ?? new RequestTable();
    this.bySector = before?.bySector ?? new Map();
    const now = peerDevice.resource.host.ports.scheduler.now();
    this.startSector = this.position = start >= size ? 0 : Math.floor(start / BLOCK_SECTORS) * BLOCK_SECTORS;
    this.stop = Math.min(stop, size);
    this.total = this.left = Math.max(0, Math.ceil((this.stop - this.position) / BLOCK_SECTORS));
    this.startTime = this.lastTick = now;
    this.marks = new ProgressMarks(now, this.left);
    this.plan = emptyPlan(rateSettings(peerDevice));
    this.outOfSync = new Finding(peerDevice, 'Out of sync');
    this.tooBusy = new Finding(peerDevice, 'Skipped verify, too busy');
  }

  private get running(): boolean {
    const { peerDevice } = this;
    return (
      !this.ended &&
      verifyOf(peerDevice) === this &&
      peerDevice.now.repl === ReplicationState.VerifyS &&
      isConnected(peerDevice.connection)
    );
  }
  schedule(delay: number): void {
    this.timer?.cancel();
    this.timer = this.peerDevice.resource.host.ports.scheduler.after(delay, this);
  }
  /** Stops; answers that are still on their way are recognised. */
  cancel(): void {
    this.ended = true;
    this.timer?.cancel();
    this.timer = undefined;
    this.peerDevice.io.pending -= this.owed;
    this.owed = 0;
    this.goBack();
    for (const block of this.requests.all()) this.settle(block);
    for (const block of this.requests.all()) block.abandoned = true;
  }
  /** A verify that is continued later begins with the blocks that were to be compared again. */
  private goBack(): void {
    const open = [...this.requests.all()].filter(({ isCloser, abandoned }) => isCloser && !abandoned);
    for (const { sector } of [...open, ...this.closer]) this.position = Math.min(this.position, sector);
    this.closer.length = 0;
  }
  /** The connection is gone, and with it every answer. */
  forget(): void {
    this.cancel();
    for (const block of this.requests.all()) this.requests.remove(block);
    this.bySector.clear();
  }
  onTimer(): void {
    this.timer = undefined;
    this.tick();
  }
  private tick(): void {
    if (!this.running) return;
    const now = this.peerDevice.resource.host.ports.scheduler.now();
    const settings = rateSettings(this.peerDevice);
    const { arrived, inFlight } = this;
    const decision = decideRate(settings, this.plan, { arrived, inFlight, elapsed: now - this.lastTick });
    this.plan = decision.plan;
    this.wantedRate = decision.wantedRate;
    this.arrived = 0;
    this.lastTick = now;
    this.tellProgress();
    const least = leastRequest(settings);
    const wanted = decision.request || (inFlight * 2 <= least ? least : 0);
    if (wanted > 0) this.paceEnd = now + paceOf(settings, wanted);
    const most = takesPieces(this.peerDevice) ? PIECE_SECTORS : BLOCK_SECTORS;
    for (let budget = wanted; budget > 0;) {
      const again = this.closer.shift();
      const next = again ?? this.nextPiece(Math.min(most, budget));
      if (next === undefined) break;
      this.request(next, again !== undefined);
      budget -= next.sectors;
    }
    this.window = this.inFlight;
    if (!this.checkEnd()) this.schedule(TICK);
  }

  /** Of whole blocks, but for the last one of the device. */
  private nextPiece(most: number): Block | undefined {
    const { position, stop } = this;
    if (position >= stop) return undefined;
    const blocks = Math.max(
      1,
      Math.min(Math.floor(most / BLOCK_SECTORS), Math.ceil((stop - position) / BLOCK_SECTORS)),
    );
    const sectors = Math.min(blocks * BLOCK_SECTORS, this.peerDevice.device.size - position);
    this.position += sectors;
    return { sector: position, sectors };
  }
  private request({ sector, sectors }: Block, isCloser: boolean): void {
    const { peerDevice } = this;
    const { connection, device } = peerDevice;
    const block = new VerifyBlock(sector, sectors, isCloser);
    block.skipped = hasWriteUnderWay(device, block);
    this.requests.add(block);
    this.bySector.set(block.sector, block);
    device.io.intervals.insert(block);
    this.inFlight += block.sectors;
    peerDevice.io.pending++;
    const ids = connection.capabilities.hasBlockIds;
    const common = {
      volume: device.vnr,
      sector: block.sector,
      idHigh: ids ? block.idHigh : ID_SYNCER_HALF,
      idLow: ids ? block.idLow : ID_SYNCER_HALF,
      size: block.sectors * 512,
    };
    const { nodeId, dagtag } = verifiedPosition(peerDevice);
    if (usesDagtags(peerDevice))
      connection.link.sendData({ type: 'P_OV_DAGTAG_REQ', ...common, dagtagNodeId: nodeId, dagtag });
    else connection.link.sendData({ type: 'P_OV_REQUEST', ...common });
  }

  /** The block that an answer is for; `abandoned` if nobody waits for the answer any more. */
  find(sector: number, bytes: number, idHigh: number, idLow: number): VerifyBlock | 'abandoned' | undefined {
    const ids = this.peerDevice.connection.capabilities.hasBlockIds;
    const block = ids ? this.requests.find(idHigh, idLow) : this.bySector.get(sector);
    if (block?.sector !== sector || block.sectors * 512 !== bytes) return undefined;
    if (!block.abandoned) return block;
    this.remove(block);
    return 'abandoned';
  }
  private remove(block: VerifyBlock): void {
    this.requests.remove(block);
    if (this.bySector.get(block.sector) === block) this.bySector.delete(block.sector);
  }
  private take(block: VerifyBlock): void {
    this.remove(block);
    this.settle(block);
  }
  private settle(block: VerifyBlock): void {
    if (block.abandoned) return;
    const { peerDevice } = this;
    this.inFlight -= block.sectors;
    this.arrived += block.sectors;
    peerDevice.io.pending--;
    peerDevice.device.io.intervals.remove(block);
    wakeConflicts(peerDevice.device);
  }

  /** The peer's digest of a block: read ours and compare. */
  digestArrived(block: VerifyBlock, digest: Uint8Array): void {
    const { peerDevice } = this;
    const { device, connection } = peerDevice;
    const { backing } = device;
    const hash = device.resource.host.ports.digests.hash(connection.options.verifyAlg);
    if (backing === undefined || hash === undefined || device.now.disk < DiskState.Inconsistent) {
      this.result(block, 'skip');
      return;
    }
    // The peer may have read what a write brings that has arrived here and waits for its turn.
    if (hasWriteUnderWay(device, block)) block.skipped = true;
    const data = pooledMemory(block.sectors * 512);
    this.working++;
    backing.hold();
    backing.dataDisk.read(block.sector * 512, data, {
      onDiskDone: (error) => {
        this.working--;
        if (error !== 0 || backing.aborted)
          block.skipped =
            handleReadError(device, backing, block, 'drbd_endio_read_sec_final') || block.skipped;
        if (this.running) {
          const own = hash.digest(data);
          const equal = error === 0 && own.length === digest.length && own.every((b, i) => b === digest[i]);
          this.result(block, block.skipped ? 'skip' : equal ? 'same' : 'different');
        } else this.remove(block);
        giveBack(data);
        backing.release();
      },
    });
  }
  /** P_RS_CANCEL: the peer could not tell. */
  refused(block: VerifyBlock): void {
    this.take(block);
    this.conclude(block, this.closerLook(block, 'skip'));
  }
  private result(block: VerifyBlock, verdict: VerifyResult): void {
    this.take(block);
    const final = this.closerLook(block, verdict);
    this.tell(block, final);
    this.conclude(block, final);
  }
  private closerLook(block: Block, verdict: VerifyResult): VerifyResult {
    if (verdict === 'same' || !isPiece(block)) return verdict;
    const end = block.sector + block.sectors;
    for (let sector = block.sector; sector < end; sector += BLOCK_SECTORS)
      this.closer.push({ sector, sectors: Math.min(BLOCK_SECTORS, end - sector) });
    return 'closer';
  }
  /** An eighth of what was under way is back: time for more, so that the peer is at work while we are. */
  private conclude(block: Block, verdict: VerifyResult): void {
    this.count(block, verdict);
    if (this.checkEnd() || this.inFlight * 8 > this.window * 7) return;
    const { scheduler } = this.peerDevice.resource.host.ports;
    const left = this.paceEnd - scheduler.now();
    if (left > 0 || scheduler.now() === this.lastTick) this.schedule(Math.max(0, Math.min(TICK, left)));
    else this.tick();
  }
  private count(block: Block, verdict: VerifyResult): void {
    const { peerDevice } = this;
    const { peerNodeId } = peerDevice;
    const { backing } = peerDevice.device;
    if (verdict === 'closer') {
      this.closerLeft += blocksOf(block);
      return;
    }
    this.left -= blocksOf(block);
    // The target has no ticks.
    if (peerDevice.now.repl === ReplicationState.VerifyT) this.tellProgress();
    if (!isPiece(block) && this.closerLeft > 0) this.closerLeft--;
    // Until then the pieces behind are found equal before the blocks here are known.
    const inOrder = this.closerLeft === 0;
    if (verdict === 'different') {
      this.found++;
      this.outOfSync.add(block.sector, block.sectors);
      backing?.differing.add(peerNodeId, backing.bitmap.touchedBits(block.sector, block.sectors));
    } else this.outOfSync.endBefore(block.sector, inOrder);
    if (verdict === 'same')
      backing?.differing.remove(peerNodeId, backing.bitmap.coveredBits(block.sector, block.sectors));
    if (verdict === 'skip') {
      this.skipped++;
      this.tooBusy.add(block.sector, block.sectors);
    } else this.tooBusy.endBefore(block.sector, inOrder);
  }
  private tellProgress(): void {
    const { ports, notices } = this.peerDevice.resource.host;
    if (this.marks.advance(ports.scheduler.now(), this.left)) notices.peerDeviceChanged(this.peerDevice);
  }
  private tell(block: VerifyBlock, verdict: VerifyResult): void {
    const { peerDevice } = this;
    const { connection, device } = peerDevice;
    const common = {
      volume: device.vnr,
      sector: block.sector,
      size: block.sectors * 512,
      sequence: nextSequence(peerDevice),
    };
    if (connection.capabilities.hasBlockIds) {
      const result = resultOf[verdict];
      const { idHigh, idLow } = block;
      connection.link.sendControl({ type: 'P_OV_RESULT_ID', ...common, idHigh, idLow, result });
      return;
    }
    const idLow = formerResultOf[verdict];
    connection.link.sendControl({ type: 'P_OV_RESULT', ...common, idHigh: 0, idLow });
  }

  private checkEnd(): boolean {
    if (this.position < this.stop || this.closer.length > 0) return false;
    if (this.inFlight > 0 || this.working > 0 || !this.running) return false;
    this.finish();
    return true;
  }
  private finish(): void {
    const { peerDevice } = this;
    const { resource, device } = peerDevice;
    this.report();
    if (this.position >= device.size) this.position = 0;
    changeState(resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
      peerDevice.next.repl = ReplicationState.Established;
    });
  }

  // --- the other side: the peer asks, and tells what it found

  peerAsked(): void {
    if (this.ended) return;
    this.owed++;
    this.peerDevice.io.pending++;
  }
  peerFound(sector: number, sectors: number, verdict: VerifyResult): void {
    if (this.ended || this.owed === 0) return;
    this.owed--;
    this.peerDevice.io.pending--;
    this.position = sector + sectors;
    this.count({ sector, sectors }, verdict);
    if (this.owed === 0) this.onAllTold?.();
    const { connection, device } = this.peerDevice;
    if (!connection.capabilities.reportsEndOfVerify && this.position >= device.size)
      peerFinishedVerify(this.peerDevice);
  }
  /** The peer's state says that it is done; what it found last may still be on its way, in the other stream. */
  peerFinished(done: () => void): void {
    if (this.ended) return;
    this.onAllTold = () => {
      this.report();
      done();
    };
    if (this.owed === 0) this.onAllTold();
  }

  /** What was found, in words; and the helper is told. */
  private report(): void {
    const { peerDevice } = this;
    const { resource } = peerDevice;
    this.ended = true;
    this.outOfSync.flush();
    this.tooBusy.flush();
    const seconds = Math.max(1, Math.floor((resource.host.ports.scheduler.now() - this.startTime) / 1000));
    const how = this.skipped > 0 ? ` but ${this.skipped} 4k blocks skipped` : '';
    const rate = Math.floor((this.total * 4) / seconds);
    logLine(
      peerDevice,
      'info',
      `Online verify done${how} (total ${seconds} sec; paused 0 sec; ${rate} K/sec)`,
    );
    if (this.found > 0) {
      logLine(peerDevice, 'alert', `Online verify found ${this.found} 4k blocks out of sync!`);
      runHelper('out-of-sync', peerDevice);
    }
  }
}

/** The VerifyS side has announced the end (engine.md 5.6 step 4). */
export function peerFinishedVerify(peerDevice: PeerDevice): void {
  verifyOf(peerDevice)?.peerFinished(() =>
    changeState(peerDevice.resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
      if (isVerify(peerDevice.next.repl)) peerDevice.next.repl = ReplicationState.Established;
    }),
  );
}
