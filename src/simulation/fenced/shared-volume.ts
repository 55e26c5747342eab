import { type Opener } from '../../engine/application-io';
import { type ErrnoCode } from '../../engine/ports';
import { block } from '../cluster/cluster-settings';
import { Violation } from '../cluster/violation';
import { recognise, sectorBytes, taggedSectors } from '../model/tagged-sectors';
import { WriteHistory, type WriteRecord } from '../model/write-history';
import { type FencedHost, type Surroundings } from './fenced-host';

/**
 * One volume as a cluster file system uses it: no two writes of a block at a time, each of them committed. There is one line of history,
 * whoever writes: what was committed is read by every Primary from then on, and is on every disk at rest.
 */
export class SharedVolume {
  private readonly history = new WriteHistory();
  private position = this.history.root;
  private readonly writes = new Map<WriteRecord, FencedHost>();
  private readonly reads = new Map<Uint8Array, FencedHost>();

  constructor(
    private readonly around: Surroundings,
    readonly number: number,
  ) {}

  isUsedBy(host: FencedHost): boolean {
    return [...this.writes.values(), ...this.reads.values()].includes(host);
  }
  /** With FUA, or with a flush after it. */
  commit(host: FencedHost, opener: Opener, sector: number, fua: boolean): void {
    if ([...this.writes.keys()].some(({ firstSector }) => firstSector === sector)) return;
    const record = this.history.issue(sector, block, false);
    const name = `write ${record.id} to sector ${sector} of volume ${this.number}`;
    this.writes.set(record, host);
    this.around.world.trace.line(() => `${host.name} application: ${name}`);
    const committed = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`${host.name}: ${name} failed with error ${error}`);
      this.writes.delete(record);
      this.position = this.history.acknowledge(record, this.position);
      this.around.histogram.count('write: acknowledged');
      this.around.world.trace.line(() => `${host.name} application: ${name} ended`);
    };
    const onIoDone = (error: ErrnoCode): void =>
      fua || error !== 0 ? committed(error) : opener.flush({ onIoDone: committed });
    host.machine.input(() =>
      opener.write(sector * sectorBytes, taggedSectors(record.id, sector, block), fua, { onIoDone }),
    );
  }
  read(host: FencedHost, opener: Opener, sector: number): void {
    const bytes = new Uint8Array(block * sectorBytes);
    const asOf = this.history.now;
    this.reads.set(bytes, host);
    const onIoDone = (error: ErrnoCode): void => {
      if (error !== 0) throw new Violation(`a read on ${host.name} failed with error ${error}`);
      this.reads.delete(bytes);
      this.around.histogram.count('read');
      this.judge(`a read on ${host.name}`, bytes, sector, asOf);
    };
    host.machine.input(() => opener.read(sector * sectorBytes, bytes, { onIoDone }));
  }
  hostStopped(host: FencedHost): void {
    for (const [bytes, reader] of this.reads) if (reader === host) this.reads.delete(bytes);
    for (const [record, writer] of this.writes) {
      if (writer !== host) continue;
      this.writes.delete(record);
      this.history.end(record);
    }
  }
  judgeAtRest(hosts: readonly FencedHost[]): void {
    let before: Uint8Array | undefined;
    for (const host of hosts) {
      const bytes = host.disk(this.number).medium.readNow(0, this.around.settings.dataSectors * sectorBytes);
      this.judge(`the disk of ${host.name} at rest`, bytes, 0, this.history.now);
      if (before !== undefined && Buffer.compare(before, bytes) !== 0)
        throw new Violation(`volume ${this.number} of ${host.name} differs from another one, both UpToDate`);
      before = bytes;
    }
  }
  private judge(what: string, bytes: Uint8Array, first: number, asOf: number): void {
    for (let i = 0; i * sectorBytes < bytes.length; i++) {
      const wrong = this.history.contradiction(
        this.position,
        asOf,
        first + i,
        recognise(bytes, i, first + i),
      );
      if (wrong !== undefined) throw new Violation(`${what}, volume ${this.number}: ${wrong}`);
    }
  }
}
