import { type Opener } from '../../engine/application-io';
import { type ErrnoCode } from '../../engine/ports';
import { type Cluster } from '../cluster/cluster';
import { type Node } from '../cluster/node';
import { Violation } from '../cluster/violation';
import { sectorBytes, sectorsPerBlock as block, taggedSectors } from '../model/tagged-sectors';
import { WriteHistory, type WriteRecord } from '../model/write-history';

/**
 * One volume as a cluster file system uses it: no two writes of a block at a time, each of them committed. There is one line of history,
 * whoever writes: what was committed is read by every Primary from then on, and is on every disk after convergence.
 */
export class SharedVolume {
  private readonly history = new WriteHistory();
  private position = this.history.root;
  private readonly writes = new Map<WriteRecord, Node>();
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
    if ([...this.writes.keys()].some(({ firstSector }) => firstSector === sector)) return;
    const record = this.history.issue(sector, block, false);
    const name = `write ${record.id} to sector ${sector} of volume ${this.number}`;
    this.writes.set(record, node);
    this.cluster.world.trace.line(() => `${node.name} application: ${name}`);
    const committed = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`${node.name}: ${name} failed with error ${error}`);
      this.writes.delete(record);
      this.position = this.history.acknowledge(record, this.position);
      this.cluster.histogram.count('write: acknowledged');
      this.cluster.world.trace.line(() => `${node.name} application: ${name} ended`);
    };
    const onIoDone = (error: ErrnoCode): void =>
      fua || error !== 0 ? committed(error) : opener.flush({ onIoDone: committed });
    node.machine.input(() =>
      opener.write(sector * sectorBytes, taggedSectors(record.id, sector, block), fua, { onIoDone }),
    );
  }
  read(node: Node, opener: Opener, sector: number): void {
    const bytes = new Uint8Array(block * sectorBytes);
    const asOf = this.history.now;
    this.reads.set(bytes, node);
    const onIoDone = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`a read on ${node.name} failed with error ${error}`);
      this.reads.delete(bytes);
      this.cluster.histogram.count('read');
      this.check(`a read on ${node.name}`, bytes, sector, asOf);
    };
    node.machine.input(() => opener.read(sector * sectorBytes, bytes, { onIoDone }));
  }
  nodeStopped(node: Node): void {
    for (const [bytes, reader] of this.reads) if (reader === node) this.reads.delete(bytes);
    for (const [record, writer] of this.writes) {
      if (writer !== node) continue;
      this.writes.delete(record);
      this.history.end(record);
    }
  }
  checkDisks(): void {
    const length = this.cluster.hardware.dataSectors * sectorBytes;
    let before: Uint8Array | undefined;
    for (const node of this.cluster.nodes) {
      const bytes = node.disks[this.number]?.medium.readNow(0, length) ?? new Uint8Array();
      this.check(`the disk of ${node.name} after convergence`, bytes, 0, this.history.now);
      if (before !== undefined && Buffer.compare(before, bytes) !== 0)
        throw new Violation(`volume ${this.number} of ${node.name} differs from another one, both UpToDate`);
      before = bytes;
    }
  }
  private check(what: string, bytes: Uint8Array, first: number, asOf: number): void {
    const wrong = this.history.contradictionIn(bytes, first, asOf, this.position);
    if (wrong !== undefined) throw new Violation(`${what}, volume ${this.number}: ${wrong}`);
  }
}
