/** What `drbdadm why` needs beyond the status: the refusals that still apply, and the slots of the meta-data. */
import {
  type ConnectionRefusal,
  type DeviceRefusal,
  type OtherSectorSize,
  type ResourceFacts,
  type VolumeFacts,
} from '../../contract/refusals';
import { fromHex64, toHex64 } from '../../contract/snapshot';
import { ConnectionState, DiskState, ReplicationState } from '../../contract/states';
import { awaitedSince } from '../data/writes/request-timer';
import { peerSlotsOf } from '../facts/data-trust';
import { isOpenReadOnly } from '../facts/derived';
import { logicalBlockSize } from '../facts/device-limits';
import { KNOWN_NODE } from '../facts/quorum-view';
import { differingBlocks } from '../facts/verify-choice';
import { sameUuid } from '../model/lineage';
import { type Connection, type Device, type Resource } from '../model/objects';
import { type SectorRange } from '../sector-range';
import { nodesIn, nodesWhere } from '../node-mask';
import { dueResyncs } from '../reconcile/due-resyncs';
import { unagreedVoters } from '../facts/voters';
import { isByConfiguration, seatOf } from '../../contract/membership';

function hasDataOf(device: Device | undefined, uuid: bigint): boolean {
  const superblock = device?.backing?.superblock;
  if (superblock === undefined) return false;
  const known = [superblock.currentUuid, ...superblock.peers.map(({ bitmapUuid }) => bitmapUuid)];
  return known.some((one) => sameUuid(one, uuid));
}

function stillHolds(resource: Resource, refusal: ConnectionRefusal): boolean {
  switch (refusal.kind) {
    case 'split-brain':
    case 'unrelated-data':
      return !hasDataOf(resource.volume(refusal.volume), fromHex64(refusal.peerUuid));
    case 'primary-is-older':
    case 'peer-lacks-writes':
    case 'two-primaries':
      return resource.isPrimary;
    case 'held-open':
      return resource.devices.some(isOpenReadOnly);
    case 'not-exposed-data':
    case 'behind-lost-primary':
      return resource.volume(refusal.volume)?.now.disk !== DiskState.UpToDate;
    default:
      return true;
  }
}

const mayVote = ({ vote }: Device, node: number): boolean =>
  vote.membership.sets.some((set) => isByConfiguration(set) || seatOf(set, node) !== 'none');

const holdsForDevice = ({ now, size }: Device, refusal: DeviceRefusal): boolean =>
  'size' in refusal ? size === refusal.size : now.disk !== DiskState.UpToDate;

function otherSectorSizes(device: Device): readonly OtherSectorSize[] {
  const own = logicalBlockSize(device);
  return device.peerDevices
    .filter(
      ({ now, sizes }) => now.repl > ReplicationState.Off && sizes.blockSize > 0 && sizes.blockSize !== own,
    )
    .map(({ peerNodeId, sizes }) => ({ peerNodeId, own, theirs: sizes.blockSize }));
}

const inBytes = ({ sector, sectors }: SectorRange) => ({ offset: sector * 512, length: sectors * 512 });

function volumeFacts(device: Device): VolumeFacts {
  const { resource, refusal } = device;
  const slots = peerSlotsOf(device);
  const known = nodesIn(nodesWhere(slots, ({ flags }) => (flags & KNOWN_NODE) !== 0));
  const differingNodes = device.peerDevices.filter(differingBlocks).map(({ peerNodeId }) => peerNodeId);
  const badBlocks = (device.backing?.bad.ranges() ?? []).map(inBytes);
  const pendingVoters = unagreedVoters(device);
  const { badRead } = device.io;
  const sectorSizes = device.backing === undefined ? [] : otherSectorSizes(device);
  const { read, write, flush } = device.io.latency;
  return {
    volume: device.vnr,
    ...(refusal !== undefined && holdsForDevice(device, refusal) && { refusal }),
    bitmapUuids: [...new Set(slots.map(({ bitmapUuid }) => bitmapUuid))].filter(Boolean).map(toHex64),
    unconfiguredNodes: known.filter(
      (node) => node !== resource.nodeId && !resource.connectionTo(node) && mayVote(device, node),
    ),
    ...(pendingVoters.length > 0 && { pendingVoters }),
    isResyncDue: dueResyncs(device).some(
      ({ kind }) => kind === 'bits-as-source' || kind === 'bits-as-target',
    ),
    ...(differingNodes.length > 0 && { differingNodes }),
    ...(badBlocks.length > 0 && { badBlocks }),
    ...(badRead && { badRead: inBytes(badRead) }),
    ...(sectorSizes.length > 0 && { otherSectorSizes: sectorSizes }),
    latency: { read: read.totals, write: write.totals, flush: flush.totals },
    diskWait: Math.floor(device.io.diskWatch?.longestWait ?? 0),
    ...(device.io.diskWatch?.isOutOfRoom === true && { isOutOfRoom: true }),
  };
}

const isAttempting = ({ now }: Connection): boolean =>
  now.cstate !== ConnectionState.StandAlone && now.cstate !== ConnectionState.Connected;

const waitFor = (peer: Connection): number => Math.floor(peer.resource.time - awaitedSince(peer));

export const resourceFacts = (resource: Resource): ResourceFacts => ({
  name: resource.name,
  ...(resource.violation !== undefined && { violation: resource.violation }),
  volumes: resource.devices.map(volumeFacts),
  connections: resource.connections.flatMap(({ peerNodeId, refusal }) =>
    refusal !== undefined && stillHolds(resource, refusal) ? [{ peerNodeId, refusal }] : [],
  ),
  attempts: resource.connections
    .filter((peer) => isAttempting(peer) && (peer.dryRun || peer.discardMyData))
    .map(({ peerNodeId, dryRun, discardMyData }) => ({ peerNodeId, tentative: dryRun, discardMyData })),
  peerWaits: resource.connections
    .filter(({ now }) => now.cstate === ConnectionState.Connected)
    .map((peer) => ({ peerNodeId: peer.peerNodeId, milliseconds: waitFor(peer) }))
    .filter(({ milliseconds }) => milliseconds > 0),
});
