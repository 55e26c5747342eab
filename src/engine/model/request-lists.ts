/** The two containers of the data path, which allocate nothing per request. */

/** Requests by block id: slot numbers are reused, and a serial number tells old replies from new ones. */
export class RequestTable<T extends { idLow: number; idHigh: number }> {
  private readonly entries: (T | undefined)[] = [];
  private readonly free: number[] = [];
  private generation = 0;

  add(request: T): void {
    const slot = this.free.pop() ?? this.entries.length;
    this.entries[slot] = request;
    this.generation = (this.generation + 1) & 0x7fffffff;
    request.idLow = slot;
    request.idHigh = this.generation;
  }
  find(idHigh: number, idLow: number): T | undefined {
    const request = this.entries[idLow];
    return request?.idHigh === idHigh ? request : undefined;
  }
  remove(request: T): void {
    if (this.entries[request.idLow] !== request) return;
    this.entries[request.idLow] = undefined;
    this.free.push(request.idLow);
  }
  all(): T[] {
    return this.entries.filter((entry) => entry !== undefined);
  }
}

/** First in, first out, without moving what is in it. */
export class Fifo<T> {
  private items: (T | undefined)[] = [];
  private head = 0;
  get length(): number {
    return this.items.length - this.head;
  }
  push(item: T): void {
    this.items.push(item);
  }
  first(): T | undefined {
    return this.items[this.head];
  }
  shift(): T | undefined {
    const item = this.items[this.head];
    if (item === undefined) return undefined;
    this.items[this.head++] = undefined;
    if (this.head > 64 && this.head * 2 > this.items.length) {
      this.items = this.items.slice(this.head);
      this.head = 0;
    }
    return item;
  }
  /** Is there an item for which `compare` is 0? Items are in ascending order of `compare`. */
  hasUpTo(compare: (item: T) => number): boolean {
    for (let at = this.head; at < this.items.length; at++) {
      const item = this.items[at];
      const order = item === undefined ? 1 : compare(item);
      if (order >= 0) return order === 0;
    }
    return false;
  }
  /** A copy, oldest first. */
  all(): T[] {
    return this.items.slice(this.head).filter((item) => item !== undefined);
  }
  clear(): void {
    this.items = [];
    this.head = 0;
  }
}
