/** What a change of the replication state does to a running resync or verify. */
import { ReplicationState } from '../../../contract/states';
import { isSync, isVerify } from '../../facts/derived';
import { outOfSyncBits } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { targetRunOf } from '../../model/resync-run';
import { afterDeferred } from '../../state/transaction';
import { verifyOf } from '../verify/verify-run';
import { giveUpTurn } from './resync-answers';
import { storeInconsistentFirst } from './resync-start';
import { continueAsTarget } from './resync-target';

export function resyncContinues(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  logLine(peerDevice, 'info', 'Syncer continues.');
  run?.resume(outOfSyncBits(peerDevice));
  if (run?.side !== 'target') return;
  // A resync that began paused may not have stored Inconsistent yet.
  const release = run.holdForMetaData();
  afterDeferred(peerDevice.resource, () => storeInconsistentFirst(run, release));
  continueAsTarget(run);
}

export function resyncPaused(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  logLine(peerDevice, 'info', 'Resync suspended');
  run?.pause();
  if (run?.side === 'target') peerDevice.resource.soon(() => giveUpTurn(run));
}

export function resyncStopped(peerDevice: PeerDevice): void {
  const { now } = peerDevice;
  const run = targetRunOf(peerDevice);
  if (!isSync(now.repl)) run?.enter('stopped');
  if (now.repl === ReplicationState.Behind && run) giveUpTurn(run);
  if (!isVerify(now.repl)) verifyOf(peerDevice)?.cancel();
}
