/** The VerifyT side is asked for digests, and is told what the peer has found (engine.md 12.9). */
import { ReplicationState } from '../../../contract/states';
import { isVerify } from '../../facts/derived';
import { changeState } from '../../state/transaction';
import { type VerifyResult, VerifyTally } from './verify-tally';

export class VerifyTarget extends VerifyTally {
  readonly side = 'target';
  /** `closing`: the peer's state says that it is done, but its last results may still be in transit on the other stream. */
  private stage: 'running' | 'closing' | 'ended' = 'running';
  /** The number of results that the peer has yet to send. */
  private owed = 0;

  cancel(): void {
    this.stage = 'ended';
    this.changeOwed(-this.owed);
  }
  peerAsked(): void {
    if (this.stage !== 'ended') this.changeOwed(1);
  }
  peerFound(sector: number, sectors: number, verdict: VerifyResult): void {
    if (this.owed === 0) return;
    this.changeOwed(-1);
    this.moveTo(sector + sectors);
    this.count({ sector, sectors }, verdict);
    if (verdict !== 'closer') this.tellProgress();
    const { connection, device } = this.peerDevice;
    const isAtEnd = !connection.capabilities.reportsEndOfVerify && this.position >= device.size;
    if (this.stage === 'closing' || isAtEnd) this.peerFinished();
  }
  /** The peer reports the end of the verify, which ends here once its last results have arrived (engine.md 5.6 step 4). */
  peerFinished(): void {
    if (this.stage === 'ended') return;
    this.stage = 'closing';
    if (this.owed > 0) return;
    this.stage = 'ended';
    const { resource, next } = this.peerDevice;
    this.report();
    changeState(resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
      if (isVerify(next.repl)) next.repl = ReplicationState.Established;
    });
  }
  private changeOwed(count: number): void {
    this.owed += count;
    this.peerDevice.io.countPending(count);
  }
}
