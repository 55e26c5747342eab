/** Which of a device's peers are connected, and have a disk. */
import { DiskState, ReplicationState } from '../../contract/states';
import { type Device, type PeerDevice } from '../model/objects';

export const establishedPeers = ({ peerDevices }: Device): PeerDevice[] =>
  peerDevices.filter(({ now }) => now.repl >= ReplicationState.Established);

/** The peer is connected and not Diskless; its disk may still be attaching, or have failed. */
export const isDiskful = ({ now }: PeerDevice): boolean =>
  now.repl >= ReplicationState.Established && now.pdsk > DiskState.Diskless;

export const otherDiskfulPeers = (peer: PeerDevice): PeerDevice[] =>
  peer.device.peerDevices.filter((other) => other !== peer && isDiskful(other));

export const bothHaveDisks = (disk: DiskState, pdsk: DiskState): boolean =>
  disk >= DiskState.Inconsistent && pdsk >= DiskState.Inconsistent;
