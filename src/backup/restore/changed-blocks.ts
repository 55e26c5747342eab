/** A point of the resource's own chain differs from the volume only where this node's disk has been written to since. */
import fs from 'node:fs';
import { dirtyBitmap, type ImageFacts, imageSocketPath } from '../../channel/backup-line';
import { readScrubRecords } from '../../host-files/scrub/records';
import { SetupError } from '../../command/setup-error';
import { BlockSums } from '../chain/block-sums';
import { type Chain, chainFileOf } from '../chain/chain';
import { ServedImage } from '../chain/qcow2';
import { problemOf } from '../chain/read-points';
import { type VolumeDescription } from '../description';
import { Moment } from '../moment';
import { NbdPipeline, type Range } from '../nbd-pipeline';
import { PIECE, piecesOf } from '../pieces';
import { type Subject } from '../../command/subject';
import { checkForm, readWhole } from './check-image';
import { type Parts } from './image-source';
import { type StoredImage } from './stored-backup';

/** More scattered changes are not worth their memory. */
const MOST_RANGES = 1 << 21;

/** Always with the first piece, which a restore erases. */
async function changedRanges(socket: string, since: string, size: number): Promise<readonly Range[]> {
  const ranges: Range[] = [{ offset: 0, length: Math.min(PIECE, size), isHole: false }];
  const bitmap = await NbdPipeline.open(socket, dirtyBitmap(since));
  for await (const { offset, length, flags } of bitmap.status(PIECE)) {
    if (flags !== 0 && ranges.push({ offset, length, isHole: false }) > MOST_RANGES)
      throw new SetupError('too much has changed since');
  }
  await bitmap.close();
  return ranges;
}

/** Throws unless it is certain that all disks have the point's data wherever this one was not written to. */
async function requireTrust(
  subject: Subject,
  moment: Moment,
  image: ImageFacts,
  described: VolumeDescription,
): Promise<void> {
  if (image.since !== described.link?.checkpoint) throw new SetupError(image.changesUnknown);
  if (image.size !== described.size) throw new SetupError('the volume has another size now');
  await moment.lookForFlaws();
  const { scrub = [] } = await readScrubRecords(subject.directory, subject.resource.name);
  const isDamaged = scrub.some(({ volume, damaged }) => volume === image.volume && damaged.length > 0);
  const [flaw = isDamaged ? 'a scrub has found damage' : undefined] = moment.flaws.get(image.volume) ?? [];
  if (flaw !== undefined) throw new SetupError(flaw.replace(/\.$/, ''));
}

/** The daemon tells of changes only during a backup, so this takes one, and reads nothing but its bitmap. */
async function changesSince(subject: Subject, described: VolumeDescription): Promise<readonly Range[]> {
  const { volume, size, link } = described;
  const since = link?.checkpoint ?? '';
  const moment = await Moment.prepare(subject, '/var/tmp');
  await moment.begin(false, { since: { [volume]: since } });
  try {
    const [image] = moment.images;
    if (image === undefined) throw new TypeError('the daemon has offered no image');
    await requireTrust(subject, moment, image, described);
    return await changedRanges(imageSocketPath(subject.directory, image.minor), since, size);
  } finally {
    await moment.confirm(Promise.resolve());
  }
}

/**
 * What the point's blocks in `ranges` add up to. Outside of them it equals the chain's latest point, whose sums are stored, so
 * nothing else has to be read. A change that tracking has missed between the two points shows as a wrong checksum, too.
 */
function checksumIn(chain: Chain, described: VolumeDescription, ranges: readonly Range[]): string {
  const file = chain.sumsFileOf(described.volume);
  const latest = chain.describe(chain.latest()).volumes.find(({ volume }) => volume === described.volume);
  const sums = fs.existsSync(file) ? new BlockSums(file, 'read') : undefined;
  sums?.load();
  if (sums === undefined || sums.checksum.text !== latest?.checksum)
    throw new SetupError(`${file} does not fit the latest point`);
  return sums.checksumLeftBy(ranges, described.checksum);
}

/** Scattered blocks are asked for together, a piece at a time. */
async function* partsIn(file: string, ranges: readonly Range[]): Parts {
  const served = await ServedImage.open(file, 'read');
  const [{ image }, memory] = [served, new Uint8Array(PIECE)];
  const batch: { offset: number; length: number; bytes: Uint8Array }[] = [];
  let used = 0;
  async function* readBatch(): Parts {
    await Promise.all(batch.map(({ offset, bytes }) => image.read(offset, bytes)));
    yield* batch.splice(0);
    used = 0;
  }
  try {
    for (const range of ranges)
      for (const { offset, length } of piecesOf(range)) {
        if (used + length > PIECE) yield* readBatch();
        batch.push({ offset, length, bytes: memory.subarray(used, (used += length)) });
      }
    yield* readBatch();
    yield { offset: image.size, length: 0 };
  } finally {
    await served.close();
  }
}

/** The changed blocks of `image` alone, checked; or why all of it has to be written. `subject` has only its volume. */
export async function changedPartOf(
  subject: Subject,
  chain: Chain,
  image: StoredImage,
): Promise<StoredImage | string> {
  let part = image;
  const problem = await problemOf(async () => {
    const { described, name } = image;
    const point = chainFileOf(name)?.point ?? '';
    const { resource, host } = chain.describe(point);
    if (
      resource !== subject.resource.name ||
      described?.volume !== subject.devices[0]?.volume ||
      described === undefined
    )
      throw new SetupError('it is the backup of another volume');
    if (host !== subject.host)
      throw new SetupError(`only ${host}, which took this backup, knows what has changed since`);
    checkForm(image, image.size);
    const damage = chain.damageOf(point);
    if (damage !== undefined) throw new SetupError(damage);
    chain.filesOf(point, described.volume);
    const only = await changesSince(subject, described);
    const checksum = checksumIn(chain, described, only);
    part = { ...image, only, described: { ...described, checksum }, parts: () => partsIn(name, only) };
    if ((await readWhole(part)).checksum !== checksum)
      throw new SetupError('the changed blocks do not add up to its checksum');
  });
  return problem ?? part;
}
