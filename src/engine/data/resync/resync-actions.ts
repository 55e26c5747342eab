/** What the rest of the engine asks of resync and verify. */
import { type PeerDevice } from '../../objects';
import { VerifyRun } from '../verify/verify-run';
import { ReplicationState } from '../../../control/contract/states';
import { logLine } from '../../state/object-log';
import { bitsOf } from '../marks/mark-actions';
import { continueAsTarget } from './resync-target';
import { giveUpTurn } from './resync-answers';
import { isSync, isVerify } from '../../state/derived';
import { type ResyncActions } from '../../actions';
import { resyncProgress } from './resync-progress';
import { beginResync, initialiseResync } from './resync-start';
import { sendBitmap, startFullSync } from './bitmap-exchange';
import { finishResyncAsSource } from './resync-end';
import { changeState } from '../../state/transaction';
import { resyncGrownArea, syncNewStorage } from './new-storage';
import { reconsiderResyncLimit } from './parallel-resyncs';
import { catchUpFromBehind } from '../congestion/behind';
import { announcePeerReplication } from './without-replication';
import { reconsiderResyncAfter } from './resync-after';
import { settleDifferences } from '../verify/settle-differences';

function prepareVerifyRun(peerDevice: PeerDevice): void {
  const { io, device } = peerDevice;
  io.verify?.cancel();
  device.backing?.dataDisk.dropCache();
  io.verify = new VerifyRun(peerDevice, io.verifyPosition, io.verifyStop, device.size, io.verify);
}
function verifyEnded(peerDevice: PeerDevice): void {
  const { io, device } = peerDevice;
  const run = io.verify;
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

function resyncContinues(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  const now = peerDevice.resource.host.ports.scheduler.now();
  logLine(peerDevice, 'info', 'Syncer continues.');
  if (run === undefined) return;
  if (run.pausedSince !== undefined) run.pausedMilliseconds += now - run.pausedSince;
  run.pausedSince = undefined;
  run.marks.reset(now, bitsOf(peerDevice.device, peerDevice.bitmapSlot));
  run.nextBit = 0;
  run.lastTick = now;
  run.finishing = false;
  if (peerDevice.next.repl === ReplicationState.SyncTarget) continueAsTarget(run);
}
function resyncPaused(peerDevice: PeerDevice): void {
  const run = peerDevice.io.resync;
  logLine(peerDevice, 'info', 'Resync suspended');
  if (run === undefined) return;
  run.pausedSince = peerDevice.resource.host.ports.scheduler.now();
  run.timer?.cancel();
  run.timer = undefined;
  peerDevice.resource.host.ports.scheduler.soon({ run: () => giveUpTurn(run) });
}
function resyncStopped(peerDevice: PeerDevice): void {
  const { io, now } = peerDevice;
  if (!isSync(now.repl)) io.resync?.stop();
  if (now.repl === ReplicationState.Behind && io.resync) giveUpTurn(io.resync);
  if (!isVerify(now.repl)) io.verify?.cancel();
}

export const resyncActions: ResyncActions = {
  // Rates are read from the options at every tick.
  resyncOptionsChanged: () => undefined,
  prepareVerify: ({ io }, start, stop) => {
    if (start !== undefined) io.verifyPosition = start;
    io.verifyStop = stop ?? Infinity;
  },
  resyncProgress,
  initialiseResync,
  initialiseVerify: prepareVerifyRun,
  verifyEnded,
  resyncContinues,
  resyncPaused,
  sendBitmap,
  startFullSync,
  beginResync: (peerDevice) => {
    settleDifferences(peerDevice);
    beginResync(peerDevice);
  },
  catchUpFromBehind,
  peerFinishedResync: finishResyncAsSource,
  peerFinishedVerify: (peerDevice) => {
    peerDevice.io.verify?.peerFinished(() =>
      changeState(peerDevice.resource, { hard: true, verbose: true, tag: 'resync-finished' }, () => {
        if (isVerify(peerDevice.next.repl)) peerDevice.next.repl = ReplicationState.Established;
      }),
    );
  },
  startVerify: (peerDevice) => {
    const run = peerDevice.io.verify;
    if (run === undefined) return;
    logLine(peerDevice, 'info', `Starting Online Verify from sector ${run.position}`);
    run.schedule(0);
  },
  resyncStopped,
  resyncGrownArea,
  syncNewStorage,
  reconsiderResyncAfter: (device) => {
    reconsiderResyncAfter(device);
    reconsiderResyncLimit(device.resource.host);
  },
  announcePeerReplication,
};
