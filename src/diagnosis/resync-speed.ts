/** How far a resync or a verify is, and how long it will take. */
import { type PeerDeviceStatistics } from '../contract/snapshot';

export interface Progress {
  /** 0 to 100. */
  readonly percent: number;
  /** Sectors. */
  readonly left: number;
  /** Sectors a second, of late. */
  readonly speed: number;
  /** Undefined while nothing moves. */
  readonly secondsLeft: number | undefined;
}

/** Undefined if none is under way. */
export function progressOf(statistics: PeerDeviceStatistics | undefined): Progress | undefined {
  if (!statistics?.rsTotal) return undefined;
  const { rsTotal, ovLeft, outOfSync, resyncFailed, rsDb1Sectors, rsDt1Ms } = statistics;
  const left = Math.max(0, ovLeft === 0 ? outOfSync - resyncFailed : ovLeft);
  const speed = rsDt1Ms > 0 ? (Math.max(0, rsDb1Sectors) * 1000) / rsDt1Ms : 0;
  return {
    percent: Math.min(100, Math.max(0, (100 * (rsTotal - left)) / rsTotal)),
    left,
    speed,
    secondsLeft: speed > 0 ? left / speed : undefined,
  };
}
