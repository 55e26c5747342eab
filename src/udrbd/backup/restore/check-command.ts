/** `udrbd backup --check`: reads a stored backup, without a resource or a daemon. */
import { say } from '../../../lab/say';
import { SetupError } from '../../setup-error';
import { roughSize } from '../../sparse-files';
import { type Chain } from '../chain/chain';
import { DEPTH_CONTEXT, filesOfChain, ServedImage } from '../chain/qcow2';
import { Checksum } from '../checksum';
import { originOf } from '../description';
import { piecesOf, Window } from '../pieces';
import { checkImages, checkReading, limitOfCheck, type Reading, readWhole } from './check-image';
import { chainAt, openBackup, openPoint, type StoredBackup } from './stored-backup';

function show({ description, images, warnings = [] }: StoredBackup): void {
  if (description !== undefined) say(1, `A backup of ${originOf(description)}:`);
  for (const { name, size, contents, described } of images) {
    const sectors = described && `${described.sectorSize}-byte sectors`;
    say(1, `  ${name}: ${[size && roughSize(size), sectors, contents.text].filter(Boolean).join(', ')}`);
    for (const warning of described?.warnings ?? []) say(1, `  Warning: ${warning}`);
  }
  for (const warning of warnings) say(1, `Warning: ${warning}`);
}

/** Reads only what the file has itself, and what that replaces in the one below. */
async function readLayer(file: string, below: string, before: Reading): Promise<Reading> {
  const checksum = new Checksum(before.checksum);
  const [upper, lower] = [
    await ServedImage.open(file, 'read', DEPTH_CONTEXT),
    await ServedImage.open(below, 'read'),
  ];
  const window = new Window();
  const exchange = async (offset: number, bytes: Uint8Array): Promise<void> => {
    await upper.image.read(offset, bytes);
    checksum.add(offset, bytes);
    const old = bytes.subarray(0, Math.max(0, before.size - offset));
    if (old.length > 0) await lower.image.read(offset, old);
    checksum.remove(offset, old);
  };
  try {
    for await (const { flags, ...range } of upper.image.status())
      for (const { offset, length } of flags === 1 ? piecesOf({ ...range, isHole: false }) : [])
        await window.add((memory) => exchange(offset, memory.subarray(0, length)));
    await window.drain();
  } finally {
    await Promise.all([upper.close(), lower.close()]);
  }
  return { size: upper.image.size, checksum: checksum.text };
}

/** `readings`: by file, of the points before. */
async function checkPoint(chain: Chain, point: string, readings: Map<string, Reading>): Promise<void> {
  const backup = openPoint(chain, point);
  show(backup);
  for (const image of backup.images) {
    const [, below = ''] = filesOfChain(image.name);
    const before = readings.get(below);
    readings.set(
      image.name,
      await (before === undefined ? readWhole(image) : readLayer(image.name, below, before)),
    );
  }
  for (const image of backup.images)
    checkReading(image, readings.get(image.name) ?? { size: 0, checksum: '' }, undefined);
}

async function checkChain(chain: Chain): Promise<void> {
  const [points, readings] = [chain.points(), new Map<string, Reading>()];
  if (points.length === 0) throw new SetupError(`${chain.folder} has no whole backup`);
  let failed = 0;
  for (const point of points) {
    try {
      await checkPoint(chain, point, readings);
    } catch (error) {
      if (!(error instanceof SetupError)) throw error;
      say(2, `FAILED: ${error.message}`);
      failed++;
    }
  }
  if (failed > 0)
    throw new SetupError(
      `${failed} of the ${points.length} points in ${chain.folder} FAILED the check. Take the next backup into a new folder`,
    );
  say(
    1,
    `Checked ${points.length === 1 ? 'the point' : `all ${points.length} points`} in ${chain.folder}: the checksums are right.`,
  );
}

export async function checkBackup(given: string): Promise<void> {
  const chain = chainAt(given);
  if (chain !== undefined) return checkChain(chain);
  const backup = await openBackup(given);
  show(backup);
  await checkImages(backup, backup.images);
  const unknown = backup.images.find(
    ({ described, contents }) => (described ?? contents.needs) === undefined,
  );
  if (unknown !== undefined) throw new SetupError(limitOfCheck(unknown));
  const limits = backup.images.flatMap((image) => limitOfCheck(image) ?? []);
  say(
    1,
    limits.length === 0
      ? 'Checked: the checksums are right.'
      : `${limits.join('\n')}\nChecked: nothing is cut off.`,
  );
}
