/**
 * The object tree of a DRBD host and its state (engine.md section 1). Each object holds `now`, the committed state,
 * and `next`, the candidate of the one open transaction; outside a transaction both are equal. Only
 * `state/transaction.ts` copies `next` to `now`.
 */
import { type ConnectionRefusal, type DeviceRefusal } from '../../control/contract/refusals';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { type ExportListener } from '../application-io';
import { type Capabilities, capabilitiesOf } from '../capabilities';
import { type BackingDevice } from '../disk/backing-device';
import { complement, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import {
  type DeviceOptions,
  type DiskOptions,
  type NetOptions,
  type PeerDeviceOptions,
  type ResourceOptions,
} from '../options';
import { type Disk, type EnginePorts, type Path, type TimerHandle } from '../ports';
import { type Actions, type Notices } from './actions';
import { type Endpoints } from './endpoints';
import { type ConnectionIo, type DeviceIo, type PeerDeviceIo, type ResourceIo } from './io-state';
import { type PeerFault } from './peer-fault';
import { type PeerLink } from './peer-link';
import { type PeerUuids } from './peer-uuids';
import { type TransactionState } from './transaction-state';
import { type ResourceTwopc } from './twopc-state';

export interface HostSettings {
  /** `uname -n`, for messages. */
  readonly nodeName: string;
  /** The highest protocol to offer: with 101 two engines talk to each other as to DRBD 8.4, for the simulator. */
  readonly protocolMax?: number | undefined;
  readonly exportListener?: ExportListener;
  /** Where a close is not told, as with a loop device: closes what nobody has open any more. `done` is an input of its own. */
  readonly lookAtOpeners?: (done: () => void) => void;
  /** Internal meta-data have followed the end of their disk. */
  readonly onMetaDataMoved?: (minor: number, disk: Pick<Disk, 'path' | 'size'>) => void;
  /** The minor works on another current UUID. No event tells of that, and the next daemon has to know it. */
  readonly onUuidExposed?: (minor: number) => void;
  /** A connected peer has left, or has closed its socket and is about to be lost (restart/await-peer.ts). */
  readonly onPeerClosed?: ((connection: Connection) => void) | undefined;
  /** `isolate` stops the I/O and the connections of that resource alone. `createHost` makes `throw` the default. */
  readonly onViolation?: 'throw' | 'isolate';
  /** Told of every packet that breaks the protocol: between hosts of this engine, a defect of one of the two. */
  readonly onPeerFault?: (fault: PeerFault) => void;
}

/** The host as its objects see it (host.ts). */
export interface HostState {
  readonly ports: EnginePorts;
  readonly settings: HostSettings;
  readonly actions: Actions;
  readonly notices: Notices;
  readonly resources: Map<string, Resource>;
  readonly minors: Map<number, Device>;
  readonly endpoints: Endpoints<Connection>;
  /** How many devices may sync at a time, 0 for all. */
  readonly resyncLimit: { most: number; timer: TimerHandle | undefined };
  reportPeerFault(fault: PeerFault): void;
  deviceResized(device: Device): void;
  deviceGone(device: Device): void;
}

export interface ResourceState {
  role: Role;
  suspUser: boolean;
  suspNoData: boolean;
  suspQuorum: boolean;
  suspUuid: boolean;
  failIo: boolean;
  /** Primaries that go on without this Primary, which has no quorum meanwhile (facts/far-primaries.ts). */
  yieldsTo: NodeMask;
  /** Primaries with access to data that only other nodes reach, as of the last two-phase commit. */
  farPrimaries: NodeMask;
}
export interface LinkState {
  cstate: ConnectionState;
  peerRole: Role;
  suspFencing: boolean;
}
export interface DeviceState {
  disk: DiskState;
  haveQuorum: boolean;
  quorum: boolean;
  /** The voters with a disk, but for those that have returned and are not UpToDate yet (facts/quorum.ts). */
  countedDisks: number;
}
export interface PeerDeviceState {
  repl: ReplicationState;
  pdsk: DiskState;
  resyncSuspUser: boolean;
  resyncSuspPeer: boolean;
  resyncSuspDependency: boolean;
  resyncSuspOtherConnection: boolean;
  resyncSuspMaxParallel: boolean;
  resyncActive: boolean;
  /** We replicate writes to this Inconsistent peer. */
  replication: boolean;
  /** The peer replicates its writes to us. */
  peerReplication: boolean;
}

export class Resource {
  readonly now: ResourceState;
  readonly next: ResourceState;
  /** In creation order: the order of output and of tie decisions (engine.md 1.1). */
  readonly connections: Connection[] = [];
  /** Ascending volume numbers. */
  readonly devices: Device[] = [];
  /** The partition this node was last part of (engine.md 7.6). */
  members: NodeMask;
  /** Sectors written through this node, ever (wire-protocol.md 12). */
  dagtag = 0;

  // hidden flags, engine.md 1.4
  explicitPrimary = false;
  downInProgress = false;
  /** Demotions of this node under way. */
  demotions = 0;
  tryBecomeUpToDatePending = false;
  resumeHeldForOutdate = false;
  /** Who left the members at one moment: they may be together. */
  leftTogether: NodeMask = NO_NODES;
  /** Told to be reachable through others when we had no quorum, and so no say in who the members are. */
  reachedByOthers: NodeMask = NO_NODES;
  /** The invariant that was last found violated, until `resume-io`. */
  violation: string | undefined;

  unregistered = false;

  // derived, recomputed at each commit (engine.md 1.5, 2.2 step 9)
  cachedSuspended = false;

  constructor(
    readonly host: HostState,
    public name: string,
    readonly nodeId: number,
    public options: ResourceOptions,
    /** Owned by state/. */
    readonly transaction: TransactionState,
    /** Owned by twopc/. */
    readonly twopc: ResourceTwopc,
    /** Owned by data/. */
    readonly io: ResourceIo,
  ) {
    const state: ResourceState = {
      role: Role.Secondary,
      suspUser: false,
      suspNoData: false,
      suspQuorum: false,
      suspUuid: false,
      failIo: false,
      yieldsTo: NO_NODES,
      farPrimaries: NO_NODES,
    };
    this.now = state;
    this.next = { ...state };
    this.members = nodeBit(nodeId);
  }

  connectionTo(peerNodeId: number): Connection | undefined {
    return this.connections.find((connection) => connection.peerNodeId === peerNodeId);
  }
  volume(vnr: number): Device | undefined {
    return this.devices.find((device) => device.vnr === vnr);
  }
}

export class Connection {
  readonly now: LinkState = {
    cstate: ConnectionState.StandAlone,
    peerRole: Role.Unknown,
    suspFencing: false,
  };
  readonly next: LinkState = { ...this.now };
  readonly paths: Path[] = [];
  /** Ascending volume numbers. */
  readonly peerDevices: PeerDevice[] = [];

  /** Agreed with the peer at the last handshake; 0 before the first. */
  agreedProtocol = 0;
  agreedFeatures = 0;
  /** Why it was last refused or dropped (refusals.ts). */
  refusal: ConnectionRefusal | undefined;

  // hidden flags, engine.md 1.4
  discardMyData = false;
  dryRun = false;
  disconnectExpected = false;
  /** Was Connected before since the object exists. */
  reconnect = false;
  /** One side closed the last connection on purpose. */
  leftInOrder = false;
  notifyPeersLostPrimary = false;
  /** Nodes that had lost this Primary before we did: they have told their position in its stream already. */
  lostBeforeBy: NodeMask = NO_NODES;
  /** It was lost as a Primary, and others were told, since it was last connected. */
  lostAsPrimary = false;
  /** Its role when the last connection ended. */
  lastPeerRole: Role = Role.Unknown;

  /** True on exactly one side: the one that accepted the control socket. */
  resolveConflicts = false;
  receivedDagtag = false;
  /** Position in the peer's stream of writes, sectors. */
  lastDagtag = 0;
  lastReconnectTime = 0;

  constructor(
    readonly resource: Resource,
    readonly peerNodeId: number,
    public name: string,
    public options: NetOptions,
    /** Sockets, receiver, pings; owned by connection/. */
    readonly link: PeerLink,
    /** Owned by data/. */
    readonly io: ConnectionIo,
  ) {}

  get capabilities(): Capabilities {
    return capabilitiesOf(this.agreedProtocol);
  }
  peerDevice(vnr: number): PeerDevice | undefined {
    return this.peerDevices.find((peerDevice) => peerDevice.device.vnr === vnr);
  }
}

export class Device {
  readonly now: DeviceState;
  readonly next: DeviceState;
  /** Newest first (engine.md 1.1): the order of log lines and notifications. */
  readonly peerDevices: PeerDevice[] = [];
  /** Present from Attaching until Diskless: disks, meta-data, bitmap, activity log. */
  backing: BackingDevice | undefined;
  diskOptions: DiskOptions | undefined;
  /** Why the disk was last refused or detached, or did not grow. */
  refusal: DeviceRefusal | undefined;
  /** Exported size in sectors; 0 = unknown. */
  size = 0;
  exposedUuid = 0n;
  exposedUuidPredecessor = 0n;
  /** Without a disk: the last UUID under which a write completed, and those created since. See uuid/unused-uuids.ts. */
  unusedUuids: readonly bigint[] = [];
  /** Of the disk that this device had last; 0 = none. */
  lastDiskUuid = 0n;
  /** Under quorum: the UUID that this Secondary exposed before it attached a disk that does not know it. 0 once that disk is UpToDate. */
  followedUuid = 0n;
  /** Of the UpToDate disk that a Primary has lost, until a write completes without it; 0 = none. */
  lostDiskUuid = 0n;
  /**
   * A generation that only our disk may hold, and of which no write was answered: its superblock could not be written, or the disk was
   * let go before a peer had it.
   */
  unwrittenGeneration: { readonly uuid: bigint; readonly predecessor: bigint } | undefined;

  // hidden flags, engine.md 1.4
  crashedPrimary = false;
  /** Only the daemon has crashed, not the machine: the disk has every completed write, so it is the source of the resync. */
  keptAllWrites = false;
  primaryLostQuorum = false;
  /** As Primary, since it was promoted. */
  hasWritten = false;
  /**
   * Nodes that may have reached our generation although their slot still counts from an older one: connected when
   * this host stopped, so that the end of a resync may not have got to the meta-data, gone before they said that they have stored it,
   * or Primary without data of their own.
   */
  mayBeOnCurrent: NodeMask = NO_NODES;
  /** Nodes that get blocks of a later UUID than their bitmap's basis, and may not have taken that UUID (out-of-sync/bitmap-basis.ts). */
  servedAsTarget: NodeMask = NO_NODES;
  /**
   * Nodes that may have met others, which got writes all the time, since their slot's generation began: being in sync with one of these
   * does not mean that they got all that it has.
   */
  mayHaveMetOthers: NodeMask = complement(NO_NODES);
  /**
   * Our disk has the name of its generation, and perhaps not all of the last writes: its host stopped under a Primary, with what was in its cache,
   * or it was synced from such a disk. One that is not marked so has at least as much.
   */
  mayLackWrites = false;
  /** Nodes for which blocks are marked, as these or others were told. */
  announcedAsMarked: NodeMask = NO_NODES;
  newCurrentUuidOwed = false;
  /** How often it became owed: a generation does not settle what happened after it had begun. */
  newCurrentUuidReasons = 0;
  newCurrentUuidArmed = false;
  writingNewCurrentUuid = false;
  /** Our current UUID is on its way to the disk: if that fails nobody must have heard of it. */
  storingCurrentUuid = false;
  alSuspended = false;
  forceDetach = false;
  tiebreakerQuorum = false;
  restoreQuorum = false;
  restoringQuorum = false;
  tryToGetResync = false;
  /** The last resync has ended with blocks that could not be read or written: only an operator can help. */
  resyncFailed = false;
  /** A look for another source is due. */
  seeksSource = false;
  /** A peer that is connecting has gone on from our generation without us. */
  outdateOnTwopcCommit = false;
  /** Several peers are our sources: one has ended that was stable, and no data came from another one that is not. */
  stableResync = false;
  goingDiskless = false;
  exposedGenerationUnconfirmed = false;
  unregistered = false;

  // derived, recomputed at each commit (engine.md 1.5, 2.2 step 9)
  /** New application requests fail at once. */
  cachedErrIo = false;
  /** New application requests wait for the state to settle. */
  cachedUnstable = false;
  cachedDataAccessible = false;

  /** An attach command is under way. */
  attaching = false;
  /** A Secondary let the disk go before anybody was compared with its last writes as Primary. */
  leftCrashed = false;
  /** What is marked here a connected peer has, and this disk may not: see `isInDoubt`. */
  blocksInDoubt = false;

  openCount = 0;
  /** A write opener is or was among the current openers. */
  writable = false;

  constructor(
    readonly resource: Resource,
    readonly minor: number,
    readonly vnr: number,
    public options: DeviceOptions,
    haveQuorum: boolean,
    /** Owned by data/. */
    readonly io: DeviceIo,
  ) {
    this.now = { disk: DiskState.Diskless, haveQuorum, quorum: false, countedDisks: 0 };
    this.next = { ...this.now };
  }

  peerDeviceOf(peerNodeId: number): PeerDevice | undefined {
    return this.peerDevices.find((peerDevice) => peerDevice.connection.peerNodeId === peerNodeId);
  }
}

/** What the peer last said of its sizes, in sectors (engine.md 5.5). */
export interface PeerSizes {
  dSize: number;
  uSize: number;
  cSize: number;
  maxSize: number;
  /** Bytes: the logical block size of its disk, 0 = not known. */
  blockSize: number;
}

/** A Primary went on from one generation to the next, without these nodes. */
export interface BegunGeneration {
  readonly from: bigint;
  readonly uuid: bigint;
  readonly weak: NodeMask;
}

/** The outcome of the per-volume handshake, applied when the connect commits (engine.md 5.4). */
export interface StagedPeerState {
  repl: ReplicationState;
  pdsk: DiskState;

  resyncSuspPeer: boolean;
  peerRole: Role;
}

/** What the peer was last told of a volume (engine.md 1.4): it compares with that, whatever has become of us since. */
export interface Announced {
  readonly currentUuid: bigint;
  readonly bitmapUuid: bigint;
  /** The newest of the former ones. */
  readonly formerUuid: bigint;
  readonly uuidFlags: bigint;
  readonly dirtyBits: number;
  readonly disk: DiskState;
}
const NOTHING_ANNOUNCED: Announced = {
  currentUuid: 0n,
  bitmapUuid: 0n,
  formerUuid: 0n,
  uuidFlags: 0n,
  dirtyBits: 0,
  disk: DiskState.Diskless,
};

export class PeerDevice {
  readonly now: PeerDeviceState = {
    repl: ReplicationState.Off,
    pdsk: DiskState.DUnknown,
    resyncSuspUser: false,
    resyncSuspPeer: false,
    resyncSuspDependency: false,
    resyncSuspOtherConnection: false,
    resyncSuspMaxParallel: false,
    resyncActive: false,
    replication: true,
    peerReplication: true,
  };
  readonly next: PeerDeviceState = { ...this.now };

  /** Slot in the device's bitmap, -1 = none. */
  bitmapSlot = -1;
  /** The peer's generation identifiers as last received. */
  uuids: PeerUuids | undefined;
  readonly sizes: PeerSizes = { dSize: 0, uSize: 0, cSize: 0, maxSize: 0, blockSize: 0 };
  staged: StagedPeerState | undefined;
  /** The peer's last announced combined connection state. */
  lastReplState: number = ReplicationState.Off;
  /** Both sides started a full sync by one decision, and the peer has not said that it is through with that. */
  startUnanswered = false;
  /** Counts the resyncs that were decided on. */
  resyncsDecided = 0;
  resyncAgain = 0;
  /** Our current UUID when the running resync (we being target) began. */
  rsStartUuid = 0n;
  /** The generation that it was being synced to by us when the connection was lost; 0 when there is no such doubt. */
  mayHaveReached = 0n;
  /** The current UUID that it last reported for its disk, and the one before. */
  reportedUuid = { uuid: 0n, former: 0n, since: 0 };
  /** It was lost when we `assumed` a UUID that it may not have stored (uuid/unstored-uuid.ts). */
  unstoredUuid: { readonly assumed: bigint; readonly stored: bigint } | undefined;
  resyncFinishedPdsk: DiskState = DiskState.DUnknown;

  /** Replaced whole, and by nobody but send/announce.ts. */
  announced: Announced = NOTHING_ANNOUNCED;

  // hidden flags, engine.md 1.4
  initialStateSent = false;
  initialStateReceived = false;
  uuidsReceived = false;

  /** What the peer, Primary without UpToDate data of its own, works on; 0 when that is not known. */
  primaryWorksOn = 0n;
  /** What it began, Primary without a disk, while our disk was being synced. */
  begunDuringSync: BegunGeneration[] = [];
  haveSizes = false;
  /** Attach handshake (engine.md 2.3 S4): undefined = no result yet, `no-result` = NEG_NO_RESULT. */
  negotiationResult: ReplicationState | 'no-result' | undefined;
  /** It was asked to compare itself with the disk that we attach, and another peer's answer may come first. */
  comparesOurDisk = false;
  /** The peer attaches its disk and has not said what became of it. */
  peerAttaching = false;
  /** "In handshake": HOLDING_UUID_READ_LOCK. */
  inHandshake = false;
  considerResync = false;
  resyncAfterNegotiation = false;
  /** One side has storage, since before the handshake, that the other side does not know: it has to be synced. */
  newStorageAtConnect = false;

  reconciliationResync = false;
  reconcilePending = false;
  unstableResync = false;
  syncSourceCrashedPrimary = false;
  /** Connected, it took data from somebody else: our bits do not tell how it differs from us, only its own do. */
  tookOtherData = false;
  /** Marked since a Primary was lost: whether it has those writes only the two of us can tell. */
  hasWritesInDoubt = false;
  /** Its disk was Inconsistent before the last resync between us: it may have had blocks of a generation that we do not know. */
  wasMixture = false;
  /** Nodes that the peer was in sync with, at our generation, when the last resync between us began. */
  wasEqualTo: NodeMask = NO_NODES;
  /** No handshake shows that the marked blocks may differ: they are to be synced, and this side's count. */
  marksCount: 'not' | 'ours' | 'theirs' = 'not';
  /** That resync was refused, and the peer does not know of the difference. */
  isResyncRefused = false;
  /** Timers that run before what is marked for this peer is resynced (uuid/pass-on.ts). */
  passOnTimers = 0;
  /** The peer has blocks marked for us, and would forget them: the next handshake must lead to a resync. */
  wantsPeersMarks = false;
  gotNegAck = false;
  /** It has refused a write since it was UpToDate last. */
  lacksRefused = false;
  /** One of those has completed without it. */
  lacksCompleted = false;
  beforeResyncHandlerDone = false;
  rsSourceMissedEnd = false;
  rsPeerMissedEnd = false;
  /** What the peer last said of its disk; `pdsk` may be less. */
  reportedDisk: DiskState = DiskState.DUnknown;
  /** The peer announced quorum in its last state word. */
  peerQuorate = false;
  replicationNext = true;
  peerReplicationNext = true;
  currentUuidUnconfirmed = false;

  constructor(
    readonly device: Device,
    readonly connection: Connection,
    public options: PeerDeviceOptions,
    /** Resync, verify and ack bookkeeping; owned by data/. */
    readonly io: PeerDeviceIo,
  ) {}

  get resource(): Resource {
    return this.device.resource;
  }
  get peerNodeId(): number {
    return this.connection.peerNodeId;
  }
}

export const wantsBitmap = (peerDevice: PeerDevice): boolean => peerDevice.options.bitmap;
export const ownNode = (resource: Resource): NodeMask => nodeBit(resource.nodeId);
/** Self and every directly connected peer. */
export function directlyConnected(resource: Resource): NodeMask {
  let mask: NodeMask = NO_NODES | ownNode(resource);
  for (const connection of resource.connections) {
    if (connection.now.cstate === ConnectionState.Connected) mask |= nodeBit(connection.peerNodeId);
  }
  return mask;
}
