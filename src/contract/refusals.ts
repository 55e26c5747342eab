/**
 * Why the engine refused, declined or dropped something, with the facts, and what else `drbdadm why` needs that DRBD's
 * status does not show. Sizes are in sectors.
 */
import { type Latency, type Operation } from './latency';
import { type Hex64 } from './snapshot';

/** The facts of each kind of reason; the JSON Schema is made from this table. */
export const connectionRefusals = {
  'cannot-listen': { text: 'text' },
  tls: { text: 'text' },
  /** The peer has encrypted before, and now cannot. */
  'clear-text': { resource: 'text', nodeId: 'number' },
  'protocol-version': { text: 'text' },
  /** The peer is DRBD 8.4, which cannot do what the resource needs. */
  drbd84: { text: 'text', remedy: 'text' },
  'peer-node-id': { presented: 'number', configured: 'number' },
  'own-node-id': { expected: 'number', configured: 'number' },
  'wrong-secret': {},
  'authentication-setup': {},
  setting: { option: 'text' },
  'no-bitmap-slot': { volume: 'number', available: 'number', needed: 'number' },
  'client-has-disk': { volume: 'number' },
  'peer-disk-too-small': { volume: 'number', available: 'number', needed: 'number' },
  'own-disk-too-small': { volume: 'number', available: 'number', needed: 'number' },
  'split-brain': { volume: 'number', peerUuid: 'text' },
  'unrelated-data': { volume: 'number', peerUuid: 'text' },
  /** The peer has newer data, which a Primary cannot take over. */
  'primary-is-older': { volume: 'number' },
  /** This node has no good disk, and the peer's is not of the data generation that it has exposed. */
  'not-exposed-data': { volume: 'number' },
  'peer-lacks-writes': { volume: 'number' },
  /** This node has voted for a Primary that is lost, and the peer lacks what that one wrote. */
  'behind-lost-primary': { volume: 'number' },
  /** This node's disk is older than the peer has seen it, and the peer has no disk that certainly replaces it. */
  'disk-set-back': { volume: 'number' },
  'two-primaries': {},
  /** A program reads the device on this Secondary, and the other side has a Primary. */
  'held-open': {},
  'dry-run': {},
  'peer-fault': { text: 'text' },
  'state-refused': { code: 'number' },
  'refused-by-peer': {},
  /** before-resync-target or before-resync-source. */
  'resync-handler': { handler: 'text', exitCode: 'number' },
  /** on-congestion disconnect. */
  congestion: {},
} as const;

export const deviceRefusals = {
  'disk-error': { place: 'text' },
  /** `paths`: the disk, or with external meta-data the two that it may be. */
  'disk-full': { paths: 'text' },
  /** The disk was given up, because a request had waited for so long. */
  'disk-timeout': { milliseconds: 'number' },
  'attach-refused': { code: 'number', text: 'text' },
  /** `absent`: a node with a disk was not reached, so its size is not known. */
  'resize-limited': { size: 'number', possible: 'number', absent: 'flag' },
  /** The external meta-data have no room for the bitmap of a larger device. */
  'meta-disk-too-small': { size: 'number', possible: 'number' },
} as const;

interface FactTypes {
  readonly text: string;
  readonly number: number;
  readonly flag: boolean;
}
export type RefusalTable = Readonly<Record<string, Readonly<Record<string, keyof FactTypes>>>>;
type RefusalOf<Table extends RefusalTable> = {
  [Kind in keyof Table]: { readonly kind: Kind } & {
    readonly [Fact in keyof Table[Kind]]: FactTypes[Table[Kind][Fact]];
  };
}[keyof Table];

export type ConnectionRefusal = RefusalOf<typeof connectionRefusals>;
export type DeviceRefusal = RefusalOf<typeof deviceRefusals>;

/** A connected peer with a disk, whose device has other sectors than ours. Bytes. */
export interface OtherSectorSize {
  readonly peerNodeId: number;
  readonly own: number;
  readonly theirs: number;
}

export interface BlockDeviceFacts {
  /** Full path. */
  readonly node: string;
  /** `ublk` or `loop`. */
  readonly driver: string;
  /** It is smaller than the volume, and cannot grow while it is in use. */
  readonly growsWhenClosed?: boolean;
}

export interface MissingBlockDevice {
  readonly node: string;
  readonly reason: string;
  /** False: this host can make none, and the daemon has not tried. */
  readonly hasFailed: boolean;
}

export interface VolumeFacts {
  readonly volume: number;
  readonly refusal?: DeviceRefusal;
  /** Of all slots in the meta-data, configured or not. */
  readonly bitmapUuids: readonly Hex64[];
  /** Node ids that the meta-data count as voters, and that no connection is configured for. */
  readonly unconfiguredNodes: readonly number[];
  /** Node ids that vote otherwise than this node is configured, because the members have not agreed to that change. */
  readonly pendingVoters?: readonly number[];
  /** Out-of-sync bits towards a connected peer, for which a resync is about to start by itself. */
  readonly isResyncDue?: boolean;
  /** Node ids of the peers whose disks a verify has found different. */
  readonly differingNodes?: readonly number[];
  /** Bytes that this node's disk cannot give, and that no peer had a copy of; ascending, and the first 1024 ranges at most. */
  readonly badBlocks?: readonly { readonly offset: number; readonly length: number }[];
  /** Without a disk: the bytes of the last read that met a bad block on every peer, while nothing has changed there. */
  readonly badRead?: { readonly offset: number; readonly length: number };
  readonly otherSectorSizes?: readonly OtherSectorSize[];
  /** Milliseconds for which the oldest request to the disk has been under way. */
  readonly diskWait?: number;
  readonly latency?: Readonly<Record<Operation, Latency>>;
  /** It waits because the file system that holds the disk is full. */
  readonly isOutOfRoom?: boolean;
  readonly blockDevice?: BlockDeviceFacts;
  readonly missingBlockDevice?: MissingBlockDevice;
}

/** A `connect` with one of these flags, whose handshake has not ended yet. */
export interface ConnectAttemptFacts {
  readonly peerNodeId: number;
  readonly tentative: boolean;
  readonly discardMyData: boolean;
}

/** A certificate that this node shows, or the authority that has signed it. Milliseconds since 1970. */
export interface CertificateFacts {
  readonly file: string;
  readonly from: number;
  readonly until: number;
}

/** Only reasons whose cause has not ended, as far as this node can tell. */
export interface ResourceFacts {
  readonly name: string;
  /** The engine has stopped the resource, because it found this invariant broken. */
  readonly violation?: string;
  /** Why its votes for quorum are not stored, or were not read. */
  readonly voteProblem?: string;
  readonly certificates?: readonly CertificateFacts[];
  readonly volumes: readonly VolumeFacts[];
  readonly connections: readonly { readonly peerNodeId: number; readonly refusal: ConnectionRefusal }[];
  readonly attempts?: readonly ConnectAttemptFacts[];
  /** Connected peers that owe an answer, with the age of the oldest such request. */
  readonly peerWaits?: readonly { readonly peerNodeId: number; readonly milliseconds: number }[];
}
