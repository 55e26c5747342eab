import { ConnectionState } from '../../contract/states';
import { NO_VOLUME } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { NO_NODES, type NodeMask } from '../node-mask';
import { type TimerHandle } from '../ports';
import { type ChangeOptions } from './change-options';
import { changedField, type ChangeWord, inReceiversView } from './change-words';
import { type Connection, type Device, type Resource } from './objects';
import { handshakeOutcome } from './session';

/** The combined replies to a two-phase commit: reachable nodes, Primaries and weak nodes (engine.md 7.2 step 5). */
export type ClusterOutcome = ReturnType<typeof emptyOutcome>;
export const emptyOutcome = (reachable: NodeMask) => ({
  reachable,
  /** For a disconnect: the other partition. */
  targetReachable: NO_NODES,
  primaryNodes: NO_NODES,
  weakNodes: NO_NODES,
});

/** There are Primaries, but none has accessible data: one that has would report some node as weak (engine.md 7.2). */
export const arePrimariesIncapable = ({ primaryNodes, weakNodes }: ClusterOutcome): boolean =>
  primaryNodes !== NO_NODES && weakNodes === NO_NODES;

/** A neighbour's answer to PREPARE. */
export type Vote = 'pending' | 'yes' | 'no' | 'retry';
export type Votes = Map<Connection, Vote>;

export const voteIn = ({ type }: Reply): Vote =>
  type === 'P_TWOPC_YES' ? 'yes' : type === 'P_TWOPC_NO' ? 'no' : 'retry';
export const anyVote = (votes: Votes, wanted: Vote): boolean => [...votes.values()].includes(wanted);
/** Adds a yes vote. In a resize `weakNodes` carries the largest possible size, so the smaller one counts. */
export function mergePrimaries(outcome: ClusterOutcome, reply: Reply, isResize: boolean): void {
  outcome.primaryNodes |= reply.primaryNodes;
  if (!isResize) outcome.weakNodes |= reply.weakNodes;
  else if (reply.weakNodes < outcome.weakNodes) outcome.weakNodes = reply.weakNodes;
}

/** Per resource: the two-phase commit in progress, and the voluntary changes that wait their turn. */
export class ResourceTwopc {
  /** Promotions of other nodes to which we agreed, and whose verdict we never got. */
  missedPromotions = 0;
  local: LocalTransaction | undefined;
  remote: RemoteTransaction | undefined;
  /** Voluntary changes, first in first out: one at a time (engine.md 2.1 SERIALIZE). */
  readonly queue: LocalTransaction[] = [];
  /** This node and those that it was connected with when the latest transaction was prepared. */
  preparedAmong: NodeMask = NO_NODES;
  /** No connect begins while this timer runs. */
  rest: TimerHandle | undefined;
  /** The number of connects in a row that collided with another change. */
  conflicts = 0;
  /** Called when the remote transaction has ended. */
  readonly remoteEndWaiters: (() => void)[] = [];
  /** Aborts that came before their PREPARE: `initiator/tid` (engine.md 7.3). */
  readonly seenAborts = new Set<string>();

  get remoteActive(): boolean {
    return this.remote !== undefined;
  }
  /** We have lost a peer and not yet heard from the cluster what became of it (engine.md 6.4). */
  get asksAboutLostPeer(): boolean {
    return this.hasLocal('empty');
  }

  /** As `asksAboutLostPeer`, or the cluster is being asked whether a suspended Primary may resume. */
  get asksCluster(): boolean {
    return this.asksAboutLostPeer || this.hasLocal('primary-resume');
  }

  get asksForResync(): boolean {
    return [this.local, ...this.queue].some((transaction) => transaction?.change.bitmapClusterWide);
  }

  private hasLocal(kind: ClusterChange['kind']): boolean {
    return [this.local, ...this.queue].some((transaction) => transaction?.change.kind === kind);
  }

  /** `remote` is given if another node coordinates the transaction. Ours begins only while there is no remote one. */
  notePrepared(among: NodeMask, remote?: RemoteTransaction): void {
    this.preparedAmong = among;
    this.remote = remote;
  }
  remoteEnded(): void {
    this.remote = undefined;
    for (const waiter of this.remoteEndWaiters.splice(0)) waiter();
  }
}

/** How many early aborts are remembered: more can only come from a confused peer. */
export const MAX_SEEN_ABORTS = 64;

/** `prepare`: validated only. `local`: no other node is concerned. `commit`: agreed; the outcome is known. */
export type ChangePhase = 'prepare' | 'local' | 'commit';

