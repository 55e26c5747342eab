/** Ours alone, in the padding of a v09 superblock (metadata.md 2.1): the volume that this disk was last attached to. */
import { viewOf } from './field-table';

const OFFSET = 1432;
const [VOLUME, NAME, END] = [OFFSET + 4, OFFSET + 8, 1516];
const MAGIC = 0x756c6162;

export interface DiskLabel {
  /** The first 76 bytes of its name. */
  readonly resource: string;
  readonly volume: number;
}

/** As a disk stores it. */
export function labelFor(resource: string, volume: number): DiskLabel {
  const { read } = new TextEncoder().encodeInto(resource, new Uint8Array(END - NAME));
  return { resource: resource.slice(0, read), volume };
}

export const isSameLabel = (one: DiskLabel, two: DiskLabel): boolean =>
  one.resource === two.resource && one.volume === two.volume;

export function decodeLabel(superblock: Uint8Array): DiskLabel | undefined {
  const view = viewOf(superblock);
  if (view.getUint32(OFFSET) !== MAGIC) return undefined;
  const [resource = ''] = new TextDecoder().decode(superblock.subarray(NAME, END)).split('\0');
  return { resource, volume: view.getUint32(VOLUME) };
}

export function encodeLabel({ resource, volume }: DiskLabel, superblock: Uint8Array): void {
  const view = viewOf(superblock);
  view.setUint32(OFFSET, MAGIC);
  view.setUint32(VOLUME, volume);
  new TextEncoder().encodeInto(resource, superblock.subarray(NAME, END));
}

/**
 * LINSTOR names each device after its resource and volume, so the names cannot swap. It deletes a resource by `down` alone, and may then
 * restore another one's snapshot under the same name.
 */
export const isNamedFor = ({ resource, volume }: DiskLabel, path: string): boolean =>
  /^(?:Linstor-Crypt-)?(.*)_(\d{5})(?:\.img)?$/
    .exec(path.split('/').at(-1) ?? '')
    ?.slice(1)
    .join() === [resource, String(volume).padStart(5, '0')].join();

export const otherVolumeText = (path: string, found: DiskLabel, own: DiskLabel): string =>
  `${path} is the disk of resource ${found.resource}, volume ${found.volume}, not that of ${own.resource}, volume ${own.volume}. ` +
  'Devices may have swapped their names: correct `disk` in drbd.conf, best with a name in /dev/disk/by-id.';
