/** What both sides of a verify count, remember and report (engine.md 12.9). */
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { ProgressSamples } from '../../model/resync-run';
import { type SectorRange } from '../../sector-range';
import { runHelper } from '../../send/run-helper';

export const BLOCK_SECTORS = 8;

/** 'closer': the blocks of the piece are asked for one by one. */
export type VerifyResult = 'skip' | 'same' | 'different' | 'closer';

export const isPiece = ({ sectors }: SectorRange): boolean => sectors > BLOCK_SECTORS;
const blocksOf = ({ sectors }: SectorRange): number => Math.ceil(sectors / BLOCK_SECTORS);

/** A run of blocks with the same finding, logged as one line. */
class Finding {
  private start = -1;
  private end = -1;
  constructor(
    private readonly peerDevice: PeerDevice,
    private readonly text: string,
  ) {}
  add(sector: number, sectors: number): void {
    if (this.end !== sector) {
      this.flush();
      this.start = sector;
    }
    this.end = sector + sectors;
  }
  /** Another result came for `sector`. That ends the run if it is adjacent, or if results come `inOrder`. */
  endBefore(sector: number, inOrder: boolean): void {
    if (inOrder || sector === this.end) this.flush();
  }
  flush(): void {
    const { peerDevice, text, start, end } = this;
    if (start >= 0) logLine(peerDevice, 'warning', `${text}: start=${start}, size=${end - start} (sectors)`);
    this.start = this.end = -1;
  }
}

export abstract class VerifyTally {
  position: number;
  readonly startSector: number;
  readonly stop: number;
  /** Blocks left to verify. */
  left: number;
  readonly total: number;
  skipped = 0;
  readonly startTime = this.peerDevice.resource.time;
  readonly samples: ProgressSamples;
  private found = 0;
  /** Blocks of pieces that have no result yet. */
  private closerLeft = 0;
  private readonly outOfSync = new Finding(this.peerDevice, 'Out of sync');
  private readonly tooBusy = new Finding(this.peerDevice, 'Skipped verify, too busy');

  constructor(readonly peerDevice: PeerDevice) {
    const { io, device } = peerDevice;
    const start = io.verifyPosition >= device.size ? 0 : io.verifyPosition;
    this.startSector = this.position = Math.floor(start / BLOCK_SECTORS) * BLOCK_SECTORS;
    this.stop = Math.min(io.verifyStop, device.size);
    this.total = this.left = Math.max(0, Math.ceil((this.stop - this.position) / BLOCK_SECTORS));
    this.samples = new ProgressSamples(this.startTime, this.left);
  }

  protected moveTo(sector: number): void {
    this.position = sector;
  }
  protected count(block: SectorRange, verdict: VerifyResult): void {
    const { peerNodeId, device } = this.peerDevice;
    const { backing } = device;
    if (verdict === 'closer') {
      this.closerLeft += blocksOf(block);
      return;
    }
    this.left -= blocksOf(block);
    if (!isPiece(block) && this.closerLeft > 0) this.closerLeft--;
    // While a piece is compared block by block, later pieces may be reported first.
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
  protected tellProgress(): void {
    const { notices } = this.peerDevice.resource.host;
    if (this.samples.advance(this.peerDevice.resource.time, this.left))
      notices.peerDeviceChanged(this.peerDevice);
  }

  /** Logs the result, and calls the out-of-sync handler if blocks differ. */
  protected report(): void {
    const { peerDevice } = this;
    this.outOfSync.flush();
    this.tooBusy.flush();
    const seconds = Math.max(1, Math.floor((peerDevice.resource.time - this.startTime) / 1000));
    const how = this.skipped > 0 ? ` but ${this.skipped} 4k blocks skipped` : '';
    const rate = Math.floor((this.total * 4) / seconds);
    const timing = `total ${seconds} sec; paused 0 sec; ${rate} K/sec`;
    logLine(peerDevice, 'info', `Online verify done${how} (${timing})`);
    if (this.found === 0) return;
    logLine(peerDevice, 'alert', `Online verify found ${this.found} 4k blocks out of sync!`, {
      kind: 'differences-found',
    });
    runHelper('out-of-sync', peerDevice);
  }
}
