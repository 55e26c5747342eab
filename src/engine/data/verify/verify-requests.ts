/** The digests that we have requested from a peer. They outlast a verify, so that no block id is reused while its reply is in flight. */
import { type Interval, IntervalKind } from '../../model/interval-set';
import { type Connection, type PeerDevice } from '../../model/objects';
import { RequestTable } from '../../model/request-lists';
import { type BlockFields } from '../block-packets';
import { onePer } from '../../one-per';

export class VerifyBlock implements Interval {
  readonly intervalKind = IntervalKind.Verify;
  serial = 0;
  idLow = 0;
  idHigh = 0;
  /** A write overlapped: the digests prove nothing. */
  skipped = false;
  /** The verify was stopped before the reply came; a late reply is ignored. */
  abandoned = false;
  constructor(
    readonly sector: number,
    readonly sectors: number,
    readonly isCloser: boolean,
  ) {}
}

class VerifyRequests {
  private readonly table = new RequestTable<VerifyBlock>();
  private readonly bySector = new Map<number, VerifyBlock>();

  constructor(private readonly connection: Connection) {}

  all(): VerifyBlock[] {
    return this.table.all();
  }
  add(block: VerifyBlock): void {
    this.table.add(block);
    this.bySector.set(block.sector, block);
  }
  /** The block that an answer is for; `abandoned` if nobody waits for the answer any more. */
  find({ sector, size, idHigh, idLow }: BlockFields): VerifyBlock | 'abandoned' | undefined {
    const ids = this.connection.capabilities.hasBlockIds;
    const block = ids ? this.table.find(idHigh, idLow) : this.bySector.get(sector);
    if (block?.sector !== sector || block.sectors * 512 !== size) return undefined;
    if (!block.abandoned) return block;
    this.remove(block);
    return 'abandoned';
  }
  remove(block: VerifyBlock): void {
    this.table.remove(block);
    if (this.bySector.get(block.sector) === block) this.bySector.delete(block.sector);
  }
}

export const verifyRequestsOf = onePer(({ connection }: PeerDevice) => new VerifyRequests(connection));
