/**
 * Whether a resource still has the very data that its users saw last under the previous daemon. It is shown every state
 * from the attach on; the first doubt is final.
 */
import { type ResourceFacts } from '../../control/contract/refusals';
import {
  type DeviceSnapshot,
  fromHex64,
  type Hex64,
  type ResourceSnapshot,
} from '../../control/contract/snapshot';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { DeviceFlag } from '../../metadata/superblock-flags';

/** The lowest bit only tells the role. */
const isSameUuid = (one: Hex64 | undefined, other: Hex64 | undefined): boolean =>
  one !== undefined && other !== undefined && fromHex64(one) >> 1n === fromHex64(other) >> 1n;

/** The record may be a little older than the crash: a Primary creates a new current UUID when it loses a peer. */
function isDiskOf(before: DeviceSnapshot, now: DeviceSnapshot, bitmapUuids: readonly Hex64[]): boolean {
  const recorded = before.statistics?.currentUuid;
  if (now.disk?.backingDevice !== before.disk?.backingDevice || now.statistics === undefined) return false;
  const { currentUuid, diskFlags, historyUuids } = now.statistics;
  if (isSameUuid(recorded, currentUuid)) return true;
  const wasPrimaryLast = (diskFlags & DeviceFlag.CRASHED_PRIMARY) !== 0;
  return wasPrimaryLast && [...bitmapUuids, ...historyUuids].some((uuid) => isSameUuid(recorded, uuid));
}

export class SameData {
  /** Why the data may be others. */
  doubt: string | undefined;
  /** Each minor as it was right after the attach. */
  private readonly attached = new Map<number, DeviceSnapshot>();

  constructor(private readonly before: ResourceSnapshot) {}

  get isAttached(): boolean {
    return this.attached.size === this.before.devices.length;
  }
  look(now: ResourceSnapshot, facts: ResourceFacts): void {
    const rival = now.connections.find(({ info }) => info.role === Role.Primary);
    if (rival !== undefined) this.doubt ??= `${rival.name || 'a peer'} was promoted meanwhile`;
    if (facts.connections.some(({ refusal }) => ['split-brain', 'unrelated-data'].includes(refusal.kind)))
      this.doubt ??= 'a peer has different data';
    for (const before of this.before.devices) this.doubt ??= this.doubtOf(before, now, facts);
  }
  private doubtOf(
    before: DeviceSnapshot,
    resource: ResourceSnapshot,
    facts: ResourceFacts,
  ): string | undefined {
    const now = resource.devices.find(({ minor }) => minor === before.minor);
    const first = this.attached.get(before.minor);
    if (now === undefined || now.info.disk <= DiskState.Negotiating)
      return first && `minor ${before.minor} has lost its disk`;
    if (now.info.disk < DiskState.Consistent) return 'a peer has newer data';
    if (first === undefined) {
      this.attached.set(before.minor, now);
      const bitmapUuids = facts.volumes.find(({ volume }) => volume === now.volume)?.bitmapUuids ?? [];
      return isDiskOf(before, now, bitmapUuids)
        ? undefined
        : `the disk of minor ${before.minor} has different data`;
    }
    if (now.statistics?.written !== first.statistics?.written) return 'its disk was written to meanwhile';
    // Only its own promotion may give it another current UUID.
    const isKept = isSameUuid(now.statistics?.currentUuid, first.statistics?.currentUuid);
    return isKept || resource.info.role === Role.Primary ? undefined : 'a peer has newer data';
  }

  /** Peers that have not compared their data with ours yet, of those that were connected, or at least looked for. */
  missingPeers(now: ResourceSnapshot, were: 'connected' | 'wanted' = 'connected'): readonly string[] {
    const isBack = (node: number): boolean =>
      now.connections.some(
        ({ peerNodeId, info, peerDevices }) =>
          peerNodeId === node &&
          info.connection === ConnectionState.Connected &&
          peerDevices.every((peer) => peer.info.replication !== ReplicationState.Off),
      );
    const least = were === 'connected' ? ConnectionState.Connected : ConnectionState.Unconnected;
    return this.before.connections
      .filter(({ info, peerNodeId }) => info.connection >= least && !isBack(peerNodeId))
      .map(({ name, peerNodeId }) => name || `node ${peerNodeId}`);
  }
}
