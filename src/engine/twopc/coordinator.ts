/** The coordinator of a two-phase commit: the node that requests the change (engine.md 7.2). */
import { ErrorCode, StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { TWOPC_FLAG } from '../../wire/twopc';
import { lostSincePrepare } from '../facts/far-primaries';
import { isChangingUuid } from '../facts/own-uuids';
import { changedField, type ChangeWord, describeChange, EMPTY_CHANGE } from '../model/change-words';
import { hex, logLine } from '../model/object-log';
import { type Connection, directlyConnected, ownNode, type Resource } from '../model/objects';
import { handshakeOutcome } from '../model/session';
import {
  anyVote,
  arePrimariesIncapable,
  type ChangeDone,
  type ClusterChange,
  emptyOutcome,
  type LocalTransaction,
  mergePrimaries,
  type Reply,
  type ResizePlan,
  voteIn,
  type Votes,
} from '../model/twopc-state';
import { whenRemoteEnds, whenState } from '../model/waiters';
import { complement, hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';
import { type TimerHandle } from '../ports';
import { requestPing } from '../send/keep-alive';
import { isDiskfulPrimary, largestSize, maximumSize } from '../size/cluster-resize';
import { changeState } from '../state/transaction';
import { addOwnPrimary, checkPrimaries, noteOtherPrimary } from './check-primaries';
import { isClusterWide, localLast } from './cluster-change';
import { ownTurn, restAfterConnect } from './connect-turns';
import { beginHandshake, endSession, isComparing84 } from './exchange';
import { hangsTooLongFor } from './hanging-disk';
import { noteLeftOut, noteVoteGiven } from './keep-votes';
import { overtakesLossOfQuorum } from './quorum-in-reply';
import { cannotBeOutdated, outdatesFirst, restoreUpToDate, storesOutdated } from './store-outdated';
import { isConnected } from '../facts/derived';
import { sendState } from '../send/announce';
import { untilLeasesEnd, whenLeasesEnd } from '../state/leases';

/** Queues a requested change; `done` is called when it was made, refused or found impossible. */
export function changeClusterWide(resource: Resource, change: ClusterChange, done: ChangeDone): void {
  resource.twopc.queue.push(new Coordinator(resource, change, done));
  startNext(resource);
}

function startNext(resource: Resource): void {
  const { twopc } = resource;
  if (twopc.local !== undefined) return;
  const index = twopc.queue.findIndex(({ change }) => !twopc.rest || change.kind !== 'connect');
  const next = twopc.queue[index];
  if (next === undefined) return;
  twopc.queue.splice(index, 1);
  twopc.local = next;
  resource.soon(() => next.begin());
}

class Coordinator implements LocalTransaction {
  tid = 0;
  /** The PREPAREs are out and no verdict has been given. */
  preparing = false;
  private readonly votes: Votes = new Map();
  private outcome = emptyOutcome(NO_NODES);
  private word: ChangeWord = EMPTY_CHANGE;
  private timer: TimerHandle | undefined;
  private startedAt = 0;
  private retries = 0;
  private infoTexts: string[] = [];
  /** The peer that this change connects, or disconnects. */
  private readonly joining: Connection | undefined;
  private readonly leaving: Connection | undefined;

  constructor(
    readonly resource: Resource,
    readonly change: ClusterChange,
    private readonly done: ChangeDone,
  ) {
    if (change.kind === 'connect') this.joining = change.target;
    if (change.kind === 'disconnect') this.leaving = change.target;
  }

  begin(): void {
    const { resource, change, joining } = this;
    const { twopc, devices, connections, host } = resource;
    if (twopc.local !== this) return;
    const mayBegin = (): boolean => change.kind === 'disconnect' || !connections.some(isComparing84);
    if (!mayBegin()) return whenState(resource, mayBegin, () => this.begin());
    if (change.resize === undefined) {
      let clusterWide = false;
      const code = changeState(
        resource,
        { ...change.options, prepare: true, infoTexts: this.infoTexts },
        () => {
          change.edit('prepare', undefined);
          clusterWide = isClusterWide(resource, change);
          this.word = change.word();
        },
      );
      if (code < StateCode.Success) return this.finish(code);
      if (!clusterWide) return this.finish(code === StateCode.NothingToDo ? code : this.changeLocally());
    } else if (change.resize.device.now.disk < DiskState.Inconsistent) {
      // The disk has failed while the request waited, and without any disk nothing would limit the size.
      return this.finish(ErrorCode.NoDisk);
    }
    if (change.outlastsLeases === true && untilLeasesEnd(resource) > 0) return this.waitForLeases();
    if (twopc.remote !== undefined) return this.waitForRemote();
    if (change.resize === undefined) devices.forEach(host.actions.storeVote);
    const isStoring = devices.some(({ vote }) => vote.isStoring);
    if (joining && (isChangingUuid(resource) || isStoring || hangsTooLongFor(joining)))
      return this.retryOrFinish(StateCode.ConcurrentStateChange);
    this.prepare();
  }

  // --- preparing

  /** Other changes go first meanwhile, above all the connect of the lost node. */
  private waitForLeases(): void {
    const { resource } = this;
    resource.twopc.local = undefined;
    whenLeasesEnd(resource, undefined, () => changeClusterWide(resource, this.change, this.done));
    startNext(resource);
  }

  private waitForRemote(): void {
    const { resource, change } = this;
    whenRemoteEnds(resource, resource.options.twopcTimeout * 100 + this.randomDelay(), (hasEnded) => {
      if (!hasEnded) {
        logLine(resource, 'info', 'Two-phase commit: not woken up in time');
        this.retryOrFinish(StateCode.ConcurrentStateChange);
      } else if (change.kind !== 'connect') resource.soon(() => this.begin());
      else resource.after(ownTurn(resource), () => this.begin());
    });
  }

  private askDrbd84(peer: Connection, reachable: NodeMask): void {
    const { drbd84 } = this.resource.host.actions;
    const commit = (): number => this.changeLocally(reachable);
    drbd84.requestChange(peer, this.change, this.word, commit, (code, infoTexts) => {
      this.infoTexts = [...infoTexts];
      this.retryOrFinish(code);
    });
  }

  private prepare(): void {
    const { resource, change, joining, leaving } = this;
    const { target } = change;
    if (target && !joining && target.now.cstate !== ConnectionState.Connected)
      return this.finish(StateCode.NeedConnection);
    do this.tid = resource.host.ports.random.below(0x1_0000_0000);
    while (this.tid === 0);
    resource.twopc.notePrepared(directlyConnected(resource));
    const reach = this.reachImmediately();
    this.startedAt = resource.time;
    this.votes.clear();
    this.outcome = emptyOutcome(reach);
    if (leaving) {
      this.outcome.targetReachable = nodeBit(leaving.peerNodeId);
      this.outcome.reachable &= ~nodeBit(leaving.peerNodeId);
    }
    const peers = resource.connections.filter((connection) => hasNode(reach, connection.peerNodeId));
    if (peers.length === 0) return this.finish(this.changeLocally(reach));
    if (peers[0]?.capabilities.speaks84) return this.askDrbd84(peers[0], this.outcome.reachable);
    this.logPreparing();
    this.preparing = true;
    for (const peer of peers) {
      this.votes.set(peer, 'pending');
      this.sendPrepare(peer, complement(reach));
      requestPing(peer, () => undefined);
    }
    this.timer = resource.after(resource.options.twopcTimeout * 100, () => this.conclude(StateCode.Timeout));
    if (joining) beginHandshake(joining);
    this.evaluate();
  }

  private logPreparing(): void {
    const { resource, change, tid } = this;
    const plan = change.resize;
    if (plan === undefined) {
      const text = describeChange(resource.nodeId, this.targetNodeId, this.word);
      return logLine(resource, 'info', `Preparing cluster-wide state change ${tid}: ${text}`);
    }
    const own = maximumSize(plan.device);
    this.outcome.weakNodes = BigInt(own);
    if (isDiskfulPrimary(plan.device)) this.outcome.primaryNodes = ownNode(resource);
    const sizes = `local_max_size = ${own / 2} KB, user_cap = ${plan.userSize / 2} KB`;
    logLine(plan.device, 'info', `Preparing cluster-wide size change ${tid} (${sizes})`);
  }
  private sendPrepare(peer: Connection, nodesToReach: NodeMask): void {
    const { resize } = this.change;
    const request = this.request(nodesToReach);
    if (resize === undefined)
      return peer.link.sendData({ type: 'P_TWOPC_PREPARE', ...request, ...this.word });
    const { userSize, ddsFlags } = resize;
    peer.link.sendData({ type: 'P_TWOPC_PREP_RSZ', ...request, userSize, ddsFlags });
  }
  private get targetNodeId(): number {
    return this.change.target?.peerNodeId ?? -1;
  }
  private request(nodesToReach: NodeMask) {
    return {
      volume: this.change.volume,
      tid: this.tid,
      // In a resize, the field of the reachable nodes carries the size.
      flags: TWOPC_FLAG.HAS_FLAGS | (this.change.resize ? 0 : TWOPC_FLAG.HAS_REACHABLE),
      initiatorNodeId: this.resource.nodeId,
      targetNodeId: this.targetNodeId,
      nodesToReach,
    };
  }

  /** A neighbour answered. */
  onReply(connection: Connection, reply: Reply): void {
    if (!this.preparing || reply.tid !== this.tid || reply.initiatorNodeId !== this.resource.nodeId) return;
    if (this.votes.get(connection) !== 'pending') return;
    const vote = overtakesLossOfQuorum(connection, reply) ? 'retry' : voteIn(reply);
    this.votes.set(connection, vote);
    if (vote === 'yes') {
      this.outcome[connection === this.leaving ? 'targetReachable' : 'reachable'] |= reply.reachableNodes;
      mergePrimaries(this.outcome, reply, this.change.resize !== undefined);
    }
    const { name, peerNodeId } = connection;
    if (vote === 'no')
      this.infoTexts.push(`Declined by peer ${name} (id: ${peerNodeId}), see the kernel log there\n`);
    if (vote === 'no' && connection === this.joining) noteOtherPrimary(connection, reply.primaryNodes);
    this.evaluate();
  }
  /** A neighbour is gone that had yet to reply, or that is to be connected (engine.md 7.4). */
  onConnectionLost(connection: Connection): void {
    if (!this.preparing) return;
    if (connection === this.joining || this.votes.get(connection) === 'pending')
      this.votes.set(connection, 'retry');
    // The verdict must not be sent on the next connection.
    else this.votes.delete(connection);
    this.evaluate();
  }
  /** Aborts, because a node with a lower id has a concurrent change and goes first (engine.md 7.3), or because a vote is out of date. */
  yieldTo(): void {
    this.conclude(StateCode.ConcurrentStateChange);
  }

  /** Concludes if all votes are in. Also called when the handshake of a connect has made progress. */
  evaluate(): void {
    const { joining, votes } = this;
    if (!this.preparing) return;
    if (anyVote(votes, 'retry')) return this.conclude(StateCode.ConcurrentStateChange);
    const handshake = joining && handshakeOutcome(joining.peerDevices);
    if (handshake === 'retry') return this.conclude(StateCode.HandshakeRetry);
    if (handshake === 'disconnect') return this.conclude(StateCode.HandshakeDisconnect);
    // A connect fails at the first refusal, any other change once all nodes have voted.
    const isPending = anyVote(votes, 'pending') || handshake === 'pending';
    if (anyVote(votes, 'no') && (joining || !isPending)) return this.conclude(StateCode.RefusedByPeer);
    if (!isPending && !storesOutdated(this.resource, this.word, 'disk', () => this.evaluate()))
      this.conclude(StateCode.ClusterWideSuccess);
  }

  // --- the verdict

  private conclude(proposed: number): void {
    if (!this.preparing) return;
    this.preparing = false;
    this.timer?.cancel();
    let code = proposed;
    const { resize } = this.change;
    if (code === StateCode.ClusterWideSuccess) {
      if (resize !== undefined) return this.concludeResize(resize);
      code = this.checkOutcome();
    }
    if (code >= StateCode.Success) return this.commitCluster();
    this.sendVerdict('P_TWOPC_ABORT');
    const text = `Aborting cluster-wide state change ${this.tid} (${this.elapsed()}ms) rv = ${code}`;
    logLine(this.resource, 'info', text);
    this.retryOrFinish(code, true);
  }
  /** The smallest of the maximum sizes counts, unless the operator wants less (engine.md 7.5). */
  private concludeResize(plan: ResizePlan): void {
    const { device, userSize } = plan;
    const maximum = largestSize(plan, this.outcome);
    const size = userSize > 0 ? Math.min(userSize, maximum) : maximum;
    const what = `cluster-wide size change ${this.tid} (${this.elapsed()}ms)`;
    if (size === device.size) {
      this.sendVerdict('P_TWOPC_ABORT');
      logLine(device, 'info', `Aborting ${what} size unchanged`);
      return this.finish(StateCode.NothingToDo);
    }
    if (size < device.size && userSize === 0) {
      this.sendVerdict('P_TWOPC_ABORT');
      logLine(device, 'warning', `Implicit shrink not allowed. Use --size=${size}s for explicit shrink.`);
      logLine(device, 'info', `Aborting ${what} rv = ${ErrorCode.ImplicitShrink}`);
      return this.finish(ErrorCode.ImplicitShrink);
    }
    logLine(device, 'info', `Committing ${what}`);
    this.outcome.reachable = BigInt(size);
    this.sendVerdict('P_TWOPC_COMMIT');
    plan.agreed(size, this.outcome.primaryNodes);
    this.finish(StateCode.ClusterWideSuccess);
  }
  private elapsed(): number {
    return Math.round(this.resource.time - this.startedAt);
  }

  /** Own contribution and local vetoes (engine.md 7.2 step 8). */
  private checkOutcome(): number {
    const { resource, outcome, change, joining, leaving } = this;
    // A Primary was lost after it voted: a commit would outdate every disk for a Primary that may be dead.
    if (lostSincePrepare(resource, outcome.primaryNodes) !== NO_NODES) return StateCode.ConcurrentStateChange;
    if (change.kind === 'empty') {
      if (outdatesFirst(resource, outcome)) return StateCode.ConcurrentStateChange;
      if (cannotBeOutdated(resource, outcome)) return StateCode.LowerThanOutdated;
    }
    // A connect announces our role, and does not change it.
    const newRole = joining ? undefined : changedField(this.word, 'role');
    const promoting = newRole === Role.Primary;
    const staysPrimary = resource.isPrimary && newRole === undefined;
    if (promoting || staysPrimary) addOwnPrimary(resource, outcome, this.reachImmediately());
    const text = `State change ${this.tid}: primary_nodes=${hex(outcome.primaryNodes)}, weak_nodes=${hex(outcome.weakNodes)}`;
    logLine(resource, 'info', text);
    if (leaving) {
      if ((outcome.reachable & outcome.targetReachable) === NO_NODES) {
        logLine(leaving, 'info', 'Cluster is now split');
      } else {
        outcome.reachable |= outcome.targetReachable;
        outcome.targetReachable = outcome.reachable;
      }
    }
    const code =
      promoting || joining ? checkPrimaries(resource, change, outcome) : StateCode.ClusterWideSuccess;
    const refusal = code < StateCode.Success ? undefined : change.whyNoQuorum?.(outcome);
    if (refusal === undefined) return code;
    this.infoTexts.push(refusal);
    return StateCode.NoQuorum;
  }
  private reachImmediately(): NodeMask {
    return directlyConnected(this.resource) | (this.joining ? nodeBit(this.joining.peerNodeId) : NO_NODES);
  }

  private commitCluster(): void {
    const text = `Committing cluster-wide state change ${this.tid} (${this.elapsed()}ms)`;
    logLine(this.resource, 'info', text);
    noteVoteGiven(this.resource, this.change.target);
    noteLeftOut(this.resource, this.outcome.reachable);
    const last = localLast(this.change, this.word);
    if (last) this.sendVerdict('P_TWOPC_COMMIT');
    const options = { ...this.change.options, prepared: true, reachable: this.outcome.reachable };
    const code = changeState(this.resource, options, () => this.change.edit('commit', this.outcome));
    if (code >= StateCode.Success) {
      if (!last) this.sendVerdict('P_TWOPC_COMMIT');
      return this.finish(StateCode.ClusterWideSuccess);
    }
    if (last) {
      logLine(this.resource, 'error', `FATAL: Local commit of already committed ${this.tid} failed! `);
      // The peers assume that the change was made, so they are sent our real state.
      for (const peer of this.resource.connections.filter(isConnected))
        for (const one of peer.peerDevices) sendState(one);
    } else this.sendVerdict('P_TWOPC_ABORT');
    this.finish(code);
  }
  private sendVerdict(type: 'P_TWOPC_COMMIT' | 'P_TWOPC_ABORT'): void {
    const { outcome } = this;
    const request = this.request(complement(this.reachImmediately()));
    const isIncapable = this.change.resize === undefined && arePrimariesIncapable(outcome);
    const flags = isIncapable ? request.flags | TWOPC_FLAG.PRI_INCAPABLE : request.flags;
    for (const [peer, vote] of this.votes) {
      if (vote === 'pending' && !peer.link.up) continue;
      const reached = peer === this.leaving ? outcome.targetReachable : outcome.reachable;
      peer.link.sendData({
        type,
        ...request,
        flags: flags >>> 0,
        primaryNodes: outcome.primaryNodes,
        reachableNodes: type === 'P_TWOPC_ABORT' ? NO_NODES : reached,
      });
    }
    if (type === 'P_TWOPC_ABORT') endSession(this.joining);
  }

  /** `reachable` is given if no peer is reachable: this node is the only member from now on (engine.md 7.6). */
  private changeLocally(reachable?: NodeMask): number {
    const { resize } = this.change;
    const options = { ...this.change.options, reachable };
    if (resize === undefined)
      return changeState(this.resource, options, () => this.change.edit('local', undefined));
    resize.alone();
    return StateCode.Success;
  }

  // --- the end

  private randomDelay(): number {
    const { resource } = this;
    const links = resource.connections.filter(({ now }) => now.cstate >= ConnectionState.Connecting).length;
    const limit =
      resource.options.twopcRetryTimeout * 100 * Math.max(1, links) * 2 ** Math.min(this.retries, 5);
    return resource.host.ports.random.below(Math.max(1, limit));
  }
  private retryOrFinish(code: number, alreadyAborted = false): void {
    // A connect is retried by its caller (connection/connect-transaction.ts).
    const transient = code === StateCode.Timeout || code === StateCode.ConcurrentStateChange;
    if (!transient || this.change.kind === 'connect') return this.finish(code);
    const delay = this.randomDelay();
    this.retries++;
    this.infoTexts = [];
    if (alreadyAborted) logLine(this.resource, 'info', `Retrying cluster-wide state change after ${delay}ms`);
    this.resource.after(delay, () => this.begin());
  }
  private finish(code: number): void {
    if (this.resource.twopc.local !== this) return;
    this.resource.twopc.local = undefined;
    restoreUpToDate(this.resource);
    if (this.change.kind === 'connect') restAfterConnect(this.resource, code, () => startNext(this.resource));
    this.done(code, this.infoTexts);
    startNext(this.resource);
  }
}
