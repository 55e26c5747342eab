/** The stored vote: a volume's newest UUID, kept on the host's own storage, so that the node knows it after a restart or without its disk. */
import { type StoredVotes } from '../ports';
import { withoutPrimaryBit } from './lineage';
import { hasNode, NO_NODES, nodeBit, type NodeMask } from '../node-mask';

export class StoredVote {
  /** The UUID, with `doubtsAbsence` as its lowest bit. */
  private wanted: bigint;
  private stored: bigint;
  private waiters: (() => void)[] = [];
  isStoring = false;
  /** Nodes whose disks did not have the voted UUID, as a current or former one, when we last saw them. */
  unknownTo: NodeMask = NO_NODES;
  /** Nodes seen after the last disk that may have had the voted UUID. That disk may have resynced any other before it was replaced. */
  seenSince: NodeMask = NO_NODES;

  constructor(
    private readonly port: StoredVotes | undefined,
    private readonly resource: { readonly name: string },
    private readonly volume: number,
  ) {
    this.wanted = this.stored = port?.recall(resource.name, volume) ?? 0n;
  }

  /** The newest current UUID that this node has used; 0 = none. */
  get uuid(): bigint {
    return withoutPrimaryBit(this.wanted);
  }
  /** Our disk's meta-data may record a node as Outdated or as no member, although it has been in contact since. */
  get doubtsAbsence(): boolean {
    return (this.wanted & 1n) !== 0n;
  }

  /** If this starts a write to storage, `stored` is called when that has finished. */
  set(uuid: bigint, doubtsAbsence: boolean, stored: () => void): void {
    if (withoutPrimaryBit(uuid) !== this.uuid) this.unknownTo = NO_NODES;
    this.wanted = withoutPrimaryBit(uuid) | (doubtsAbsence ? 1n : 0n);
    if (this.isStoring || this.wanted === this.stored) return;
    this.storeNext();
    if (this.isStoring) this.waiters.push(stored);
  }

  /** Records whether a disk may have the voted UUID. A blank one may have been resynced and replaced again since we last saw it. */
  noteSeen(node: number, mayKnowIt: boolean, mayBeNew: boolean): void {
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

  private storeNext(): void {
    const { port, wanted } = this;
    this.isStoring = port !== undefined && wanted !== this.stored;
    this.stored = wanted;
    if (this.isStoring) port?.store(this.resource.name, this.volume, wanted, () => this.storeNext());
    else for (const waiter of this.waiters.splice(0)) this.whenStored(waiter);
  }
}
