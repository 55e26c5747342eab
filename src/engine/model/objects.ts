/**
 * The object tree of a DRBD host and its state (engine.md section 1). Each object holds `now`, the committed state,
 * and `next`, the candidate of the one open transaction; outside a transaction both are equal. Only
 * `state/transaction.ts` copies `next` to `now`.
 */
import { type ConnectionRefusal, type DeviceRefusal } from '../../contract/refusals';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { type PeerSlot09 } from '../../metadata/superblock-09';
import { type ExportListener } from '../application-io';
import { type Capabilities, capabilitiesOf } from '../capabilities';
import { type BackingDevice } from '../disk/backing-device';
import { nodesOf, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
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
import { ConnectionIo, DeviceIo, PeerDeviceIo, ResourceIo } from './io-state';
import { KnownPeerUuids, KnownUuids } from './known-uuids';
import { NewUuid } from './new-uuid';
import { type PeerFault } from './packet-handler';
import { PeerLink } from './peer-link';
import { type PeerUuids } from './peer-uuids';
import { Session } from './session';
import { TransactionState } from './transaction-state';
import { ResourceTwopc } from './twopc-state';
import { StoredVote } from './stored-vote';
import { type VotersReport } from './voters-report';
import { ResourceScheduler } from './resource-scheduler';
import { type ControlReply } from '../../contract/requests';
import { type MemoryBudget, MemoryShare } from '../memory-budget';
import { type ResyncsElsewhere } from '../../contract/between-workers';
import { NOTHING_CONFIRMED, Positions } from './positions';

export interface HostSettings {
  /** `uname -n`, for messages. */
  readonly nodeName: string;
  /** The highest protocol to offer: with 101 two engines talk to each other as to DRBD 8.4, for the simulator. */
  readonly protocolMax?: number | undefined;
  /** What to announce in place of `OWN_EXTENSIONS`: with 0 peers treat this engine as a kernel module, for the simulator. */
  readonly extensions?: bigint | undefined;
  /** Replication stays in clear text where the peer is content with that too. */
  readonly trustsNetwork?: boolean | undefined;
  /** How every CRAM challenge of this node begins, in all its workers, and no other node's. */
  readonly challengeMark?: Uint8Array | undefined;
  readonly exportListener?: ExportListener;
  /** For front ends that report no close, as a loop device: closes what is no longer open. `done` is an engine input of its own. */
  readonly lookAtOpeners?: (done: () => void, resource: string) => void;
  /** Internal meta-data were moved to the new end of their disk. */
  readonly onMetaDataMoved?: (minor: number, disk: Pick<Disk, 'path' | 'size'>) => void;
  /** What `resyncClaims` returns may have changed. */
  readonly onResyncsChanged?: () => void;
  /** Something that the next daemon has to know has changed without an event. */
  readonly onRecordChanged?: (resource: string) => void;
  /** A peer has left, has closed its socket, or is about to be resynced (restart/await-peer.ts). */
  readonly onPeerAway?: ((connection: Connection) => void) | undefined;
  /** A note from a peer's daemon about its scrubs (volume-copies.ts). The engine does not interpret it. */
  readonly onScrubNote?: (resource: string, volume: number, note: Uint8Array) => void;
  /** `isolate` stops the I/O and the connections of that resource alone, also after an exception. `createHost` makes `throw` the default. */
  readonly onViolation?: 'throw' | 'isolate';
  /** Called for every packet that violates the protocol. Between two udrbd hosts that is a defect in one of them. */
  readonly onPeerFault?: (fault: PeerFault) => void;
}

/** The host as its objects see it (host.ts). */
export interface HostState {
  readonly ports: EnginePorts;
  readonly settings: HostSettings;
  readonly actions: Actions;
  readonly notices: Notices;
  readonly memory: MemoryBudget;
  readonly resources: Map<string, Resource>;
  readonly minors: Map<number, Device>;
  /** By name: `sinceBoot` of the resources that were taken down. */
  readonly takenDown: Map<string, Resource['sinceBoot']>;
  readonly endpoints: Endpoints<Connection>;
  /** How many devices may sync at a time, 0 for all. */
  readonly resyncLimit: { most: number; timer: TimerHandle | undefined };
  /** Set while other workers have resources of this host, too. */
  resyncsElsewhere: ResyncsElsewhere | undefined;
  reportPeerFault(fault: PeerFault): void;
  deviceResized(device: Device): void;
  deviceAppeared(device: Device): void;
  deviceGone(device: Device): void;
}

const initialResourceState = () => ({
  role: Role.Secondary as Role,
  suspUser: false,
  suspNoData: false,
  /** A Primary has data again, but `suspNoData` stays until the nodes that it does not reach are Outdated. */
  awaitsOutdating: false,
  suspQuorum: false,
  suspUuid: false,
  failIo: false,
  /** Other Primaries that keep quorum while this one, cut off from them, gives it up (facts/far-primaries.ts). */
  yieldsTo: NO_NODES,
  /** Primaries with access to data that only other nodes reach, as of the last two-phase commit. */
  farPrimaries: NO_NODES,
});
export type ResourceState = ReturnType<typeof initialResourceState>;
const initialLinkState = () => ({
  cstate: ConnectionState.StandAlone as ConnectionState,
  peerRole: Role.Unknown as Role,
  suspFencing: false,
});
export type LinkState = ReturnType<typeof initialLinkState>;
export interface DeviceState {
  disk: DiskState;
  haveQuorum: boolean;
  quorum: boolean;
  /** The number of voters with a disk, except those that have returned and are not UpToDate yet (facts/quorum.ts). */
  countedDisks: number;
  /** We need the tiebreaker's vote, and have it. */
  byTiebreaker: boolean;
}
const initialPeerDeviceState = () => ({
  repl: ReplicationState.Off as ReplicationState,
  pdsk: DiskState.DUnknown as DiskState,
  resyncSuspUser: false,
  resyncSuspPeer: false,
  resyncSuspDependency: false,
  resyncSuspOtherConnection: false,
  resyncSuspMaxParallel: false,
  resyncActive: false,
  /** We replicate writes to this Inconsistent peer. */
  replication: true,
  /** The peer replicates its writes to us. */
  peerReplication: true,
});
export type PeerDeviceState = ReturnType<typeof initialPeerDeviceState>;

export class Resource {
  readonly now = initialResourceState();
  readonly next = initialResourceState();
  /** In creation order: the order of output and of tie decisions (engine.md 1.1). */
  readonly connections: Connection[] = [];
  /** Ascending volume numbers. */
  readonly devices: Device[] = [];
  /** The partition this node was last part of (engine.md 7.6). */
  members = nodeBit(this.nodeId);
  /** Sectors written through this node, ever (wire-protocol.md 12). */
  dagtag = 0;

  /** Promoted by command, not by an open. */
  explicitPrimary = false;
  downInProgress = false;
  /** What shows that this machine was not restored before it booted (facts/since-boot.ts). */
  sinceBoot: 'alone' | 'has-met-peers' | 'confirmed' = 'alone';
  /** Demotions of this node under way. */
  demotions = 0;
  /** Nodes that left the members at the same moment: they may be connected to each other. */
  leftTogether: NodeMask = NO_NODES;
  /** Nodes reported as reachable through others while we had no quorum, and so did not update `members`. */
  reachedByOthers: NodeMask = NO_NODES;
  /** Nodes that missed a two-phase commit with a disk better than Outdated, since this node began to leave for a reload. */
  leftOut: NodeMask = NO_NODES;
  /** Disks that we deleted, or left in an orderly way, and have not met since. They may have quorum alone. */
  leftDisks: NodeMask = NO_NODES;
  /** As a tiebreaker: nodes that had quorum when we lost them, and without which we have not voted since. */
  keepsVoteFor: NodeMask = NO_NODES;
  /** By node id: until when that node may serve reads because we have answered its ping (state/leases.ts). */
  readonly grantedLeases = new Map<number, number>();
  /** The invariant that was last found violated, until `resume-io`. */
  violation: string | undefined;
  readonly transaction = new TransactionState();
  readonly twopc = new ResourceTwopc();
  readonly io = new ResourceIo(new MemoryShare(this.host.memory));
  readonly scheduler = new ResourceScheduler(this.host.ports.scheduler, (error) =>
    this.host.actions.onException(this, error),
  );
  /** Of the requests that are not answered yet. */
  readonly openAnswers = new Set<(reply: ControlReply) => void>();

  constructor(
    readonly host: HostState,
    public name: string,
    readonly nodeId: number,
    public options: ResourceOptions,
  ) {}

  get unregistered(): boolean {
    return this.host.resources.get(this.name) !== this;
  }
  get isPrimary(): boolean {
    return this.now.role === Role.Primary;
  }
  get usesQuorum(): boolean {
    return this.options.quorum !== 'off';
  }
  /** Quorum also asks for a number of UpToDate disks. */
  get requiresCopies(): boolean {
    return this.usesQuorum && this.options.quorumMinimumRedundancy !== 'off';
  }
  /** I/O is suspended, for any reason. */
  get isSuspended(): boolean {
    const { suspUser, suspNoData, suspQuorum, suspUuid } = this.now;
    return (
      suspUser || suspNoData || suspQuorum || suspUuid || this.connections.some(({ now }) => now.suspFencing)
    );
  }
  /** Scheduler time, in milliseconds. */
  get time(): number {
    return this.host.ports.scheduler.now();
  }
  after(milliseconds: number, onTimer: () => void): TimerHandle {
    return this.scheduler.after(milliseconds, { onTimer });
  }
  /** Runs `run` as a task: after the current input, before the next. */
  soon(run: () => void): void {
    this.scheduler.soon({ run });
  }
  connectionTo(peerNodeId: number): Connection | undefined {
    return this.connections.find((connection) => connection.peerNodeId === peerNodeId);
  }
  volume(vnr: number): Device | undefined {
    return this.devices.find((device) => device.vnr === vnr);
  }
}

/** The remaining nodes compare how far they got in a lost Primary's writes (handshake/lost-primary.ts). */
export interface LostPrimary {
  /** Whether the other peers have been told our position. */
  stage: 'untold' | 'told';
  /** Nodes that lost the Primary before we did, and have already sent their positions. */
  lostBeforeBy: NodeMask;
  /** Peers that had no bits set at the loss, with the device's size then. Not once a disk has failed: refused writes count in the position. */
  readonly inSync: Map<PeerDevice, number>;
}

export class Connection {
  readonly now = initialLinkState();
  readonly next = initialLinkState();
  readonly paths: Path[] = [];
  /** Ascending volume numbers. */
  readonly peerDevices: PeerDevice[] = [];

  /** Agreed with the peer at the last handshake; 0 before the first. */
  agreedProtocol = 0;
  agreedFeatures = 0;
  /** The peer is udrbd, with the same version of the extensions to DRBD's protocol. */
  hasExtensions = false;
  /** It also exchanges positions, which udrbd 0.3 does not. */
  hasPositions = false;
  /** Why the connection was last refused or dropped (refusals.ts). */
  refusal: ConnectionRefusal | undefined;

  // Flags that `drbdadm status` does not show (engine.md 1.4).
  discardMyData = false;
  dryRun = false;
  /** An operator has run `disconnect` on either node after a verify, which asks for the Primary's data at the next connect. */
  operatorChooses = false;
  /** The connection has been Connected at least once since it was created. */
  reconnect = false;
  /** One side closed the last connection on purpose. */
  leftInOrder = false;
  /** Set from the loss of this peer as a Primary until it connects again. */
  lostPrimary: LostPrimary | undefined;
  /** The peer's role when the last connection ended, or when it outdated us as a far Primary. */
  lastPeerRole: Role = Role.Unknown;

  /** True on exactly one side: the one that accepted the control socket. */
  resolveConflicts = false;
  receivedDagtag = false;
  /** Position in the peer's stream of writes, sectors. */
  lastDagtag = 0;
  lastReconnectTime = 0;
  readonly link = new PeerLink(new MemoryShare(this.resource.host.memory));
  readonly io = new ConnectionIo(new MemoryShare(this.resource.host.memory));

  constructor(
    readonly resource: Resource,
    readonly peerNodeId: number,
    public name: string,
    public options: NetOptions,
  ) {}

  /** Sectors of resync data that were sent and are not acknowledged. */
  get resyncInFlight(): number {
    return this.peerDevices.reduce((sum, { io }) => sum + io.repliesOut.sectors, 0);
  }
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
  readonly known = new KnownUuids();

  // Flags that `drbdadm status` does not show (engine.md 1.4).
  crashedPrimary = false;
  /** Only the daemon has crashed, not the machine: the disk has every completed write, so it is the source of the resync. */
  keptAllWrites = false;
  primaryLostQuorum = false;
  /** A write was admitted since the last promotion. */
  hasWritten = false;
  /**
   * Our disk may lack the last writes under its current UUID: its host lost its cache while a Primary was writing, or
   * it was synced from such a disk. A disk with the same UUID and without this flag has at least as much.
   */
  mayLackWrites = false;
  /** Nodes that we have announced as having out-of-sync blocks, to them or to others. */
  announcedOutOfSync: NodeMask = NO_NODES;
  readonly newUuid = new NewUuid();
  readonly vote: StoredVote;
  readonly positions: Positions;
  forceDetach = false;
  /** This node had quorum alone when its disk was last used. */
  restoreQuorum = false;
  /**
   * The result of the last resync as target. `failed`: blocks could not be read or written, and only an operator can help. `stable`: the
   * source was stable, and no data have come from an unstable one since.
   */
  lastResync: 'failed' | 'stable' | undefined;

  /** What happens to new application requests (state/admission.ts). */
  admission: 'open' | 'waits' | 'fails' = 'open';

  /** An attach command is under way. */
  attaching = false;
  /** The disk was detached after a demotion, before any peer was compared with its last writes as Primary. */
  leftCrashed = false;

  openCount = 0;
  /** A write opener is or was among the current openers. */
  writable = false;
  readonly io = new DeviceIo();

  constructor(
    readonly resource: Resource,
    readonly minor: number,
    readonly vnr: number,
    public options: DeviceOptions,
  ) {
    const haveQuorum = !resource.usesQuorum;
    this.now = { disk: DiskState.Diskless, haveQuorum, quorum: false, countedDisks: 0, byTiebreaker: false };
    this.next = { ...this.now };
    this.positions = new Positions(
      resource.host.ports.votes?.recallPosition(resource.name, vnr) ?? NOTHING_CONFIRMED,
    );
    this.vote = new StoredVote(resource.host.ports.votes, this, () =>
      resource.scheduler.contain(() => resource.host.actions.voteProgressed(this)),
    );
  }

  get unregistered(): boolean {
    return this.resource.host.minors.get(this.minor) !== this;
  }
  /** The volume can be read and written, here or on a peer. */
  get hasData(): boolean {
    return (
      this.now.disk === DiskState.UpToDate ||
      this.peerDevices.some(
        ({ now, connection }) => now.pdsk === DiskState.UpToDate && connection.options.allowRemoteRead,
      )
    );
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
  /** A bit of its bitmap stands for so many times 4 KiB. */
  bitmapFactor: number;
}

/** What we last sent to the peer about a volume (engine.md 1.4). The peer compares with that, even if our state has changed since. */
export type Announced = Readonly<typeof NOTHING_ANNOUNCED>;
const NOTHING_ANNOUNCED = {
  currentUuid: 0n,
  bitmapUuid: 0n,
  /** The newest history UUID. */
  formerUuid: 0n,
  uuidFlags: 0n,
  dirtyBits: 0,
  disk: DiskState.Diskless as DiskState,
  /** When a state was last sent in which our disk ceased to be UpToDate. */
  upToDateUntil: -Infinity,
};

/** What our out-of-sync bits for a peer do not show about its disk. It outlasts the connection (out-of-sync/peer-data.ts). */
export interface PeerData {
  /** The peer has taken data from a third node, or may have while absent: only its own bits show how it differs from us. */
  tookOtherData: boolean;
  /** We have set bits for a lost Primary's writes. Only a handshake with the peer can tell whether it has them. */
  hasWritesInDoubt: boolean;
  /** The peer has bits for us and would clear them, as the kernel module does: the next handshake must lead to a resync. */
  wantsPeersBits: boolean;
}

export interface ResyncDecision {
  /** The peer's disk state at the decision. An Inconsistent disk may have had blocks of a UUID that we do not know. */
  readonly peerDisk: DiskState;
  /** The peer's disk has no former UUID: it may be a new one. */
  readonly wasBlank: boolean;
  /** Nodes that the peer was in sync with, under our current UUID. */
  readonly peerInSyncWith: NodeMask;
  /** The target's disk state, if the target finished before our before-resync-source handler returned. */
  endedAs: DiskState | undefined;
}

export class PeerDevice {
  readonly now = initialPeerDeviceState();
  readonly next = initialPeerDeviceState();

  /** Slot in the device's bitmap, -1 = none. */
  bitmapSlot = -1;
  /** The peer's UUIDs as last received. */
  uuids: PeerUuids | undefined;
  readonly known = new KnownPeerUuids();
  /** Its last P_VOTERS. A kernel module sends none, nor does a node that has never used quorum. */
  votersReport: VotersReport | undefined;
  readonly sizes: PeerSizes = { dSize: 0, uSize: 0, cSize: 0, maxSize: 0, blockSize: 0, bitmapFactor: 1 };
  session = new Session();
  /** The last resync decision. Code that waits while a resync starts continues only if this is still the same object. */
  decision: ResyncDecision | undefined;
  /** The reconciliation with this peer after the loss of a Primary (engine.md 5.13). */
  reconciliation: 'awaiting-peer' | 'resync' | undefined;
  readonly data: PeerData = { tookOtherData: false, hasWritesInDoubt: false, wantsPeersBits: false };
  /** Only send/announce.ts sets this, and always as a whole. */
  announced: Announced = NOTHING_ANNOUNCED;

  /** Set if the peer has refused a write since it was last UpToDate; `completed`: such a write has completed without it. */
  refusedWrite: 'in-flight' | 'completed' | undefined;
  /** Growth that came with an attach is to be resynced when the disks have negotiated. */
  resyncAfterNegotiation = false;
  /** The disk state that the peer last reported; `pdsk` may be lower. */
  reportedDisk: DiskState = DiskState.DUnknown;
  readonly io = new PeerDeviceIo();

  constructor(
    readonly device: Device,
    readonly connection: Connection,
    public options: PeerDeviceOptions,
  ) {}

  get resource(): Resource {
    return this.device.resource;
  }
  get inHandshake(): boolean {
    return this.session.handshake !== undefined;
  }
  get peerNodeId(): number {
    return this.connection.peerNodeId;
  }
  /** The peer's current UUID, its UUID flags, and its number of out-of-sync bits for us; 0 until it has sent its UUIDs. */
  get peerUuid(): bigint {
    return this.uuids?.currentUuid ?? 0n;
  }
  get peerFlags(): bigint {
    return this.uuids?.flags ?? 0n;
  }
  get peerBits(): number {
    return this.uuids?.dirtyBits ?? 0;
  }
  /** The peer's entry in our superblock, if we have a disk. */
  get slot(): PeerSlot09 | undefined {
    return this.device.backing?.superblock.peers[this.peerNodeId];
  }
}

export const wantsBitmap = (peerDevice: PeerDevice): boolean => peerDevice.options.bitmap;
export const ownNode = (resource: Resource): NodeMask => nodeBit(resource.nodeId);
/** This node and its connected peers; with `next`, after the open transaction. */
export const directlyConnected = (resource: Resource, side: 'now' | 'next' = 'now'): NodeMask =>
  ownNode(resource) |
  nodesOf(resource.connections.filter((one) => one[side].cstate === ConnectionState.Connected));
