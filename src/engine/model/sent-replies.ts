/** Resync data that were sent and are not acknowledged yet. */

/**
 * A target may ask for a block again before its ack for the first reply is here: requests and acks come by different
 * streams. It acknowledges them in their order.
 */
export class SentReplies<Read extends { readonly sector: number; readonly sectors: number }> {
  private readonly bySector = new Map<number, Read[]>();
  size = 0;
  sectors = 0;

  add(read: Read): void {
    this.sectors += read.sectors;
    this.size++;
    const sent = this.bySector.get(read.sector);
    if (sent === undefined) this.bySector.set(read.sector, [read]);
    else sent.push(read);
  }
  has(read: Read): boolean {
    return this.bySector.get(read.sector)?.includes(read) === true;
  }
  /** Removes and returns the oldest reply for the range, which has been acknowledged. */
  take(sector: number, sectors: number): Read | undefined {
    const sent = this.bySector.get(sector) ?? [];
    const at = sent.findIndex((read) => read.sectors === sectors);
    if (at < 0) return undefined;
    const [read] = sent.splice(at, 1);
    if (sent.length === 0) this.bySector.delete(sector);
    this.size--;
    this.sectors -= sectors;
    return read;
  }
  takeAll(): Read[] {
    const all = [...this.bySector.values()].flat();
    this.bySector.clear();
    this.size = this.sectors = 0;
    return all;
  }
}
