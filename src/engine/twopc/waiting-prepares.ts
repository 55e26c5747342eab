/** Changes of a peer that are looked at a moment later. Nothing that it sends overtakes them. */
import { ConnectionState, Role } from '../../control/contract/states';
import { isOpenReadOnly } from '../facts/derived';
import { changedField } from '../model/change-words';
import { type Connection, type Resource } from '../model/objects';
import { type Prepare } from '../model/twopc-state';
import { whenStateOrAfter } from '../model/waiters';
import { askToRetry, onPrepare } from './participant';

export function onPrepareInTurn(from: Connection, packet: Prepare): void {
  const { resource } = from;
  const { lookAtOpeners } = resource.host.settings;
  if (lookAtOpeners !== undefined && leavesPrimary(from, packet))
    lookAtOpeners(putOff(from, () => (resource.demotions > 0 ? askToRetry : onPrepare)(from, packet)));
  else if (isKeptOutByReaders(from, packet))
    whenStateOrAfter(
      resource,
      resource.options.autoPromoteTimeout * 100,
      () => !hasReaders(resource),
      putOff(from, () => onPrepare(from, packet)),
    );
  else if (overtakesVerdict(from, packet))
    afterVerdict(
      from,
      putOff(from, () => onPrepare(from, packet)),
    );
  else onPrepare(from, packet);
}

/** Returns what goes on with `action`, unless the connection has ended by then. */
function putOff(from: Connection, action: () => void): () => void {
  const { link, resource } = from;
  const { generation } = link;
  link.pauseData();
  return () => {
    if (generation !== link.generation) return;
    action();
    resource.host.actions.resumeReading(from);
  };
}

/**
 * A node that leaves a Primary turns Outdated, and sets the bits of writes that have had no peer ack. Right after the
 * last close, or `umount`, that must not depend on whether we have noticed the close: peer ack and demotion come first,
 * as with the kernel module, where they are a part of it.
 */
const leavesPrimary = ({ resource }: Connection, packet: Prepare): boolean =>
  resource.now.role === Role.Primary &&
  packet.targetNodeId === resource.nodeId &&
  changedField(packet, 'conn') === ConnectionState.Disconnecting;

const hasReaders = ({ devices }: Resource): boolean => devices.some(isOpenReadOnly);

/** A peer is to be promoted. Most readers are about to close, as udev, or have closed unnoticed (engine.md 7.3). */
function isKeptOutByReaders({ resource }: Connection, packet: Prepare): boolean {
  if (changedField(packet, 'role') !== Role.Primary || changedField(packet, 'conn') !== undefined)
    return false;
  const initiator = resource.connectionTo(packet.initiatorNodeId);
  if (initiator?.now.cstate !== ConnectionState.Connected || initiator.options.allowTwoPrimaries)
    return false;
  return resource.now.role === Role.Secondary && !resource.now.failIo && hasReaders(resource);
}

/** A host connects with us, and the end of its last change is still on its way by another one. No writes wait behind that. */
function overtakesVerdict(from: Connection, packet: Prepare): boolean {
  const running = from.resource.twopc.remote;
  if (
    running === undefined ||
    from.now.cstate === ConnectionState.Connected ||
    running.parents.includes(from)
  )
    return false;
  return running.packet.initiatorNodeId === packet.initiatorNodeId && running.packet.tid !== packet.tid;
}

/** Or after a twentieth of twopc-timeout. */
function afterVerdict({ resource }: Connection, goOn: () => void): void {
  const { scheduler } = resource.host.ports;
  let waits = true;
  const end = (): void => {
    if (waits) scheduler.soon({ run: goOn });
    waits = false;
    timer.cancel();
  };
  const timer = scheduler.after(resource.options.twopcTimeout * 5, { onTimer: end });
  resource.twopc.remoteEndWaiters.push(end);
}
