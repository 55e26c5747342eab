/** The files in which a host stores its votes, one for each volume: the daemon writes them, and commands remove them. */
import fs from 'node:fs';
import path from 'node:path';
import { stateFolderOf } from '../channel/last-known-disk';
import { type Environment, runDirectoryPath } from '../channel/run-directory';

export interface Vote {
  readonly resource: string;
  readonly volume: number;
  readonly minor: number;
  readonly uuid: bigint;
  /** Milliseconds since 1970 at which the volume was taken down with no disk that is older than the vote. */
  readonly releasedAt?: number | undefined;
}

export const VOTE_SUFFIX = '.vote';
/** Bytes. A longer file is damaged. */
export const LONGEST_VOTE = 65_536;
/** Without waiting for the writer of a FIFO that stands in a file's place. */
export const READ_FLAGS = fs.constants.O_RDONLY | fs.constants.O_NONBLOCK | fs.constants.O_NOFOLLOW;

export const votesFolderOf = (env: Environment): string =>
  env.UDRBD_VOTES_DIR
    ? path.resolve('/', env.UDRBD_VOTES_DIR)
    : path.join(stateFolderOf(runDirectoryPath(env)), 'votes');

/** A resource's name may be any text, and longer than a file's. The digest tells apart those that are shortened alike. */
function stemOf(resource: string): string {
  const readable = resource.replace(/[^\w-]/g, '_').slice(0, 64);
  if (readable === resource) return `${resource}.`;
  const { createHash }: typeof import('node:crypto') = require('node:crypto');
  return `${readable}+${createHash('sha256').update(resource).digest('hex').slice(0, 32)}.`;
}
export const voteFileName = (resource: string, volume: number): string =>
  `${stemOf(resource)}${volume}${VOTE_SUFFIX}`;

/** The lowest bit is a flag in both. */
export const isVoteFor = (vote: Vote, uuid: bigint): boolean => (vote.uuid | 1n) === (uuid | 1n);

export const voteText = (vote: Vote): string =>
  `${JSON.stringify({ ...vote, uuid: vote.uuid.toString(16).toUpperCase().padStart(16, '0') })}\n`;

/** Undefined if the text is damaged, or is not that of the file with this name. */
export function parseVote(name: string, text: string): Vote | undefined {
  try {
    const { resource, volume, minor, uuid, releasedAt } = JSON.parse(text);
    const isValid =
      typeof resource === 'string' &&
      [volume, minor, releasedAt ?? 0].every(Number.isSafeInteger) &&
      typeof uuid === 'string' &&
      /^[0-9A-F]{16}$/.test(uuid) &&
      name === voteFileName(resource, volume);
    return isValid ? { resource, volume, minor, uuid: BigInt(`0x${uuid}`), releasedAt } : undefined;
  } catch {
    return undefined;
  }
}

function namesIn(folder: string): readonly string[] {
  try {
    return fs.readdirSync(folder);
  } catch {
    return [];
  }
}

/** With damaged and half-written ones. */
export function voteFilesOf(folder: string, resource: string): readonly string[] {
  const stem = stemOf(resource);
  return namesIn(folder)
    .filter((name) => name.startsWith(stem))
    .map((name) => path.join(folder, name));
}

/** A file that cannot be read or removed stays: a vote that no disk knows is forgotten in the end. */
export function removeVotes(folder: string, isMeant: (vote: Vote) => boolean): void {
  for (const name of namesIn(folder)) {
    const file = path.join(folder, name);
    try {
      const stat = fs.lstatSync(file);
      if (!stat.isFile() || stat.size > LONGEST_VOTE) continue;
      const vote = parseVote(name, fs.readFileSync(file, 'utf8'));
      if (vote !== undefined && isMeant(vote)) fs.rmSync(file);
    } catch {
      continue;
    }
  }
}
