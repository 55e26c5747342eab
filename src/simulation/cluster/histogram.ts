/** How often what was tried and what came of it, so that nobody overlooks what was never tried. */
export class Histogram {
  readonly counts = new Map<string, number>();

  count(name: string, times = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + times);
  }
  add(counts: ReadonlyMap<string, number>): void {
    for (const [name, times] of counts) this.count(name, times);
  }

  /** One line a name, sorted by name. */
  lines(): readonly string[] {
    const names = [...this.counts.keys()].sort();
    const width = Math.max(0, ...names.map((name) => name.length));
    return names.map((name) => `${name.padEnd(width)} ${String(this.counts.get(name)).padStart(10)}`);
  }
}
