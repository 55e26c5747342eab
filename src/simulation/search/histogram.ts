/** How often each kind of finding has come up. */
export class Histogram {
  private readonly counts = new Map<string, number>();

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** One line a name, sorted by name. */
  lines(): readonly string[] {
    const names = [...this.counts.keys()].sort();
    const width = Math.max(0, ...names.map((name) => name.length));
    return names.map((name) => `${name.padEnd(width)} ${String(this.counts.get(name)).padStart(10)}`);
  }
}