/** A size change (engine.md 7.5). Sizes in sectors. */
export interface ResizePlan {
  readonly device: Device;
  /** 0: as large as possible. */
  readonly userSize: number;
  readonly ddsFlags: number;
  /** Called instead of `agreed` if there is no peer to ask. */
  alone(): void;
  agreed(size: number, diskfulPrimaries: NodeMask): void;
}

export interface ClusterChange {
  readonly kind: 'change' | 'connect' | 'disconnect' | 'empty' | 'primary-resume' | 'resize';
  /** With kind `resize`: a size is agreed on, no state is changed. */
  readonly resize?: ResizePlan;
  readonly options: Omit<ChangeOptions, 'prepare' | 'prepared' | 'twopc'>;
  /** The volume in the packet header; NO_VOLUME for a change of the resource or a connection. */
  readonly volume: number;
  readonly target?: Connection;
  edit(phase: ChangePhase, outcome: ClusterOutcome | undefined): void;
  /** Mask and value for the PREPARE packet. Called after the edit, while `next` is valid. */
  word(): ChangeWord;
  /** Asked after all nodes have agreed: why this node would still have no quorum afterwards, if so. */
  readonly whyNoQuorum?: (outcome: ClusterOutcome) => string | undefined;
  /** A promotion: it begins only when no node that we have lost can hold a read lease of ours. */
  readonly outlastsLeases?: boolean;
  /** A change to WFBitMapS or WFBitMapT is to be agreed (7.1). */
  readonly bitmapClusterWide?: boolean;
}

export type ChangeDone = (code: number, infoTexts: readonly string[]) => void;

export type Prepare = PacketOf<'P_TWOPC_PREPARE'>;

export type PrepareResize = PacketOf<'P_TWOPC_PREP_RSZ'>;

export type Verdict = PacketOf<'P_TWOPC_COMMIT'> | PacketOf<'P_TWOPC_ABORT'>;

export type Reply = PacketOf<'P_TWOPC_YES'> | PacketOf<'P_TWOPC_NO'> | PacketOf<'P_TWOPC_RETRY'>;

export type ReplyType = Reply['type'];

export class RemoteTransaction {
  readonly votes: Votes = new Map();
  readonly parents: Connection[] = [];
  readonly outcome = emptyOutcome(NO_NODES);
  /** The change from this node's point of view. */
  readonly word: ChangeWord;
  timer: TimerHandle | undefined;
  /** Our own answer to the change. */
  own: Vote = 'pending';
  answered: ReplyType | undefined;
  readonly isConnect: boolean;

  constructor(
    readonly resource: Resource,
    readonly packet: Prepare,
    parent: Connection,
    /** Our connection to the initiator; undefined if we have none, or the change does not concern it. */
    readonly affected: Connection | undefined,
    /** Set for a resize; `packet` then changes no state. */
    readonly resize?: PrepareResize,
  ) {
    this.parents.push(parent);
    this.word = inReceiversView(packet);
    this.isConnect =
      changedField(packet, 'conn') === ConnectionState.Connected && packet.volume === NO_VOLUME;
  }

  /** All nodes downstream have replied, our votes are stored, and for a connect to us the handshake is finished. */
  get ready(): boolean {
    if (this.own === 'pending' || this.resource.devices.some(({ vote }) => vote.isStoring)) return false;
    if (this.hasVote('retry')) return true;
    const { handshake } = this;
    if (handshake !== undefined && this.own === 'yes') {
      if (this.verdict !== 'P_TWOPC_YES') return true;
      if (handshake === 'pending') return false;
    }
    return !anyVote(this.votes, 'pending');
  }
  private get handshake(): ReturnType<typeof handshakeOutcome> | undefined {
    return this.isConnect && this.affected ? handshakeOutcome(this.affected.peerDevices) : undefined;
  }

  get verdict(): ReplyType {
    if (this.hasVote('retry') || this.handshake === 'retry') return 'P_TWOPC_RETRY';
    return this.hasVote('no') || this.handshake === 'disconnect' ? 'P_TWOPC_NO' : 'P_TWOPC_YES';
  }
  private hasVote(vote: Vote): boolean {
    return this.own === vote || anyVote(this.votes, vote);
  }
}

/** A two-phase commit that this node coordinates (twopc/coordinator.ts). */
export interface LocalTransaction {
  readonly change: ClusterChange;
  readonly tid: number;
  readonly preparing: boolean;
  begin(): void;
  onReply(connection: Connection, reply: Reply): void;
  onConnectionLost(connection: Connection): void;
  evaluate(): void;
  yieldTo(): void;
}
