/**
 * The backing disks, for the next worker: it opens the very files, whatever has become of their names, and uses as much of them as
 * this one. What is kept is a descriptor that only names the file. So the claim ends with the last request of a worker that died,
 * and tells the next one when no late write can come any more.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { promisify } from 'node:util';
import { duplicate } from '../../system/descriptors';
import { type DiskKeeping, type FormerDisk } from '../disk/file-disks';
import { type KeptDescriptors } from './supervisor-link';

const O_PATH = 0o10000000;
const open = promisify(fs.open);

export interface KeptDisk {
  readonly path: string;
  readonly fd: number | undefined;
}

export const diskName = (path: string): string => `disk/${createHash('sha256').update(path).digest('hex')}`;

export class KeptDisks implements DiskKeeping {
  private readonly held = new Map<string, { readonly fd: number; users: number }>();
  private readonly former = new Map<string, FormerDisk>();

  constructor(private readonly kept: KeptDescriptors) {}

  formerDisk(path: string): FormerDisk | undefined {
    return this.former.get(path);
  }
  async keep(path: string, opened: number): Promise<() => void> {
    const fd = await open(`/proc/self/fd/${opened}`, O_PATH).catch(() => undefined);
    return fd === undefined ? () => undefined : this.hold(path, fd);
  }
  private hold(path: string, fd: number): () => void {
    const held = this.held.get(path) ?? { fd, users: 0 };
    if (held.users++ > 0) fs.closeSync(fd);
    else this.kept.keep(diskName(path), fd);
    this.held.set(path, held);
    return () => {
      if (--held.users > 0) return;
      this.held.delete(path);
      this.kept.drop(diskName(path));
      fs.closeSync(held.fd);
    };
  }

  /** With descriptors that are the caller's. */
  describe(): KeptDisk[] {
    return [...this.held].map(([path, { fd }]) => ({ path, fd: duplicate(fd) }));
  }
  /** Takes over the descriptor. Until the result is called, the disk is opened as it was, and waited for `patience` milliseconds. */
  inherit({ path, fd }: KeptDisk, size: number | undefined, patience: number): () => void {
    const release = fd === undefined ? undefined : this.hold(path, fd);
    const own = this.held.get(path)?.fd;
    const file = own === undefined ? path : `/proc/self/fd/${own}`;
    this.former.set(path, { file, size: size ?? Infinity, deadline: performance.now() + patience });
    return () => {
      this.former.delete(path);
      release?.();
    };
  }
}
