/** Which volume a disk was last attached to, read without opening its meta-data for a command. */
import {
  decodeLabel,
  type DiskLabel,
  isNamedFor,
  isSameLabel,
  labelFor,
  otherVolumeText,
} from '../metadata/disk-label';
import { INDEX_FLEX_EXTERNAL, INDEX_INTERNAL, superblockByte } from '../metadata/layout';
import { SUPERBLOCK_BYTES } from '../metadata/superblock-flags';
import { openBlockStore } from './block-store';

/** As drbd.conf has it. */
interface ConfiguredDisk extends DiskLabel {
  readonly disk: string | undefined;
  readonly metaDisk: string | undefined;
  readonly metaIndex: string | undefined;
}

const metaPathOf = ({ disk, metaDisk }: ConfiguredDisk): string =>
  (metaDisk === 'internal' ? disk : metaDisk) ?? '';

/** Undefined also if the disk cannot be read: the attach says why. */
function storedLabel(volume: ConfiguredDisk): DiskLabel | undefined {
  const [path, index] = [metaPathOf(volume), volume.metaIndex ?? 'internal'];
  const named: Record<string, number> = { internal: INDEX_INTERNAL, flexible: INDEX_FLEX_EXTERNAL };
  try {
    const store = openBlockStore(path, { exclusive: false, direct: false, readOnly: true });
    try {
      const bytes = new Uint8Array(SUPERBLOCK_BYTES);
      store.read(bytes, Math.max(0, superblockByte(store.size, named[index] ?? Number(index))));
      return decodeLabel(bytes);
    } finally {
      store.close();
    }
  } catch {
    return undefined;
  }
}

/** Why `own` must not get its configured disk: that disk is another volume's, whose configured disk is not. */
export function swappedDiskRefusal(own: ConfiguredDisk, all: readonly ConfiguredDisk[]): string | undefined {
  const found = storedLabel(own);
  const isFor = ({ resource, volume }: DiskLabel, label = found): boolean =>
    label !== undefined && isSameLabel(labelFor(resource, volume), label);
  if (found === undefined || isFor(own) || isNamedFor(own, own.disk ?? '')) return undefined;
  const owner = all.find((other) => isFor(other));
  const ownersLabel = owner && storedLabel(owner);
  if (owner === undefined || (ownersLabel !== undefined && isFor(owner, ownersLabel))) return undefined;
  return (
    `${otherVolumeText(metaPathOf(own), found, own)} If ${own.resource} is to have this disk from now on, ` +
    `take that volume of ${owner.resource} out of drbd.conf until it is attached.`
  );
}
