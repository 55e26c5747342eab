/** The files in which a host stores its votes, one for each volume: the daemon writes them, and commands remove them. */
import fs from 'node:fs';
import path from 'node:path';
import { stateFolderOf } from '../last-known-disk';
import { type Environment, runDirectoryPath } from '../run-directory';
import {
  BY_CONFIGURATION,
  forced,
  type Membership,
  NO_MEMBERSHIP,
  type Seat,
  seatOf,
  type VoterSet,
} from '../../contract/membership';
import { fromHex64, toHex64 } from '../../contract/snapshot';

export interface Vote {
  readonly resource: string;
  readonly volume: number;
  readonly minor: number;
  readonly uuid: bigint;
  readonly membership: Membership;
  /** Milliseconds since 1970 at which the volume was taken down with no disk that is older than the vote. */
  readonly releasedAt?: number | undefined;
  /** The backing disk at that time. */
  readonly disk?: string | undefined;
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
export function stemOf(resource: string): string {
  const readable = resource.replace(/[^\w-]/g, '_').slice(0, 64);
  if (readable === resource) return `${resource}.`;
  const { createHash }: typeof import('node:crypto') = require('node:crypto');
  return `${readable}+${createHash('sha256').update(resource).digest('hex').slice(0, 32)}.`;
}
export const volumeFileStem = (resource: string, volume: number): string => `${stemOf(resource)}${volume}`;
export const voteFileName = (resource: string, volume: number): string =>
  volumeFileStem(resource, volume) + VOTE_SUFFIX;

/** The position lies beside the vote in a file of its own, since it changes every second and must not delay a vote. */
export const POSITION_SUFFIX = '.position';
export const positionFileOf = (voteFile: string): string =>
  voteFile.slice(0, -VOTE_SUFFIX.length) + POSITION_SUFFIX;

/** The lowest bit is a flag in both. */
export const isVoteFor = (vote: Vote, uuid: bigint): boolean => (vote.uuid | 1n) === (uuid | 1n);

const isHex64 = (value: unknown): value is string =>
  typeof value === 'string' && /^[0-9A-F]{16}$/.test(value);
const NODE_IDS = Array.from({ length: 32 }, (_, node) => node);

/** Voters are written as lists of node ids. A vote without them is as 0.2.0 wrote it. */
export function voteText({ uuid, membership: { origin, sets }, ...rest }: Vote): string {
  const idsOf = (set: VoterSet, seat: Seat): number[] =>
    NODE_IDS.filter((node) => seatOf(set, node) === seat);
  const voters = sets.map((set) => ({
    version: set.version,
    disks: idsOf(set, 'disk'),
    diskless: idsOf(set, 'diskless'),
  }));
  return `${JSON.stringify({ ...rest, uuid: toHex64(uuid), ...(origin !== 0n && { origin: toHex64(origin), voters }) })}\n`;
}

/** Throws if the fields are not as `voteText` writes them. */
function parseMembership(origin: unknown, voters: readonly Record<string, unknown>[]): Membership {
  const maskOf = (ids: unknown): bigint => {
    if (!Array.isArray(ids) || !ids.every((id) => NODE_IDS.includes(id))) throw new TypeError('no node ids');
    return ids.reduce<bigint>((mask, id) => mask | (1n << BigInt(id)), 0n);
  };
  const [first, ...later] = voters.map(({ version, disks, diskless }): VoterSet => {
    if (typeof version !== 'number' || !Number.isSafeInteger(version) || version < 0)
      throw new TypeError('no version');
    return { version, disks: maskOf(disks), diskless: maskOf(diskless) & ~maskOf(disks) };
  });
  if (!isHex64(origin) || first === undefined) throw new TypeError('no membership');
  return { origin: fromHex64(origin), sets: [first, ...later] };
}

/** Undefined if the text is damaged, or is not that of the file with this name. */
export function parseVote(name: string, text: string): Vote | undefined {
  try {
    const { resource, volume, minor, uuid, releasedAt, disk, origin, voters } = JSON.parse(text);
    const isValid =
      [resource, disk ?? ''].every((one) => typeof one === 'string') &&
      [volume, minor, releasedAt ?? 0].every(Number.isSafeInteger) &&
      isHex64(uuid) &&
      name === voteFileName(resource, volume);
    const membership = origin === undefined ? NO_MEMBERSHIP : parseMembership(origin, voters);
    return isValid
      ? { resource, volume, minor, uuid: fromHex64(uuid), membership, releasedAt, disk }
      : undefined;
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

/** By path. Files that cannot be read are left out. */
function readVotes(folder: string): (readonly [file: string, vote: Vote])[] {
  return namesIn(folder).flatMap((name) => {
    const file = path.join(folder, name);
    try {
      const stat = fs.lstatSync(file);
      const vote =
        stat.isFile() && stat.size <= LONGEST_VOTE
          ? parseVote(name, fs.readFileSync(file, 'utf8'))
          : undefined;
      return vote === undefined ? [] : [[file, vote] as const];
    } catch {
      return [];
    }
  });
}

/** A file that cannot be removed stays: a vote that no disk knows is forgotten in the end. */
export function removeVotes(folder: string, isMeant: (vote: Vote) => boolean): void {
  for (const [file, vote] of readVotes(folder))
    try {
      if (isMeant(vote)) for (const name of [positionFileOf(file), file]) fs.rmSync(name, { force: true });
    } catch {
      continue;
    }
}

/** For `forget-peer` on a volume that is down: the voters are those of drbd.conf again. Throws what the file system says. */
export function forgetVoter(
  folder: string,
  isMeant: (vote: Vote) => boolean,
  node: number,
  author: number,
): void {
  for (const [file, vote] of readVotes(folder)) {
    if (!isMeant(vote) || vote.membership.sets.every((set) => seatOf(set, node) === 'none')) continue;
    const membership = forced(vote.membership, BY_CONFIGURATION, author);
    fs.writeFileSync(`${file}.new`, voteText({ ...vote, membership }), { mode: 0o600, flush: true });
    fs.renameSync(`${file}.new`, file);
  }
}
