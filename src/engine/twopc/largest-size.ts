/** How large a device may become, by the answers to a resize (engine.md 7.5). */
import { DDS } from '../../wire/packets';
import { misses, roomOnDetachedDisks } from '../facts/device-size';
import { logLine } from '../model/object-log';
import { type ClusterOutcome, type ResizePlan } from '../model/twopc-state';

/**
 * A known disk that no node reached may be too small to grow, unless the operator overrides that (9.9). A node that replied while diskless
 * may attach its disk again.
 */
export function largestSize({ device, ddsFlags }: ResizePlan, outcome: ClusterOutcome): number {
  const answered = Number(outcome.weakNodes);
  const bold = (ddsFlags & DDS.ASSUME_UNCONNECTED_PEER_HAS_SPACE) !== 0;
  const maximum = bold ? answered : Math.min(answered, Math.max(device.size, roomOnDetachedDisks(device)));
  const { backing } = device;
  if (backing === undefined || !misses(device, backing, outcome.reachable)) return maximum;
  if (bold && maximum > device.size) logLine(device, 'warning', 'Resize forced while not fully connected!');
  return bold || device.size === 0 ? maximum : Math.min(device.size, maximum);
}
