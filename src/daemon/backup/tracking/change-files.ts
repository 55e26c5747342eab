/**
 * A file for each checkpoint of a device, with the blocks that were changed between it and the next one; old ones share files. Bits are only ever
 * set, so a write that a power cut tears loses none that had been flushed.
 */
import fs from 'node:fs';
import path from 'node:path';
import { stateFolderOf } from '../../../host-files/last-known-disk';
import { addPage, BlockSet, PAGE_BYTES, PAGE_SPAN } from '../block-set';
import { groupsOf } from './share-files';

/** Lines of JSON: the progress, in a sector of its own, and the checkpoints. The pages follow. */
const [CHECKPOINTS_AT, PAGES_AT] = [4096, PAGE_BYTES];
const MOST_CHECKPOINTS = 256;
/** A file that says so, until the next checkpoint. */
const DETACHED_WRITE = 'written-while-detached';
/** Bytes. Only those pieces of a page are written that have bits, so the rest of the file takes no space. */
const PIECE = 4096;
const ZEROS = Buffer.alloc(PAGE_BYTES);

export interface Checkpoint {
  readonly name: string;
  readonly file: string;
  /** Bytes of the device. */
  readonly size: number;
}
export interface Progress {
  readonly saves: number;
  /** The session that has ended with all of its changes in the file. */
  readonly completeFor?: string | undefined;
}
type Place = Omit<Checkpoint, 'name'>;
type Handle = fs.promises.FileHandle;

/** A file has the size of the latest checkpoint in it. */
export const latestOfEachFile = (checkpoints: readonly Checkpoint[]): Checkpoint[] =>
  checkpoints.filter(({ file }, index) => checkpoints[index - 1]?.file !== file);

const pagesOf = ({ size }: Place): number => Math.ceil(size / PAGE_SPAN);
const lengthOf = (place: Place): number => PAGES_AT + pagesOf(place) * PAGE_BYTES;

async function readAt(handle: Handle, at: number, into: Uint8Array): Promise<void> {
  const { bytesRead } = await handle.read(into, 0, into.length, at);
  if (bytesRead < into.length) throw new Error('a file is cut off');
}
async function writeAt(handle: Handle, at: number, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.length;)
    done += (await handle.write(bytes, done, bytes.length - done, at + done)).bytesWritten;
}
const writeLine = (handle: Handle, at: number, value: unknown): Promise<void> =>
  writeAt(handle, at, Buffer.from(`${JSON.stringify(value)}\n`));

async function using<Result>(
  file: string,
  flags: string,
  work: (handle: Handle) => Promise<Result>,
): Promise<Result> {
  const handle = await fs.promises.open(file, flags, 0o600);
  return work(handle).finally(() => handle.close());
}

/** Empties `blocks`, and flushes. */
async function addBlocks(handle: Handle, place: Place, blocks: BlockSet): Promise<void> {
  const stored = new Uint8Array(PAGE_BYTES);
  for (const [number, page] of blocks.pages) {
    blocks.pages.delete(number);
    if (number >= pagesOf(place)) continue;
    const start = PAGES_AT + number * PAGE_BYTES;
    await readAt(handle, start, stored);
    addPage(stored, page);
    const hasBits = (at: number): boolean =>
      at < PAGE_BYTES && ZEROS.compare(page, at, at + PIECE, 0, PIECE) !== 0;
    for (let at = 0; at < PAGE_BYTES; at += PIECE) {
      const from = at;
      while (hasBits(at)) at += PIECE;
      if (at > from) await writeAt(handle, start + from, stored.subarray(from, at));
    }
  }
  await handle.datasync();
}

/** All methods reject with what the file system says. */
export class ChangeFiles {
  readonly folder: string;

  constructor(runDirectory: string, minor: number) {
    this.folder = path.join(stateFolderOf(runDirectory), 'changes', String(minor));
  }

  /** `checkpoints`: its own, and those before it, latest first. */
  read(place: Place): Promise<Progress & { readonly checkpoints: readonly Checkpoint[] }> {
    return using(path.join(this.folder, place.file), 'r', async (handle) => {
      if ((await fs.promises.readdir(this.folder)).includes(DETACHED_WRITE))
        throw new Error('the disk was written to while it was detached');
      if ((await handle.stat()).size !== lengthOf(place)) throw new Error('a file is cut off');
      const head = Buffer.alloc(PAGES_AT);
      await readAt(handle, 0, head);
      const lineAt = (at: number): string => head.toString('utf8', at, head.indexOf(10, at));
      return { ...JSON.parse(lineAt(0)), checkpoints: JSON.parse(lineAt(CHECKPOINTS_AT)) };
    });
  }
  async addTo(blocks: BlockSet, place: Place): Promise<void> {
    await using(path.join(this.folder, place.file), 'r', async (handle) => {
      const page = new Uint8Array(PAGE_BYTES);
      for (let number = 0; number < pagesOf(place); number++) {
        await readAt(handle, PAGES_AT + number * PAGE_BYTES, page);
        if (!ZEROS.equals(page)) addPage(blocks.page(number), page);
      }
    });
  }
  /** Empties `blocks`. */
  async save(place: Place, blocks: BlockSet, progress: Progress): Promise<void> {
    await using(path.join(this.folder, place.file), 'r+', async (handle) => {
      await addBlocks(handle, place, blocks);
      await writeLine(handle, 0, progress);
      await handle.datasync();
    });
  }
  /** The latest file of each group gets the blocks of the others. Those stay, for the list that names them until the next one counts. */
  private async shareFiles(earlier: readonly Checkpoint[]): Promise<Checkpoint[]> {
    const shared: Checkpoint[] = [];
    for (const group of groupsOf(earlier)) {
      const [latest, ...others] = latestOfEachFile(group);
      if (latest === undefined) continue;
      const blocks = new BlockSet();
      for (const other of others) await this.addTo(blocks, other);
      if (blocks.pages.size > 0)
        await using(path.join(this.folder, latest.file), 'r+', (handle) => addBlocks(handle, latest, blocks));
      shared.push(...group.map((checkpoint) => ({ ...checkpoint, file: latest.file })));
    }
    return shared;
  }

  /** Also removes the files that neither it nor the checkpoint before it can need. */
  async create(checkpoint: Checkpoint, earlier: readonly Checkpoint[]): Promise<void> {
    const { folder } = this;
    await fs.promises.mkdir(folder, { recursive: true, mode: 0o700 });
    for (const name of await fs.promises.readdir(folder))
      if (!earlier.some(({ file }) => file === name)) await fs.promises.rm(path.join(folder, name));
    const shared = await this.shareFiles(earlier.slice(0, MOST_CHECKPOINTS - 1));
    await using(path.join(folder, checkpoint.file), 'wx', async (handle) => {
      await writeLine(handle, 0, { saves: 0 });
      await writeLine(handle, CHECKPOINTS_AT, [checkpoint, ...shared]);
      await handle.truncate(lengthOf(checkpoint));
      await handle.sync();
    });
    for (const each of ['.', '..', '../..']) await this.syncFolder(each);
  }
  async noteDetachedWrite(): Promise<void> {
    await fs.promises.writeFile(path.join(this.folder, DETACHED_WRITE), '', { mode: 0o600, flush: true });
    await this.syncFolder('.');
  }
  async remove({ file }: Place): Promise<void> {
    await fs.promises.rm(path.join(this.folder, file), { force: true });
    await this.syncFolder('.');
  }
  private syncFolder(relative: string): Promise<void> {
    return using(path.join(this.folder, relative), 'r', (handle) => handle.sync());
  }
}
