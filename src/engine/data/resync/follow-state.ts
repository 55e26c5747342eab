/** What a change of the replication state does to a running resync or verify. */
import { ReplicationState } from '../../../control/contract/states';
import { isSync, isVerify } from '../../facts/derived';
import { slotBits } from '../../model/meta-data';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { verifyOf } from '../verify/verify-run';
import { giveUpTurn } from './resync-answers';
import { continueAsTarget } from './resync-target';

export function verifyEnded(peerDevice: PeerDevice): void {
  const { io, device } = peerDevice;
  const run = verifyOf(peerDevice);
  if (run === undefined) return;
  run.cancel();
  device.backing?.storeDiffering();
  io.verifyStop = Infinity;
  if (peerDevice.now.repl === ReplicationState.VerifyS)
    io.verifyPosition = run.position >= device.size ? 0 : run.position;
  // Results need not come in order: the last one does not tell that all were there.
  else if (run.left === 0) io.verifyPosition = 0;
  if (run.left > 0 && io.verifyPosition > 0)
    logLine(peerDevice, 'info', `Online Verify reached sector ${io.verifyPosition}`);
}

export function resyncContinues(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  const now = peerDevice.resource.host.ports.scheduler.now();
  logLine(peerDevice, 'info', 'Syncer continues.');
  if (run === undefined) return;
  if (run.pausedSince !== undefined) run.pausedMilliseconds += now - run.pausedSince;
  run.pausedSince = undefined;
  run.marks.reset(now, slotBits(peerDevice.device, peerDevice.bitmapSlot));
  run.nextBit = 0;
  run.lastTick = now;
  run.finishing = false;
  if (peerDevice.next.repl === ReplicationState.SyncTarget) continueAsTarget(run);
}
export function resyncPaused(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  logLine(peerDevice, 'info', 'Resync suspended');
  if (run === undefined) return;
  run.pausedSince = peerDevice.resource.host.ports.scheduler.now();
  run.timer?.cancel();
  run.timer = undefined;
  peerDevice.resource.host.ports.scheduler.soon({ run: () => giveUpTurn(run) });
}
export function resyncStopped(peerDevice: PeerDevice): void {
  const { io, now } = peerDevice;
  if (!isSync(now.repl)) io.resync?.stop();
  if (now.repl === ReplicationState.Behind && io.resync) giveUpTurn(io.resync);
  if (!isVerify(now.repl)) verifyOf(peerDevice)?.cancel();
}

export function startVerify(peerDevice: PeerDevice): void {
  const run = verifyOf(peerDevice);
  if (run === undefined) return;
  logLine(peerDevice, 'info', `Starting Online Verify from sector ${run.position}`);
  run.schedule(0);
}
