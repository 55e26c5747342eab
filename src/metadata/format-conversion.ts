/*
 * From one superblock format to another (metadata.md 12). Only the superblock is translated; the caller computes the
 * new layout and looks after the bitmap. The activity log stays where it is.
 */
import { freshRecord, magicOf, type Format, type MetaRecord } from './meta-record';
import { type PeerSlot09 } from './superblock-09';
import { DEFAULT_BYTES_PER_BIT, DeviceFlag, PeerFlag } from './superblock-flags';

const STEPS: readonly Format[] = ['v07', 'v08', 'v09'];

export interface Conversion {
  readonly record: MetaRecord;
  /** What the reference says on standard output while converting. */
  readonly remarks: readonly string[];
}

/** Converts between v07, v08 and v09, in single steps; max-peers becomes 1. `keptPeer`: see `withOnlyPeer`. */
export function convertRecord(
  record: Readonly<MetaRecord>,
  from: Format,
  to: Format,
  keptPeer?: PeerSlot09,
): Conversion {
  const remarks: string[] = [];
  if (from === 'v07' || to === 'v07') remarks.push('Converting meta data...\n');
  let current: MetaRecord = { ...record };
  let at = STEPS.indexOf(from);
  const target = STEPS.indexOf(to);
  while (at < target) current = at++ === 0 ? from07to08(current) : from08to09(current);
  while (at > target) {
    if (at === 1) remarks.push('Conversion v08 -> v07 is BROKEN!\nBe prepared to manually intervene!\n');
    current = at-- === 2 ? withOnlyPeer(current, keptPeer) : from08to07(current);
  }
  return { record: { ...current, magic: magicOf(to) }, remarks };
}

function from07to08(record: MetaRecord): MetaRecord {
  const [flags = 0, human = 0, timeout = 0, connected = 0, arbitrary = 0] = record.counters;
  const current =
    (BigInt(human & 0xffff) << 48n) |
    (BigInt(timeout & 0xffff) << 32n) |
    (BigInt((connected + arbitrary) & 0xffff) << 16n) |
    0xbaben;
  const historyUuids = record.historyUuids.map((uuid, i) =>
    i < 2 ? BigInt.asUintN(64, current - BigInt(i + 1) * 0x10000n) : uuid,
  );
  const fresh = freshRecord('v08', 1);
  return { ...record, flags, currentUuid: current, historyUuids, peers: fresh.peers, deviceUuid: 0n };
}

/** The peer's node id is not known here, so every entry gets what v08 says of it. */
function from08to09(record: MetaRecord): MetaRecord {
  const { CONNECTED_IND, FULL_SYNC, PEER_OUT_DATED, PRIMARY_IND, CRASHED_PRIMARY } = DeviceFlag;
  let peerFlags = 0;
  if (record.flags & PEER_OUT_DATED) peerFlags |= PeerFlag.OUTDATED;
  if (record.flags & CONNECTED_IND) peerFlags |= PeerFlag.CONNECTED;
  if (record.flags & FULL_SYNC) peerFlags |= PeerFlag.FULL_SYNC;
  const bitmapUuid = record.peers[0]?.bitmapUuid ?? 0n;
  const { peers, features } = freshRecord('v09', 1);
  // DRBD 8.4 knows a crashed Primary by PRIMARY_IND alone.
  const crashed = record.flags & PRIMARY_IND ? CRASHED_PRIMARY : 0;
  return {
    ...record,
    flags: ((record.flags & ~(CONNECTED_IND | FULL_SYNC | PEER_OUT_DATED)) | crashed) >>> 0,
    peers: peers.map((peer) => ({ ...peer, bitmapUuid, flags: peerFlags })),
    nodeId: -1,
    bmMaxPeers: 1,
    members: 0n,
    features,
  };
}

const firstOther = ({ peers, nodeId }: Readonly<MetaRecord>): PeerSlot09 =>
  peers[nodeId === 0 ? 1 : 0] as PeerSlot09;

/** From v09 to v08. Without `chosen`, the peer is the first entry that is not the node's own. */
export function withOnlyPeer(record: MetaRecord, chosen: PeerSlot09 | undefined): MetaRecord {
  const peer = chosen ?? firstOther(record);
  let flags = record.flags;
  if (peer.flags & PeerFlag.CONNECTED) flags |= DeviceFlag.CONNECTED_IND;
  if (peer.flags & PeerFlag.OUTDATED) flags |= DeviceFlag.PEER_OUT_DATED;
  if (peer.flags & PeerFlag.FULL_SYNC) flags |= DeviceFlag.FULL_SYNC;
  return {
    ...record,
    flags: flags >>> 0,
    peers: record.peers.with(0, peer),
    bmMaxPeers: 1,
    bmBytesPerBit: DEFAULT_BYTES_PER_BIT,
  };
}

function from08to07(record: MetaRecord): MetaRecord {
  return { ...record, counters: [0, 0, 0, 0, 0], bmMaxPeers: 1 };
}
