/** What several parts of the data path ask about a peer, or record for it. */
import { DiskState } from '../../contract/states';
import { isConnected } from '../facts/derived';
import { becomes } from '../facts/transitions';
import { type Connection, type PeerDevice, type Resource } from '../model/objects';
import { type SectorRange } from '../sector-range';
import { type PeerDeviceChange } from '../model/state-change';
import { bitOf, hasNode, NO_NODES } from '../node-mask';
import { type Scope } from '../scope';

/** Node ids as bits, as in the masks of a write. */
export const bitsOf = (peers: readonly { readonly peerNodeId: number }[]): number =>
  peers.reduce((mask, { peerNodeId }) => mask | bitOf(peerNodeId), 0);

export const connectedNodes = ({ connections }: Resource): number => bitsOf(connections.filter(isConnected));

export const isConnectedUpToDate = ({ now, connection }: PeerDevice): boolean =>
  now.pdsk === DiskState.UpToDate && isConnected(connection);

/** `scope`: that of the connection when the work began. */
export const isStillConnected = (connection: Connection, scope: Scope): boolean =>
  !scope.isOver && isConnected(connection);

export const becomesUpToDate = (peer: PeerDeviceChange): boolean =>
  becomes((side) => peer[side].pdsk === DiskState.UpToDate);

/** For a source that is not stable: its UUID packet names this node as a Primary that writes to it. */
export const namesAsPrimary = ({ uuids }: PeerDevice, nodeId: number): boolean =>
  hasNode(uuids?.nodeMask ?? NO_NODES, nodeId);

/** A write up to this position was sent to the peer, and is not durable there yet. */
export const hasUnflushedUpTo = ({ io }: Connection, dagtag: number): boolean =>
  (io.sentWrites.first()?.dagtag ?? Infinity) <= dagtag;

/** Does nothing without a disk, or if the peer has no bitmap slot. */
export function setOutOfSync({ device, bitmapSlot }: PeerDevice, { sector, sectors }: SectorRange): void {
  device.backing?.bitmap.setRange(bitmapSlot, sector, sectors);
}
