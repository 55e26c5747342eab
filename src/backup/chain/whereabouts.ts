/** A node remembers its chain, so that an empty mount point is not taken for a new folder. */
import fs from 'node:fs';
import path from 'node:path';
import { mountOf } from '../../program/file-system-of';
import { SetupError } from '../../command/setup-error';
import { Memory } from '../memory';
import { type Subject } from '../../command/subject';
import { type Chain, numberIn } from './chain';

const memoryOf = (subject: Subject, { folder }: Chain): Memory =>
  new Memory(subject, ['chain', path.resolve(folder)]);

export function rememberChain(subject: Subject, chain: Chain): void {
  const point = chain.points().at(-1);
  const folder = path.resolve(chain.folder);
  if (point !== undefined) memoryOf(subject, chain).write({ folder, point, mount: mountOf(folder)?.point });
}

/** Throws if the chain that this node last saw in that folder is not there. It may have moved to other storage, or have grown. */
export function requireKnownChain(subject: Subject, chain: Chain): void {
  const { point, mount } = memoryOf(subject, chain).read();
  if (point === undefined) return;
  const files = fs.existsSync(chain.folder) ? chain.files() : [];
  // The point may have been merged away by another node, or deleted. Another chain may lie hidden under the mount.
  const isOnSameStorage = mountOf(chain.folder)?.point === mount;
  const isSuccessor = ({ number }: { number: number }): boolean => number > numberIn(point);
  if (files.some((file) => file.point === point)) return;
  if (files.length > 0 && (isOnSameStorage || files.every(isSuccessor))) return;
  const question = mount === undefined || mount === '/' ? 'Was it moved?' : `Is ${mount} mounted?`;
  throw new SetupError(
    `the chain in ${chain.folder} is gone: it had the point ${point}. ${question} To begin a new chain there, give --new-chain once`,
  );
}
