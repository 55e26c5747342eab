/** What is known of UUIDs beyond the meta-data and the last packets: one record for a device, one for each peer. It outlasts connections. */
import { type Membership } from '../../contract/membership';
import { complement, NO_NODES, type NodeMask } from '../node-mask';

export class KnownUuids {
  /** What a peer may have until it stores the UUID that we last created without a disk; oldest first. */
  exposedUuidPredecessors: readonly bigint[] = [];
  /** Without a disk: the last UUID under which a write completed, and those created since. See uuid/unused-uuids.ts. */
  unusedUuids: readonly bigint[] = [];
  /** This Primary has been without an UpToDate disk of its own at some time since its promotion. */
  hasUsedPeersData = false;
  /** Connected voters have yet to compare the UUIDs of the disk that we have attached (admin/await-voters.ts). */
  awaitsVoters = false;
  /** The change of the membership for which a two-phase commit is under way. */
  completingMembership: Membership | undefined;
  /** The current UUID of the disk that this device had last; 0 = none. */
  lastDiskUuid = 0n;
  /** Under quorum: the UUID of our vote, else the exposed one, if this Secondary has attached a disk that lacks it. 0 once that disk is UpToDate. */
  followedUuid = 0n;
  /** The current UUID of the UpToDate disk that a Primary has lost, until a write completes without it, or may on another node; 0 = none. */
  lostDiskUuid = 0n;
  /**
   * A UUID that only our disk may have, and under which no write has completed: its superblock could not be written, or
   * the disk was detached before a peer had it.
   */
  unannouncedUuid: { readonly uuid: bigint; readonly predecessor: bigint } | undefined;
  /**
   * Nodes that may have our current UUID although their bitmap UUID is older. They were connected when this host
   * stopped, so the end of a resync may be missing from the meta-data; or they left before they confirmed the UUID; or
   * they are Primary without data of their own.
   */
  mayBeOnCurrent: NodeMask = NO_NODES;
  /** Nodes that have refused a write and shown no sign of recovery since: further refusals need no new UUID. */
  keepRefusing: NodeMask = NO_NODES;
  /** Nodes that get blocks of a later UUID than their bitmap's basis, but may not have taken that UUID (out-of-sync/bitmap-basis.ts). */
  servedAsTarget: NodeMask = NO_NODES;
  /** Nodes that have been members since their bitmap UUID was set, and may have got writes or a resync under that UUID. */
  mayHaveMetOthers: NodeMask = complement(NO_NODES);
}

export class KnownPeerUuids {
  /** The current UUID that the peer last reported for its disk, and the one before. */
  reportedUuid = { uuid: 0n, former: 0n, since: 0 };
  /** The peer was lost while we `assumed` a UUID that it may not have stored (uuid/unstored-uuid.ts). */
  unstoredUuid: { readonly assumed: bigint; readonly stored: bigint } | undefined;
  /** The UUID of writes that the peer had acknowledged, but not flushed, when it was lost; 0: there were none. */
  unflushedUuid = 0n;
  /** What the peer had reported before its last P_CURRENT_UUID named another UUID; 0 = nothing. */
  formerExposedUuid = 0n;
  /** The UUID that we were resyncing the peer to when the connection was lost; else 0. */
  mayHaveReached = 0n;
  /** Our current UUID when it was decided that we are the peer's sync target, and when that resync began. */
  handshakeUuid = 0n;
  rsStartUuid = 0n;
}
