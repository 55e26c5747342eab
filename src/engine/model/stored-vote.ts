/**
 * The stored vote: a volume's newest UUID and its membership, kept on the host's own storage, so that the node knows them after a restart
 * or without its disk.
 */
import { type Membership, NO_MEMBERSHIP, sameMembership } from '../../contract/membership';
import { type StoredVotes, type TimerHandle, type Vote } from '../ports';
import { withoutPrimaryBit } from './lineage';
import { hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';

/** Milliseconds before a failed store is repeated. */
const RETRY = 1000;
/** Milliseconds after which a store that has not ended counts as failed: as long as a peer waits for a write by default. */
const PATIENCE = 42_000;

/**
 * Stands for a vote that was damaged, lost or restored. No disk has it, so the node waits until it has met every disk, or one with quorum.
 * It differs from the all-ones bitmap UUID that peers send for "not in sync" in more than the lowest bit, which comparisons ignore.
 */
export const LOST_VOTE = 0xffff_ffff_ffff_fff0n;

/** The device, as far as its vote needs it. */
export interface VoteOwner {
  readonly resource: { readonly name: string; after(milliseconds: number, run: () => void): TimerHandle };
  readonly vnr: number;
  readonly unregistered: boolean;
}

/** `voter`: its node has voted for its UUID in our membership, so it is no disk of a new resource, and none that was rolled back. */
export type SeenDisk = 'blank' | 'voter' | 'other';

const sameVote = (a: Vote, b: Vote): boolean =>
  a.uuid === b.uuid && sameMembership(a.membership, b.membership);

export class StoredVote {
  /** Its UUID has `doubtsAbsence` as the lowest bit. */
  private wanted: Vote;
  private durable: Vote;
  /** `failing`: the node must not vote, and stores keep being tried. */
  private stage: 'stored' | 'storing' | 'failing' = 'stored';
  /** Runs from the first change that is not stored, however many stores follow. */
  private deadline: TimerHandle | undefined;
  private waiters: (() => void)[] = [];
  /** Nodes whose disks did not have the voted UUID, as a current or former one, when we last saw them. */
  unknownTo: NodeMask = NO_NODES;
  /** Nodes seen after the last disk that may have had the voted UUID. That disk may have resynced any other before it was replaced. */
  seenSince: NodeMask = NO_NODES;
  /** The voted UUID, if we have taken it without a disk, and no disk of ours has had it since. */
  private takenWithoutDisk = 0n;
  /** By node id: what its disk was when we last saw it. */
  readonly seenAs = new Map<number, SeenDisk>();

  /** `onProgress` is called when a store has ended and when storing begins to fail, before any waiter. */
  constructor(
    private readonly port: StoredVotes | undefined,
    private readonly owner: VoteOwner,
    private readonly onProgress: () => void,
  ) {
    const none = { uuid: 0n, membership: NO_MEMBERSHIP };
    this.wanted = this.durable = port?.recall(owner.resource.name, owner.vnr) ?? none;
  }

  /** The newest current UUID that this node has used; 0 = none. */
  get uuid(): bigint {
    return withoutPrimaryBit(this.wanted.uuid);
  }
  /** Our disk's meta-data may record a node as Outdated or as no member, although it has been in contact since. */
  get doubtsAbsence(): boolean {
    return (this.wanted.uuid & 1n) !== 0n;
  }
  get membership(): Membership {
    return this.wanted.membership;
  }
  get storedMembership(): Membership {
    return this.durable.membership;
  }
  /** The vote's file was damaged, lost or restored, and no other vote has replaced it yet. */
  get isLost(): boolean {
    return this.uuid === LOST_VOTE;
  }
  /** Whatever relies on the vote has to wait. */
  get isStoring(): boolean {
    return this.stage === 'storing';
  }
  /** The host's storage fails or hangs. Nothing waits for it: the node has neither quorum nor peers until it works again. */
  get isFailing(): boolean {
    return this.stage === 'failing';
  }

  get mayBeOnOwnDisk(): boolean {
    return this.takenWithoutDisk !== this.uuid;
  }

  set(uuid: bigint, doubtsAbsence: boolean, hasData = true): void {
    if (hasData) this.takenWithoutDisk = 0n;
    else if (withoutPrimaryBit(uuid) !== this.uuid) this.takenWithoutDisk = withoutPrimaryBit(uuid);
    if (withoutPrimaryBit(uuid) !== this.uuid) this.unknownTo = NO_NODES;
    this.want({ ...this.wanted, uuid: withoutPrimaryBit(uuid) | (doubtsAbsence ? 1n : 0n) });
  }
  setMembership(membership: Membership): void {
    this.want({ ...this.wanted, membership });
  }

  /** Records whether a disk may have the voted UUID. A blank one may have been resynced and replaced again since we last saw it. */
  noteSeen(node: number, mayKnowIt: boolean, mayBeNew: boolean, kind: SeenDisk): void {
    this.seenAs.set(node, kind);
    const lackedIt = mayBeNew ? this.unknownTo & this.seenSince : this.unknownTo;
    if (!mayKnowIt && !hasNode(lackedIt, node)) this.seenSince = NO_NODES;
    this.seenSince |= nodeBit(node);
    this.unknownTo = mayKnowIt ? this.unknownTo & ~nodeBit(node) : this.unknownTo | nodeBit(node);
  }

  /** `done` may be called at once. */
  whenStored(done: () => void): void {
    if (this.isStoring) this.waiters.push(done);
    else done();
  }

  private want(vote: Vote): void {
    this.wanted = vote;
    if (this.port === undefined) this.durable = vote;
    else if (this.stage === 'stored' && !sameVote(vote, this.durable)) {
      this.stage = 'storing';
      this.deadline = this.owner.resource.after(PATIENCE, () => this.enter('failing'));
      this.store(this.port);
    }
  }
  private store(port: StoredVotes): void {
    const { owner, wanted } = this;
    port.store(owner.resource.name, owner.vnr, wanted, (isStored) => {
      if (isStored) this.durable = wanted;
      else owner.resource.after(RETRY, () => owner.unregistered || this.store(port));
      if (isStored && !sameVote(wanted, this.wanted)) this.store(port);
      else this.enter(isStored ? 'stored' : 'failing');
    });
  }
  private enter(stage: 'stored' | 'failing'): void {
    if (stage === this.stage) return;
    this.stage = stage;
    this.deadline?.cancel();
    if (!this.owner.unregistered) this.onProgress();
    for (const waiter of this.waiters.splice(0)) this.whenStored(waiter);
  }
}
