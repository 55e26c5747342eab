/*
 * From one superblock format to another (metadata.md 12). Only the superblock is translated; the caller computes the
 * new layout and looks after the bitmap. The activity log stays where it is.
 */
import { freshRecord, magicOf, type Format, type MetaRecord } from './meta-record';
import { type PeerSlot09 } from './superblock-09';
import { DeviceFlag, PeerFlag } from './superblock-flags';

const STEPS: readonly Format[] = ['v07', 'v08', 'v09'];

export interface Conversion {
  readonly record: MetaRecord;
  /** What the reference says on standard output while converting. */
  readonly remarks: readonly string[];
}

/** Converts between v07, v08 and v09, in single steps; max-peers becomes 1. */
export function convertRecord(record: Readonly<MetaRecord>, from: Format, to: Format): Conversion {
  const remarks: string[] = [];
  if (from === 'v07' || to === 'v07') remarks.push('Converting meta data...\n');
  let current: MetaRecord = { ...record };
  let at = STEPS.indexOf(from);
  const target = STEPS.indexOf(to);
  while (at < target) current = at++ === 0 ? from07to08(current) : from08to09(current);
  while (at > target) {
    if (at === 1) remarks.push('Conversion v08 -> v07 is BROKEN!\nBe prepared to manually intervene!\n');
    current = at-- === 2 ? withOnlyPeer(current, onlyPeerOf(current)) : from08to07(current);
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

/**
 * The peer's node id is not known here. So its bitmap UUID becomes the day-0 UUID, with which any peer starts
 * (metadata.md 3), and both ids that drbdadm can derive are known to be outdated.
 */
function from08to09(record: MetaRecord): MetaRecord {
  const { CONNECTED_IND, FULL_SYNC, PEER_OUT_DATED } = DeviceFlag;
  const outdated = record.flags & PEER_OUT_DATED ? PeerFlag.OUTDATED : 0;
  let ofFirst = outdated;
  if (record.flags & CONNECTED_IND) ofFirst |= PeerFlag.CONNECTED;
  if (record.flags & FULL_SYNC) ofFirst |= PeerFlag.FULL_SYNC;
  const bitmapUuid = record.peers[0]?.bitmapUuid ?? 0n;
  const peers = freshRecord('v09', 1).peers.map((peer, nodeId) => ({
    ...peer,
    bitmapUuid,
    flags: [ofFirst, outdated][nodeId] ?? 0,
  }));
  return {
    ...record,
    flags: (record.flags & ~(CONNECTED_IND | FULL_SYNC | PEER_OUT_DATED)) >>> 0,
    peers,
    nodeId: -1,
    bmMaxPeers: 1,
    members: 0n,
  };
}

/** The entry that becomes the peer of v08: the one with a bitmap, or else the first that is not the node's own. */
export function onlyPeerOf(record: Readonly<MetaRecord>): PeerSlot09 {
  return record.peers.find(({ bitmapIndex }) => bitmapIndex >= 0) ?? firstOther(record);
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
  return { ...record, flags: flags >>> 0, peers: record.peers.with(0, peer), bmMaxPeers: 1 };
}

function from08to07(record: MetaRecord): MetaRecord {
  return { ...record, counters: [0, 0, 0, 0, 0], bmMaxPeers: 1 };
}
