/** A requested change as the coordinator sees it: how to edit the state, and what to send to the peers. */
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { isBitmapExchange, isStartingSync } from '../facts/derived';
import { changedField, type ChangeWord, changeWord } from '../model/change-words';
import { type Connection, type Device, type PeerDevice, type Resource } from '../model/objects';
import { type ClusterChange } from '../model/twopc-state';

/** An attach or a detach. */
export const diskChange = (device: Device, disk: DiskState, tag: string): ClusterChange => ({
  kind: 'change',
  options: { tag, verbose: true },
  volume: device.vnr,
  edit: () => void (device.next.disk = disk),
  word: () => changeWord({ disk }),
});

/** Is this change, just edited into `next`, one that the cluster must agree to (engine.md 7.1)? */
export function isClusterWide(resource: Resource, change: ClusterChange): boolean {
  if (change.options.hard) return false;
  if (change.kind === 'empty' || change.kind === 'primary-resume') return true;
  if (resource.next.role !== resource.now.role) return true;
  if (resource.connections.some(connectsOrDisconnects)) return true;
  return resource.devices.some(
    (device) =>
      isDiskClusterWide(device) || device.peerDevices.some((peer) => isReplicationClusterWide(peer, change)),
  );
}

const connectsOrDisconnects = ({ now, next }: Connection): boolean =>
  (now.cstate === ConnectionState.Connecting && next.cstate === ConnectionState.Connected) ||
  (now.cstate === ConnectionState.Connected && next.cstate === ConnectionState.Disconnecting);

function isDiskClusterWide({ now, next, peerDevices }: Device): boolean {
  if (now.disk === DiskState.Attaching && next.disk === DiskState.Negotiating)
    return peerDevices.some(
      (peer) =>
        peer.connection.now.cstate === ConnectionState.Connected && peer.now.pdsk > DiskState.Diskless,
    );
  const detaches = now.disk !== DiskState.Detaching && next.disk === DiskState.Detaching;
  return detaches && peerDevices.some((peer) => peer.now.repl >= ReplicationState.Established);
}

function isReplicationClusterWide({ now, next }: PeerDevice, { bitmapClusterWide }: ClusterChange): boolean {
  if (now.repl === next.repl) return false;
  if (isStartingSync(next.repl)) return now.repl >= ReplicationState.Established;
  if (isBitmapExchange(next.repl)) return bitmapClusterWide === true;
  const endsOrVerifies = next.repl === ReplicationState.Off || next.repl === ReplicationState.VerifyS;
  return endsOrVerifies && now.repl === ReplicationState.Established;
}

/** COMMIT is sent before the change is made here (engine.md 7.2 step 10). */
export function localLast(change: ClusterChange, word: ChangeWord): boolean {
  if (change.kind === 'disconnect' || change.kind === 'primary-resume') return true;
  if (changedField(word, 'role') === Role.Secondary && change.kind !== 'connect') return true;
  const disk = changedField(word, 'disk');
  if (disk !== undefined && changedField(word, 'role') !== Role.Primary) return true;
  const conn = changedField(word, 'conn');
  return conn === ReplicationState.WFBitMapS || conn === ReplicationState.VerifyS;
}
