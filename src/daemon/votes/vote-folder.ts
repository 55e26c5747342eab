/** The folder of stored votes. Each call uses one thread at a time, and rejects with what the file system says. */
import fs from 'node:fs/promises';
import path from 'node:path';
import { errorCode } from '../../program/system-error';
import { LONGEST_VOTE, READ_FLAGS } from '../../host-files/votes/vote-files';

export interface VoteFolder {
  readonly path: string;
  list(): Promise<readonly string[]>;
  /** Undefined if there is no such file. */
  read(name: string): Promise<string | undefined>;
  /** All three are durable when they resolve. */
  replace(name: string, text: string): Promise<void>;
  overwrite(name: string, text: string): Promise<void>;
  remove(name: string): Promise<void>;
}

const unlessAbsent = (error: unknown): undefined => {
  if (errorCode(error) !== 'ENOENT') throw error;
  return undefined;
};

async function flushFolder(folder: string): Promise<void> {
  const handle = await fs.open(folder, 'r');
  await handle.sync().finally(() => handle.close());
}

async function makeFolder(folder: string): Promise<void> {
  const first = await fs.mkdir(folder, { recursive: true, mode: 0o700 });
  if (first === undefined) return;
  for (let made = folder; made.length >= first.length; made = path.dirname(made))
    await flushFolder(path.dirname(made));
}

async function read(file: string): Promise<string> {
  const handle = await fs.open(file, READ_FLAGS);
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(LONGEST_VOTE), 0, LONGEST_VOTE, 0);
    return buffer.toString('utf8', 0, bytesRead);
  } finally {
    await handle.close();
  }
}

async function writeFlushed(file: string, text: string): Promise<void> {
  const handle = await fs.open(file, 'wx', 0o600);
  try {
    await handle.writeFile(text);
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Needs no free space. Spaces cover the rest of a longer text, and a torn write leaves a file that is known as damaged. */
async function overwrite(file: string, text: string): Promise<void> {
  const handle = await fs.open(file, READ_FLAGS | fs.constants.O_WRONLY);
  try {
    await handle.writeFile(text.padEnd((await handle.stat()).size));
    await handle.sync();
  } finally {
    await handle.close();
  }
}

export function voteFolder(folder: string): VoteFolder {
  const fileOf = (name: string): string => path.join(folder, name);
  const draftOf = (name: string): string => `${fileOf(name)}.new`;
  return {
    path: folder,
    async list() {
      // A daemon that was killed may have renamed a file without flushing that.
      await flushFolder(folder).catch(() => undefined);
      return (await fs.readdir(folder).catch(unlessAbsent)) ?? [];
    },
    read: (name) => read(fileOf(name)).catch(unlessAbsent),
    async replace(name, text) {
      await makeFolder(folder);
      await fs.unlink(draftOf(name)).catch(unlessAbsent);
      await writeFlushed(draftOf(name), text);
      await fs.rename(draftOf(name), fileOf(name));
      await flushFolder(folder);
    },
    overwrite: (name, text) => overwrite(fileOf(name), text),
    async remove(name) {
      await fs.unlink(fileOf(name)).catch(unlessAbsent);
      await fs.unlink(draftOf(name)).catch(unlessAbsent);
      await flushFolder(folder).catch(unlessAbsent);
    },
  };
}
