/** Connects take turns, since each is a two-phase commit of the whole cluster. */
import { StateCode } from '../../control/contract/codes';
import { type Resource } from '../model/objects';

/** Milliseconds in which all others have heard how a change ended. */
const TO_BE_HEARD = 5;
/**
 * Milliseconds that a node lets go by before it connects where others may want to, too: the one with the lowest id is heard by all others
 * before these begin. Hosts that start together would otherwise be in each other's way at each of hundreds of connects.
 */
export const ownTurn = ({ nodeId, twopc }: Resource): number =>
  (TO_BE_HEARD * (nodeId + 1)) << Math.min(4, twopc.conflicts);

/** No other connect begins before all have heard of the last one, and the later the more were in somebody's way. */
export function restAfterConnect(resource: Resource, code: number, rested: () => void): void {
  const { twopc, host } = resource;
  const { random, scheduler } = host.ports;
  twopc.conflicts = code === StateCode.ConcurrentStateChange ? Math.min(twopc.conflicts + 1, 6) : 0;
  const longest = (TO_BE_HEARD * resource.connections.length) << twopc.conflicts;
  const more = twopc.conflicts === 0 ? 0 : random.below(longest);
  twopc.rest?.cancel();
  twopc.rest = scheduler.after(TO_BE_HEARD + more, {
    onTimer: () => {
      twopc.rest = undefined;
      rested();
    },
  });
}
