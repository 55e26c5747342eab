/**
 * Who leaves a Primary turns Outdated. Right after the last close, or `umount`, that must not depend on whether we have noticed it: the
 * demotion comes first, as with the kernel module, where it is a part of the close.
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
  const isPromotedByOpen = resource.now.role === Role.Primary && !resource.explicitPrimary;
  if (lookAtOpeners === undefined || !leavesUs || !isPromotedByOpen) return onPrepare(from, packet);
  const { generation } = link;
  link.pauseData();
  lookAtOpeners(() => {
    if (generation !== link.generation) return;
    if (resource.demotions > 0) askToRetry(from, packet);
    else onPrepare(from, packet);
    resource.host.peerActions.resumeReading(from);
  });
}
