/** Brings one resource back after a restart of the daemon. Its users wait until its former state is restored, or cannot be. */
import { ConnectionState, DiskState, Role } from '../../contract/states';
import { type FormerBitmap } from '../bitmap/shared-bitmap';
import { noteDroppedWrite } from '../data/writes/own-cache';
import { actsAsEstablished, isConnected, isOpenForWriting } from '../facts/derived';
import { type Host } from '../host';
import { type Connection, type Resource } from '../model/objects';
import { nodesIn } from '../node-mask';
import { type TimerHandle } from '../ports';
import { noteWhyPrimary } from '../roles/set-role';
import { refreshDerivedState } from '../state/transaction';
import { canServe } from './await-peer';
import {
  recallDroppedWrites,
  recallLeftDisks,
  recallPrimaryPeers,
  recallRole,
  recallSharedUuids,
  recallUnflushedWrites,
  recallUpToDate,
  recallVotes,
  regainTiebreaker,
} from './recall-state';
import {
  examinedDisks,
  isInUse,
  isOpen,
  type ResourceRecord,
  votesOf,
  withFailedDisks,
} from './resource-record';
import { SameData } from './same-data';
import { connectSteps, diskSteps, objectSteps, requestStep, runSteps } from './set-up';
import { recallSinceBoot } from '../state/since-boot';

/** Milliseconds that I/O waits for peers that it could do without: with them, writes are replicated and need no resync. */
const PEER_WAIT = 3_000;
/** Milliseconds that peers get at least, after a hanging disk has used up the time. */
const AFTER_HANG = 10_000;
/** Milliseconds within which the first connects end, unless they are held up. */
const FIRST_CONNECTS = 1_000;
/** Milliseconds after a held-up connect. A peer whose disk hangs leaves by `ko-count` (42 s), and returns by `disk-timeout` (60 s). */
const AFTER_HOLD_UP = 30_000;
/** Maximum extension of the wait, in milliseconds, for a disk that may hang on a peer: more than the `disk-timeout` of `udrbd init`. */
const LONGEST_HANG = 70_000;
/** Milliseconds between two checks when no event arrives. */
const LOOK = 100;

type Stage =
  | { readonly kind: 'setting-up' | 'recalled' | 'over' }
  | {
      readonly kind: 'waiting' | 'promoting';
      readonly began: number;
      readonly peersUntil: number;
      deadline: number;
      readonly lastDeadline: number;
      readonly done: (failure: string | undefined) => void;
    };
type Waiting = Extract<Stage, { readonly peersUntil: number }>;

/**
 * The peer responds, but the cluster has not yet agreed to the connection: other resources are ahead in the queue, or a disk that hangs on
 * some node delays the connect until it is detached.
 */
const isHeldUp = ({ now, link }: Connection): boolean =>
  now.cstate === ConnectionState.Connecting && (link.phase === 'running' || link.turn?.isWaiting === true);

/** The methods are called in the order in which they are declared, each within an engine input. */
export class Resumption {
  readonly name: string;
  private readonly data: SameData;
  private readonly unsubscribe: () => void;
  private stage: Stage = { kind: 'setting-up' };
  private hasPromoted = false;
  private timer: TimerHandle | undefined;

  /** From now on the resource is watched, whoever sets it up. */
  constructor(
    private readonly host: Host,
    private readonly record: ResourceRecord,
    private readonly after: 'reload' | 'crash',
  ) {
    this.name = record.snapshot.name;
    if (after === 'crash') this.record = withFailedDisks(record, examinedDisks(record));
    this.data = new SameData(this.record);
    this.unsubscribe = host.subscribe(({ resource }) => {
      if (resource !== this.name) return;
      this.look();
      this.decideIn(0);
    });
  }
  /** What the next daemon resumes from, if this one crashes first. */
  get recordForCrash(): ResourceRecord {
    const { attachedAnew, doubtAfterCrash: doubt } = this.data;
    const resource = this.stage.kind === 'setting-up' ? undefined : this.resource;
    const voting = resource && { votes: votesOf(resource), leftDisks: nodesIn(resource.leftDisks) };
    const record = this.after === 'crash' ? withFailedDisks(this.record, this.data.failed) : this.record;
    return { ...record, ...voting, attachedAnew: [...attachedAnew], ...(doubt && { doubt }) };
  }
  private get wasPrimary(): boolean {
    return this.record.snapshot.info.role === Role.Primary;
  }
  private get resource(): Resource | undefined {
    return this.host.resources.get(this.name);
  }

