/** What the supervisor holds for the next worker. While it holds a /dev/fuse descriptor, requests to that block device wait instead of failing. */
import fs from 'node:fs';
import { type Kept, RESOURCE } from './messages';

export class KeptThings {
  private readonly things = new Map<string, { readonly kept: Kept; readonly fd: number | undefined }>();

  all(): Iterable<{ readonly kept: Kept; readonly fd: number | undefined }> {
    return this.things.values();
  }
  descriptor(name: string): number | undefined {
    return this.things.get(name)?.fd;
  }
  get resources(): string[] {
    const records = [...this.things.keys()].filter((name) => name.startsWith(RESOURCE));
    return records.map((name) => name.slice(RESOURCE.length));
  }

  /** Takes over `fd`. */
  keep(kept: Kept, fd: number | undefined): void {
    this.drop(kept.name);
    this.things.set(kept.name, { kept, fd });
  }
  drop(name: string): void {
    const fd = this.descriptor(name);
    this.things.delete(name);
    if (fd !== undefined) fs.closeSync(fd);
  }
  dropAll(): void {
    for (const name of this.things.keys()) this.drop(name);
  }
  /** The host is to look dead: only resources with open block devices stay. */
  dropUnused(): void {
    const used = [...this.things.values()].flatMap(({ kept }) =>
      kept.needs ? [kept.name, ...kept.needs] : [],
    );
    const wanted = new Set(used);
    for (const name of this.things.keys()) if (!wanted.has(name)) this.drop(name);
  }
}
