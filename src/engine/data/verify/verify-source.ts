/**
 * The VerifyS side requests digests and compares them (engine.md 12.9). A kernel module is asked block by block. udrbd peers compare pieces
 * of many blocks, and go block by block only where a piece differs or was written meanwhile.
 */
import { ReplicationState } from '../../../contract/states';
import { OV_RESULT, OV_RESULT_ID } from '../../../wire/packets';
import { UUID_FLAG } from '../../../wire/uuids110';
import { giveBack, pooledMemory } from '../../disk/buffer-pool';
import { isConnected, peerSays } from '../../facts/derived';
import { writableBacking } from '../../facts/may-write';
import { APP_WRITES, IntervalKind } from '../../model/interval-set';
import { type Device, type PeerDevice } from '../../model/objects';
import { decideRate, emptyPlan, leastRequest, paceOf, type RatePlan } from '../../model/rate-controller';
import { rateSettings } from '../../model/resync-run';
import { type SectorRange } from '../../sector-range';
import { noteVerifyDependency, usesDagtags } from '../../out-of-sync/dagtag-dependency';
import { type TimerHandle, type TimerWaiter } from '../../ports';
import { nextSequence } from '../../send/packet-sender';
import { setState } from '../../state/transaction';
import { fieldsOf, sameBytes, withSyncId } from '../block-packets';
import { wakeConflicts } from '../conflicts';
import { handleReadError } from '../reads/read-errors';
import { VerifyBlock, verifyRequestsOf } from './verify-requests';
import { BLOCK_SECTORS, isPiece, type VerifyResult, VerifyTally } from './verify-tally';
import { MemoryShare } from '../../memory-budget';

/** 64 KiB: larger pieces are read in a separate thread, which takes longer, and they hold up writes. */
const PIECE_SECTORS = 128;
const TICK = 100;

/** The names of the results on the wire. A peer without block ids is asked for single blocks, so it never gets CLOSER. */
const RESULTS = { skip: 'SKIP', same: 'IN_SYNC', different: 'OUT_OF_SYNC', closer: 'CLOSER' } as const;

/** False for a kernel module. */
export const takesPieces = (peerDevice: PeerDevice): boolean =>
  peerDevice.connection.capabilities.hasBlockIds && peerSays(peerDevice, UUID_FLAG.FROM_UDRBD);

const hasWriteUnderWay = ({ io }: Device, { sector, sectors }: SectorRange): boolean =>
  io.intervals.find(sector, sectors, APP_WRITES | IntervalKind.PeerWrite) !== undefined;

export class VerifySource extends VerifyTally implements TimerWaiter {
  readonly side = 'source';
  wantedRate = 0;
  private readonly requests = verifyRequestsOf(this.peerDevice);
  private inFlight = 0;
  private working = 0;
  private arrived = 0;
  private plan: RatePlan = emptyPlan(rateSettings(this.peerDevice));
  private lastTick = this.startTime;
  /** Scheduler time until which the last requests use up the allowed rate. */
  private paceEnd = 0;
  /** Sectors under way after the last tick. */
  private window = 0;
  /** Blocks of pieces, to be asked for one by one. */
  private readonly closer: SectorRange[] = [];
  private readonly memory = new MemoryShare(this.peerDevice.resource.host.memory);
  private timer: TimerHandle | undefined;
  private ended = false;

