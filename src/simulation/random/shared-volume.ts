import { type Opener } from '../../engine/application-io';
import { type ErrnoCode } from '../../engine/ports';
import { type Cluster } from '../cluster/cluster';
import { type Node } from '../cluster/node';
import { Violation } from '../cluster/violation';
import { sectorBytes, sectorsPerBlock as block } from '../checker/tagged-sectors';
import { Ledger, type Write } from '../checker/ledger';

/**
 * One volume as a cluster file system uses it: no two writes of a block at a time, each of them committed. There is one line of history,
 * whoever writes: what was committed is read by every Primary from then on, and is on every disk after convergence.
 */
export class SharedVolume {
  readonly ledger = new Ledger(({ first }) => ({ volume: this.number, offset: first * sectorBytes }));
  private readonly writes = new Map<Write, Node>();
  private readonly reads = new Map<Uint8Array, Node>();

  constructor(
    private readonly cluster: Cluster,
    readonly number: number,
  ) {}

  inFlightOn(node: Node): number {
    return [...this.writes.values(), ...this.reads.values()].filter((one) => one === node).length;
  }
  /** With FUA, or with a flush after it. */
  commit(node: Node, opener: Opener, sector: number, fua: boolean): void {
    if ([...this.writes.keys()].some(({ first }) => first === sector)) return;
    const record = this.ledger.issue({ first: sector, count: block });
    const name = `write ${record.id} to sector ${sector} of volume ${this.number}`;
    this.writes.set(record, node);
    this.cluster.world.trace.line(() => `${node.name} application: ${name}`);
    const committed = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`${node.name}: ${name} failed with error ${error}`);
      this.writes.delete(record);
      this.ledger.completed(record);
      this.ledger.flushed([record]);
      this.cluster.histogram.count('write: acknowledged');
      this.cluster.world.trace.line(() => `${node.name} application: ${name} ended`);
    };
    const onIoDone = (error: ErrnoCode): void =>
      fua || error !== 0 ? committed(error) : opener.flush({ onIoDone: committed });
    node.machine.input(
      () => record.bytes && opener.write(sector * sectorBytes, record.bytes, fua, { onIoDone }),
    );
  }
  read(node: Node, opener: Opener, sector: number): void {
    const bytes = new Uint8Array(block * sectorBytes);
    const wrongIn = this.ledger.beginRead({ first: sector, count: block });
    this.reads.set(bytes, node);
    const onIoDone = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`a read on ${node.name} failed with error ${error}`);
      this.reads.delete(bytes);
      this.cluster.histogram.count('read');
      const wrong = wrongIn(bytes);
      if (wrong) throw new Violation(`a read on ${node.name}, volume ${this.number}: ${wrong.text}`);
    };
    node.machine.input(() => opener.read(sector * sectorBytes, bytes, { onIoDone }));
  }
  nodeStopped(node: Node): void {
    for (const [bytes, reader] of this.reads) if (reader === node) this.reads.delete(bytes);
    for (const [record, writer] of this.writes) {
      if (writer !== node) continue;
      this.writes.delete(record);
      this.ledger.abandoned(record);
    }
  }
}
