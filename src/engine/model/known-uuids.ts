/** What a device knows of its own and other nodes' UUIDs beyond its meta-data. It lasts as long as the daemon. */
import { complement, NO_NODES, type NodeMask } from '../node-mask';

export class KnownUuids {
  exposedUuidPredecessor = 0n;
  /** Without a disk: the last UUID under which a write completed, and those created since. See uuid/unused-uuids.ts. */
  unusedUuids: readonly bigint[] = [];
  /** The current UUID of the disk that this device had last; 0 = none. */
  lastDiskUuid = 0n;
  /** Under quorum: the UUID that this Secondary exposed before it attached a disk that does not know it. 0 once that disk is UpToDate. */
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
  /** Nodes that get blocks of a later UUID than their bitmap's basis, but may not have taken that UUID (out-of-sync/bitmap-basis.ts). */
  servedAsTarget: NodeMask = NO_NODES;
  /**
   * Nodes that may have met third nodes since their bitmap UUID was set. If such a node is in sync with a third node
   * that got all our writes, it need not have them all.
   */
  mayHaveMetOthers: NodeMask = complement(NO_NODES);
}
