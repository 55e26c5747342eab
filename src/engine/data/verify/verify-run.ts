/** The online verify with a peer: a source's run or a target's. */
import { ReplicationState } from '../../../contract/states';
import { logLine } from '../../model/object-log';
import { type PeerDevice } from '../../model/objects';
import { verifyRequestsOf } from './verify-requests';
import { VerifySource } from './verify-source';
import { type VerifyResult } from './verify-tally';
import { VerifyTarget } from './verify-target';
import { MOST_STORED_FINDINGS } from '../../../metadata/verify-findings';
import { noteDisputed } from './note-disputed';

const runs = new WeakMap<PeerDevice, VerifySource | VerifyTarget>();

/** The running verify, or the last one. */
export const verifyOf = (peerDevice: PeerDevice): VerifySource | VerifyTarget | undefined =>
  runs.get(peerDevice);

export function verifySourceOf(peerDevice: PeerDevice): VerifySource | undefined {
  const run = runs.get(peerDevice);
  return run?.side === 'source' ? run : undefined;
}

export function verifyTargetOf(peerDevice: PeerDevice): VerifyTarget | undefined {
  const run = runs.get(peerDevice);
  return run?.side === 'target' ? run : undefined;
}

/** *In commit.* */
export function initialiseVerify(peerDevice: PeerDevice): void {
  verifyOf(peerDevice)?.cancel();
  peerDevice.device.backing?.dataDisk.dropCache();
  const Run = peerDevice.next.repl === ReplicationState.VerifyS ? VerifySource : VerifyTarget;
  runs.set(peerDevice, new Run(peerDevice));
}

/** The connection is lost, so no reply will arrive. */
export function forgetVerify(peerDevice: PeerDevice): void {
  verifyOf(peerDevice)?.cancel();
  const requests = verifyRequestsOf(peerDevice);
  for (const block of requests.all()) requests.remove(block);
}

/** Without `start` the verify continues where the last one ended. */
export function setVerifyRange({ io }: PeerDevice, start = io.verifyPosition, stop = Infinity): void {
  [io.verifyPosition, io.verifyStop] = [start, stop];
}
export function startVerify(peerDevice: PeerDevice): void {
  const run = verifySourceOf(peerDevice);
  if (run === undefined) return;
  logLine(peerDevice, 'info', `Starting Online Verify from sector ${run.position}`);
  run.schedule(0);
}
export function verifyResult(
  peerDevice: PeerDevice,
  sector: number,
  size: number,
  verdict: VerifyResult,
): void {
  const { io } = peerDevice;
  if (verdict !== 'closer') io.verifyPosition = sector + size / 512;
  if (peerDevice.now.repl === ReplicationState.VerifyT)
    verifyTargetOf(peerDevice)?.peerFound(sector, size / 512, verdict);
}
export function verifyEnded(peerDevice: PeerDevice): void {
  const { io, device } = peerDevice;
  const run = verifyOf(peerDevice);
  if (run === undefined) return;
  run.cancel();
  device.backing?.storeDiffering();
  const runs = Iterator.from(device.backing?.differing.runsOf(peerDevice.peerNodeId) ?? []);
  for (const { from, end } of runs.take(MOST_STORED_FINDINGS / 2))
    noteDisputed(device, { sector: from * 8, sectors: (end - from) * 8 });
  io.verifyStop = Infinity;
  if (peerDevice.now.repl === ReplicationState.VerifyS)
    io.verifyPosition = run.position >= device.size ? 0 : run.position;
  // Results may arrive out of order, so the position of the last one does not show that the verify was complete.
  else if (run.left === 0) io.verifyPosition = 0;
  if (run.left > 0 && io.verifyPosition > 0)
    logLine(peerDevice, 'info', `Online Verify reached sector ${io.verifyPosition}`);
}
