/** Prepares of a peer that have to wait a moment. Reading pauses meanwhile, so no later packet overtakes them. */
import { ConnectionState, Role } from '../../contract/states';
import { isOpenReadOnly } from '../facts/derived';
import { changedField } from '../model/change-words';
import { type Connection, type Resource } from '../model/objects';
import { pauseReading } from '../model/packet-handler';
import { type Prepare } from '../model/twopc-state';
import { whenRemoteEnds, whenStateOrAfter } from '../model/waiters';
import { askToRetry, onPrepare } from './participant';

export function onPrepareInTurn(from: Connection, packet: Prepare): void {
  const { resource } = from;
  const { lookAtOpeners } = resource.host.settings;
  const prepare = (): void => onPrepare(from, packet);
  if (lookAtOpeners !== undefined && leavesPrimary(from, packet))
    lookAtOpeners(
      putOff(from, () => (resource.demotions > 0 ? askToRetry(from, packet) : prepare())),
      resource.name,
    );
  else if (isKeptOutByReaders(from, packet)) {
    const patience = resource.options.autoPromoteTimeout * 100;
    whenStateOrAfter(resource, patience, () => !hasReaders(resource), putOff(from, prepare));
  } else if (overtakesVerdict(from, packet)) {
    const run = putOff(from, prepare);
    // A twentieth of twopc-timeout.
    whenRemoteEnds(resource, resource.options.twopcTimeout * 5, () => resource.soon(run));
  } else prepare();
}

/** Pauses reading. Returns a function that runs `action` and resumes, unless the connection has ended by then. */
function putOff(from: Connection, action: () => void): () => void {
  const unlessEnded = from.link.streams.guard(action);
  const readOn = pauseReading(from);
  return () => {
    unlessEnded();
    readOn();
  };
}

/**
 * A node that leaves a Primary becomes Outdated, and sets the bits of writes without a peer ack. Right after the last close or `umount`,
 * the result must not depend on whether we have noticed the close. So peer ack and demotion come first, as in the kernel module, where they
 * are part of the close.
 */
const leavesPrimary = ({ resource }: Connection, packet: Prepare): boolean =>
  resource.isPrimary &&
  packet.targetNodeId === resource.nodeId &&
  changedField(packet, 'conn') === ConnectionState.Disconnecting;

const hasReaders = ({ devices }: Resource): boolean => devices.some(isOpenReadOnly);

/** A peer is to be promoted while we are open read-only. Most readers, such as udev, close soon or have closed unnoticed (engine.md 7.3). */
function isKeptOutByReaders({ resource }: Connection, packet: Prepare): boolean {
  if (changedField(packet, 'role') !== Role.Primary || changedField(packet, 'conn') !== undefined)
    return false;
  const initiator = resource.connectionTo(packet.initiatorNodeId);
  if (initiator?.now.cstate !== ConnectionState.Connected || initiator.options.allowTwoPrimaries)
    return false;
  return resource.now.role === Role.Secondary && !resource.now.failIo && hasReaders(resource);
}

/** A node connects to us while the verdict of its last change is still travelling through another node. Waiting for it delays no writes. */
function overtakesVerdict(from: Connection, packet: Prepare): boolean {
  const running = from.resource.twopc.remote;
  if (running === undefined || from.now.cstate === ConnectionState.Connected) return false;
  const { initiatorNodeId, tid } = running.packet;
  return !running.parents.includes(from) && initiatorNodeId === packet.initiatorNodeId && tid !== packet.tid;
}