  createObjects(done: (refusals: readonly string[]) => void): void {
    runSteps(this.host, objectSteps(this.host, this.record.snapshot), done);
  }
  /** `bitmaps`: by minor. */
  attachAndConnect(
    bitmaps: ReadonlyMap<number, FormerBitmap>,
    done: (refusals: readonly string[]) => void,
  ): void {
    const { host, record, resource } = this;
    if (resource !== undefined) recallSinceBoot(resource, record.sinceBoot ?? 'confirmed');
    // Before the attach: a deleted disk may be newer than ours.
    if (resource !== undefined) recallLeftDisks(resource, record);
    runSteps(host, diskSteps(host, record.snapshot, bitmaps), (refusals) =>
      this.recall(() =>
        runSteps(host, connectSteps(host, record.snapshot), (more) => done([...refusals, ...more])),
      ),
    );
  }
  private recall(done: () => void): void {
    const { resource, data } = this;
    this.look();
    if (resource === undefined) return done();
    for (const device of resource.devices) {
      if (device.backing !== undefined || !data.isOnOwnDisk(device) || data.doWithout(device)) continue;
      // A reload has flushed the disk.
      if (this.after === 'crash' && this.wasPrimary)
        data.giveUp(`the disk of minor ${device.minor} has failed, and may lack unflushed writes`);
    }
    recallVotes(resource, this.record);
    this.stage = { kind: 'recalled' };
    if (!this.wasPrimary && data.areDisksAttached) recallPrimaryPeers(resource, this.record);
    if (!this.wasPrimary || data.doubt !== undefined) return done();
    for (const device of resource.devices) if (data.isOnOwnDisk(device)) recallUpToDate(device);
    if (this.after === 'crash' || !data.areDisksAttached) return done();
    this.hasPromoted = true;
    recallRole(resource, this.record, done);
  }

  /**
   * `done` gets undefined when the users may continue, or the reason why they get errors. After `left` milliseconds only quorum is still
   * waited for, and only if `on-no-quorum` suspends I/O.
   */
  whenReady(left: number, done: (failure: string | undefined) => void): void {
    const { resource, stage } = this;
    // `attachAndConnect` was skipped. The kept votes are not recalled: the resource may have been connected, and have voted, since.
    if (stage.kind === 'setting-up' && resource !== undefined) {
      recallLeftDisks(resource, this.record);
      refreshDerivedState(resource, 'restart');
    }
    const patience = this.data.hasLostDisk ? Math.max(left, AFTER_HANG) : left;
    const now = this.host.ports.scheduler.now();
    this.stage = {
      kind: 'waiting',
      began: now,
      peersUntil: now + Math.min(patience, PEER_WAIT),
      deadline: now + patience,
      lastDeadline: now + patience + LONGEST_HANG,
      done,
    };
    this.decide();
  }
  /** A cluster manager or an administrator wants the resource Secondary, so it is not promoted behind their back. */
  cancel(reason = 'it was demoted by command'): void {
    this.data.giveUp(reason);
    this.decideIn(0);
  }

  /** Called when the users have reopened the devices or got errors. A resource promoted for its openers is demoted at their last close. */
  settleRole(hasFailed: boolean, done: () => void): void {
    const { resource, host, name } = this;
    const staysPrimary = !this.hasPromoted || (!hasFailed && this.record.explicitPrimary);
    if (resource === undefined || staysPrimary) return done();
    noteWhyPrimary(resource, 'openers');
    if (!hasFailed && resource.devices.some(isOpenForWriting)) return done();
    runSteps(host, [requestStep(host, { command: 'secondary', resource: name, force: false })], done);
  }