  private get running(): boolean {
    const { now, connection } = this.peerDevice;
    return !this.ended && now.repl === ReplicationState.VerifyS && isConnected(connection);
  }
  schedule(delay: number): void {
    this.timer?.cancel();
    this.timer = this.peerDevice.resource.scheduler.after(delay, this);
  }
  /** Stops the verify; replies that are still in flight will be recognised and ignored. */
  cancel(): void {
    this.ended = true;
    this.timer?.cancel();
    this.timer = undefined;
    const open = this.requests.all().filter(({ abandoned }) => !abandoned);
    // A verify that is continued later begins with the blocks that were to be compared again.
    for (const { sector } of [...open.filter(({ isCloser }) => isCloser), ...this.closer.splice(0)])
      this.moveTo(Math.min(this.position, sector));
    for (const block of open) {
      this.settle(block);
      block.abandoned = true;
    }
  }
  onTimer(): void {
    this.timer = undefined;
    this.tick();
  }
  private tick(): void {
    if (!this.running) return;
    const now = this.peerDevice.resource.time;
    const settings = rateSettings(this.peerDevice);
    const { arrived, inFlight } = this;
    const decision = decideRate(settings, this.plan, { arrived, inFlight, elapsed: now - this.lastTick });
    this.plan = decision.plan;
    this.wantedRate = decision.wantedRate;
    this.arrived = 0;
    this.lastTick = now;
    this.tellProgress();
    const least = leastRequest(settings);
    const wanted = Math.min(
      decision.request || (inFlight * 2 <= least ? least : 0),
      this.memory.sectorsOfRoom,
    );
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

  /** The next range to verify: whole blocks, except at the end of the device. */
  private nextPiece(most: number): SectorRange | undefined {
    const { position, stop } = this;
    if (position >= stop) return undefined;
    const blocksLeft = Math.ceil((stop - position) / BLOCK_SECTORS);
    const blocks = Math.max(1, Math.min(Math.floor(most / BLOCK_SECTORS), blocksLeft));
    const sectors = Math.min(blocks * BLOCK_SECTORS, this.peerDevice.device.size - position);
    this.moveTo(position + sectors);
    return { sector: position, sectors };
  }
  private request({ sector, sectors }: SectorRange, isCloser: boolean): void {
    const { peerDevice } = this;
    const { connection, device } = peerDevice;
    const block = new VerifyBlock(sector, sectors, isCloser);
    block.skipped = hasWriteUnderWay(device, block);
    this.requests.add(block);
    device.io.intervals.insert(block);
    this.inFlight += block.sectors;
    this.memory.add(block.sectors * 512);
    peerDevice.io.countPending(1);
    const common = fieldsOf(peerDevice, withSyncId(peerDevice, block));
    const { nodeId, dagtag } = noteVerifyDependency(peerDevice, block);
    if (usesDagtags(peerDevice))
      connection.link.sendData({ type: 'P_OV_DAGTAG_REQ', ...common, dagtagNodeId: nodeId, dagtag });
    else connection.link.sendData({ type: 'P_OV_REQUEST', ...common });
  }

  private take(block: VerifyBlock): void {
    this.requests.remove(block);
    this.settle(block);
  }
  private settle(block: VerifyBlock): void {
    const { peerDevice } = this;
    this.inFlight -= block.sectors;
    this.memory.add(-block.sectors * 512);
    this.arrived += block.sectors;
    peerDevice.io.countPending(-1);
    peerDevice.device.io.intervals.remove(block);
    wakeConflicts(peerDevice.device);
  }

  /** The peer's digest of a block: read ours and compare. */
  digestArrived(block: VerifyBlock, digest: Uint8Array): void {
    const { device, connection } = this.peerDevice;
    const backing = writableBacking(device);
    const hash = device.resource.host.ports.digests.hash(connection.options.verifyAlg);
    if (backing === undefined || hash === undefined) return this.result(block, 'skip');
    // The peer's digest may include a write that has arrived here but is not on our disk yet.
    if (hasWriteUnderWay(device, block)) block.skipped = true;
    const data = pooledMemory(block.sectors * 512);
    this.working++;
    const waiter = backing.holdUntil((error) => {
      this.working--;
      if (error !== 0 || backing.aborted)
        block.skipped = handleReadError(device, backing, block) !== 'failed' || block.skipped;
      if (this.running) {
        const equal = error === 0 && sameBytes(hash.digest(data), digest);
        this.result(block, block.skipped ? 'skip' : equal ? 'same' : 'different');
      } else this.requests.remove(block);
      giveBack(data);
    });
    backing.readData(block.sector, data, waiter, true);
  }
  /** P_RS_CANCEL: the peer could not read the block. */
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
  private closerLook(block: SectorRange, verdict: VerifyResult): VerifyResult {
    if (verdict === 'same' || !isPiece(block)) return verdict;
    const end = block.sector + block.sectors;
    for (let sector = block.sector; sector < end; sector += BLOCK_SECTORS)
      this.closer.push({ sector, sectors: Math.min(BLOCK_SECTORS, end - sector) });
    return 'closer';
  }
  /** Requests more once an eighth of the requests in flight is answered, so that both disks stay busy. */
  private conclude(block: SectorRange, verdict: VerifyResult): void {
    this.count(block, verdict);
    if (this.checkEnd() || this.inFlight * 8 > this.window * 7) return;
    const left = this.paceEnd - this.peerDevice.resource.time;
    if (left > 0 || this.peerDevice.resource.time === this.lastTick)
      this.schedule(Math.max(0, Math.min(TICK, left)));
    else this.tick();
  }
  private tell(block: VerifyBlock, verdict: VerifyResult): void {
    const { peerDevice } = this;
    const { link, capabilities } = peerDevice.connection;
    const fields = { ...fieldsOf(peerDevice, block), sequence: nextSequence(peerDevice) };
    const name = RESULTS[verdict];
    const former = OV_RESULT_ID[name === 'CLOSER' ? 'SKIP' : name];
    if (capabilities.hasBlockIds)
      link.sendControl({ type: 'P_OV_RESULT_ID', ...fields, result: OV_RESULT[name] });
    else link.sendControl({ type: 'P_OV_RESULT', ...fields, idHigh: 0, idLow: former });
  }

  private checkEnd(): boolean {
    if (this.position < this.stop || this.closer.length > 0) return false;
    if (this.inFlight > 0 || this.working > 0 || !this.running) return false;
    this.ended = true;
    this.report();
    if (this.position >= this.peerDevice.device.size) this.moveTo(0);
    const repl = ReplicationState.Established;
    setState(this.peerDevice, { repl }, { hard: true, verbose: true, tag: 'resync-finished' });
    return true;
  }
}
