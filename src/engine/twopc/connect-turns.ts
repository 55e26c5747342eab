/** Connects take turns, since each is a two-phase commit of the whole cluster. */
import { StateCode } from '../../contract/codes';
import { type Resource } from '../model/objects';

/** Milliseconds until all other nodes have received the result of a change. */
const TO_BE_HEARD = 5;
/**
 * Milliseconds that a node waits before a connect that may collide with others: the prepare of the lowest node id arrives before the others
 * begin. Otherwise hosts that start together would collide at each of hundreds of connects.
 */
export const ownTurn = ({ nodeId, twopc }: Resource): number =>
  (TO_BE_HEARD * (nodeId + 1)) << Math.min(4, twopc.conflicts);

/** Delays the next connect until all nodes have the result of the last one, and longer after each collision. */
export function restAfterConnect(resource: Resource, code: number, rested: () => void): void {
  const { twopc, host } = resource;
  const { random } = host.ports;
  twopc.conflicts = code === StateCode.ConcurrentStateChange ? Math.min(twopc.conflicts + 1, 6) : 0;
  const longest = (TO_BE_HEARD * resource.connections.length) << twopc.conflicts;
  const more = twopc.conflicts === 0 ? 0 : random.below(longest);
  twopc.rest?.cancel();
  twopc.rest = resource.after(TO_BE_HEARD + more, () => {
    twopc.rest = undefined;
    rested();
  });
}