  private look(): void {
    const { resource, data } = this;
    data.look(resource);
    // Otherwise a peer that has stayed up would become the sync source, as after a power cut.
    const claims = this.wasPrimary && this.stage.kind !== 'over' && data.doubt === undefined;
    for (const device of resource?.devices ?? []) device.keptAllWrites = claims && data.isOnOwnDisk(device);
  }
  private decideIn(delay: number): void {
    if (this.stage.kind !== 'waiting') return;
    this.timer?.cancel();
    this.timer = this.host.ports.scheduler.after(delay, { onTimer: () => this.decide() });
  }
  private decide(): void {
    const { stage, resource, data } = this;
    if (stage.kind !== 'waiting') return;
    if (resource !== undefined && this.wasPrimary) recallSharedUuids(resource, this.record);
    this.look();
    const missing = data.missingPeers(resource, ConnectionState.Connected);
    const now = this.host.ports.scheduler.now();
    if (resource !== undefined) this.seekQuorum(stage, resource, missing);
    this.decideIn(LOOK);
    if (!isInUse(this.record.snapshot)) {
      // Until the peers are back, an open here could promote this node although a peer is Primary.
      if (missing.length === 0 || now >= stage.peersUntil) this.end(stage, undefined);
    } else if (data.doubt !== undefined) this.end(stage, data.doubt);
    else if (resource !== undefined && data.isVerified(resource)) this.decideInUse(stage, resource, missing);
    else if (now >= stage.deadline)
      this.end(stage, data.areDisksAttached ? lateness(missing) : 'its disks were not attached in time');
  }
  private decideInUse(stage: Waiting, resource: Resource, missing: readonly string[]): void {
    const now = this.host.ports.scheduler.now();
    const isPrimary = resource.isPrimary;
    const isSafe = missing.length === 0 || isPrimary || hasMajority(resource);
    const isLate = now >= stage.deadline;
    if (isSafe && (isPrimary || !this.wasPrimary)) {
      const isWhole = missing.length === 0 && !this.awaitsResync(resource);
      const isReady = canServe(resource) && (isWhole || now >= stage.peersUntil);
      // Past the deadline the requests are released, and fail only as long as quorum is missing, as on any node.
      if (isReady || isLate) this.end(stage, undefined);
    } else if (isLate) this.end(stage, lateness(missing));
    else if (isSafe && canServe(resource)) {
      // A peer that was absent before the restart may have come up meanwhile, so it gets a moment to connect.
      const unheard = this.data.missingPeers(resource, ConnectionState.Unconnected);
      if (unheard.length === 0 || now >= stage.peersUntil) this.promote(stage, resource);
    }
  }
  /** Asks for the tiebreaker's vote, hurries the handshakes, and extends the deadline while peers or quorum are worth waiting for. */
  private seekQuorum(stage: Waiting, resource: Resource, missing: readonly string[]): void {
    const now = this.host.ports.scheduler.now();
    const { snapshot } = this.record;
    const { connections, devices, options } = resource;
    if (snapshot.devices.every(({ info }) => info.hasQuorum)) regainTiebreaker(resource);
    if (isOpen(snapshot)) for (const { link } of connections) link.turn?.hurry();
    // Such a resource prefers waiting to I/O errors.
    const suspends = resource.usesQuorum && options.onNoQuorum === 'suspend-io';
    const isAwaited = connections.some(isHeldUp) || (suspends && missing.length > 0);
    if (now >= stage.began + FIRST_CONNECTS && isAwaited)
      stage.deadline = Math.min(stage.lastDeadline, Math.max(stage.deadline, now + AFTER_HOLD_UP));
    // When quorum returns, the other peers and the promotion take a while more.
    if (suspends && this.data.areDisksAttached && devices.some((device) => !device.now.haveQuorum))
      stage.deadline = Math.max(stage.deadline, now + AFTER_HOLD_UP);
  }
  /** A peer that was UpToDate before the restart is not yet UpToDate and Established again. */
  private awaitsResync(resource: Resource): boolean {
    return this.record.snapshot.connections.some(({ peerNodeId, peerDevices }) =>
      peerDevices.some(({ volume, info }) => {
        const now = resource.connectionTo(peerNodeId)?.peerDevice(volume)?.now;
        const isBack = now?.pdsk === DiskState.UpToDate && actsAsEstablished(now.repl);
        return info.disk === DiskState.UpToDate && !isBack;
      }),
    );
  }
  private promote(stage: Waiting, resource: Resource): void {
    const { host, name } = this;
    this.stage = { ...stage, kind: 'promoting' };
    runSteps(host, [requestStep(host, { command: 'primary', resource: name, force: false })], ([refusal]) => {
      if (refusal === undefined) this.hasPromoted = true;
      if (refusal === undefined && this.after === 'crash') this.recallWrites(resource);
      this.stage = stage;
      this.decideIn(refusal === undefined ? 0 : LOOK);
    });
  }
  private recallWrites({ devices }: Resource): void {
    for (const device of devices) {
      if (this.data.hasUnverifiedData(device)) noteDroppedWrite(device);
      recallUnflushedWrites(device, this.data.isOnOwnDisk(device));
    }
  }
  private end({ done }: Waiting, failure: string | undefined): void {
    this.stage = { kind: 'over' };
    this.timer?.cancel();
    this.unsubscribe();
    this.look();
    if (failure === undefined && this.resource !== undefined) recallDroppedWrites(this.resource, this.record);
    // Peers that are still missing may be about to connect, and may be needed by then.
    for (const { peerNodeId, info } of this.record.snapshot.connections) {
      const connection = this.resource?.connectionTo(peerNodeId);
      const isMissing = connection !== undefined && !isConnected(connection);
      if (info.connection === ConnectionState.Connected && isMissing)
        this.host.settings.onPeerAway?.(connection);
    }
    done(failure);
  }
}

/** We reach a majority, so no peer can have been promoted without our learning of it. */
function hasMajority({ usesQuorum, connections, devices }: Resource): boolean {
  if (!usesQuorum) return false;
  const reached = connections.filter(({ peerDevices }) =>
    peerDevices.every(({ now }) => now.pdsk !== DiskState.DUnknown),
  );
  return 2 * (reached.length + 1) > connections.length + 1 && devices.every(({ now }) => now.haveQuorum);
}

const lateness = (missing: readonly string[]): string =>
  missing.length === 0
    ? 'it could not be promoted in time'
    : `${missing.join(' and ')} did not connect in time, and may have been promoted`;
