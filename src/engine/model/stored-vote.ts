/** What a node keeps of a volume on its host's own storage, so that it still knows it after a restart or without its disk. */
import { type StoredVotes } from '../ports';
import { withoutPrimaryBit } from './lineage';
import { NO_NODES, nodeBit, type NodeMask } from '../node-mask';

export class StoredVote {
  /** The UUID, with `doubtsAbsence` as its lowest bit. */
  private wanted: bigint;
  private stored: bigint;
  private waiters: (() => void)[] = [];
  isStoring = false;
  /** Nodes whose disks have been seen since the UUID was set, and do not know it. */
  unknownTo: NodeMask = NO_NODES;

  constructor(
    private readonly port: StoredVotes | undefined,
    private readonly resource: { readonly name: string },
    private readonly volume: number,
  ) {
    this.wanted = this.stored = port?.recall(resource.name, volume) ?? 0n;
  }

  /** The newest current UUID under which this node has worked; 0 = none. */
  get uuid(): bigint {
    return withoutPrimaryBit(this.wanted);
  }
  /** The meta-data on our disk may say of a node that it is Outdated or no member, although it has been in touch since. */
  get doubtsAbsence(): boolean {
    return (this.wanted & 1n) !== 0n;
  }

  /** `stored` is called if there is something to wait for, when that is over. */
  set(uuid: bigint, doubtsAbsence: boolean, stored: () => void): void {
    if (withoutPrimaryBit(uuid) !== this.uuid) this.unknownTo = NO_NODES;
    this.wanted = withoutPrimaryBit(uuid) | (doubtsAbsence ? 1n : 0n);
    if (this.isStoring || this.wanted === this.stored) return;
    this.storeNext();
    if (this.isStoring) this.waiters.push(stored);
  }

  noteUnknownTo(node: number): void {
    this.unknownTo |= nodeBit(node);
  }

  /** Possibly at once. */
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
