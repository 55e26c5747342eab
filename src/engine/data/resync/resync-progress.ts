/** What is shown of a running resync or verify (engine.md 12.8). */
import { type PeerDeviceStatistics } from '../../../contract/snapshot';
import { isSync, isVerify } from '../../facts/derived';
import { outOfSyncBits } from '../../model/meta-data';
import { type PeerDevice } from '../../model/objects';
import { type ProgressSamples } from '../../model/resync-run';
import { verifyOf } from '../verify/verify-run';

function rates(samples: ProgressSamples, now: number, left: number) {
  const oldest = samples.at(2);
  const recent = samples.at(7);
  return {
    rsDt0Ms: Math.floor(now - oldest.time),
    rsDb0Sectors: Math.max(0, oldest.left - left) * 8,
    rsDt1Ms: Math.floor(now - recent.time),
    rsDb1Sectors: Math.max(0, recent.left - left) * 8,
  };
}

/** Counts in sectors, times in milliseconds, rate in KiB/s. A counter that is left out is 0. */
export function resyncProgress(peerDevice: PeerDevice): Partial<PeerDeviceStatistics> | undefined {
  const { io, now, resource } = peerDevice;
  const { time } = resource;
  if (isSync(now.repl) && io.resync) {
    const run = io.resync;
    const pausing = run.pausedSince === undefined ? 0 : time - run.pausedSince;
    return {
      ...rates(run.samples, time, outOfSyncBits(peerDevice) - run.failed),
      rsTotal: run.total * 8,
      ovStopSector: -1,
      resyncFailed: run.failed * 8,
      rsSameCsum: run.sameChecksum * 8,
      rsDtStartMs: Math.floor(time - run.startTime),
      rsPausedMs: Math.floor(run.pausedMilliseconds + pausing),
      cSyncRate: run.side === 'target' ? run.wantedRate : 0,
    };
  }
  const run = verifyOf(peerDevice);
  if (!isVerify(now.repl) || run === undefined) return undefined;
  return {
    ...rates(run.samples, time, run.left),
    rsTotal: run.total * 8,
    rsDtStartMs: Math.floor(time - run.startTime),
    ovStartSector: run.startSector,
    ovStopSector: Number.isFinite(io.verifyStop) ? io.verifyStop : -1,
    ovPosition: run.position,
    ovLeft: run.left * 8,
    ovSkipped: run.skipped * 8,
    cSyncRate: run.side === 'source' ? run.wantedRate : 0,
  };
}
