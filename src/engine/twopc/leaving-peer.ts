/**
 * Who leaves a Primary turns Outdated, and marks what has had no peer ack. Right after the last close, or `umount`, that must not depend on
 * whether we have noticed it: peer ack and demotion come first, as with the kernel module, where they are a part of the close.
 */
import { ConnectionState, Role } from '../../control/contract/states';
import { type Connection } from '../objects';
import { changedField } from './change-words';
import { askToRetry, onPrepare, type Prepare } from './participant';

export function onPrepareWithOpenersKnown(from: Connection, packet: Prepare): void {
  const { resource, link } = from;
  const { lookAtOpeners } = resource.host.settings;
  const leavesUs =
    packet.targetNodeId === resource.nodeId && changedField(packet, 'conn') === ConnectionState.Disconnecting;
  if (lookAtOpeners === undefined || !leavesUs || resource.now.role !== Role.Primary)
    return onPrepare(from, packet);
  const { generation } = link;
  link.pauseData();
  lookAtOpeners(() => {
    if (generation !== link.generation) return;
    if (resource.demotions > 0) askToRetry(from, packet);
    else onPrepare(from, packet);
    resource.host.peerActions.resumeReading(from);
  });
}
