/** Files that are no raw images, by their signatures. */
import { hasText } from '../../metadata/data-extent';

type Signature = readonly [format: string, text: string, offset?: number];

/** By the names of qemu-img. */
const DISK_FORMATS: readonly Signature[] = [
  ['qcow2', 'QFI\xfb'],
  ['qed', 'QED\0'],
  ['vmdk', 'KDMV'],
  ['vmdk', 'COWD'],
  ['vmdk', '# Disk DescriptorFile'],
  ['vdi', '\x7f\x10\xda\xbe', 64],
  ['vhdx', 'vhdxfile'],
  ['vpc', 'conectix'],
  ['parallels', 'WithoutFreeSpace'],
  ['parallels', 'WithouFreSpacExt'],
];

const PACKINGS: readonly Signature[] = [
  ['gzip', '\x1f\x8b\x08'],
  ['compress', '\x1f\x9d\x90'],
  ['xz', '\xfd7zXZ\0'],
  ['lzma', '\x5d\0\0\x80\0\xff\xff\xff\xff'],
  ['zstd', '\x28\xb5\x2f\xfd'],
  ['zstd', '\x50\x2a\x4d\x18'],
  ['bzip2', '1AY&SY', 4],
  ['lz4', '\x04\x22\x4d\x18'],
  ['lz4', '\x02\x21\x4c\x18'],
  ['lzop', '\x89LZO\0'],
  ['lzip', 'LZIP\x01'],
  ['zip', 'PK\x03\x04'],
  ['7z', '7z\xbc\xaf\x27\x1c'],
  ['rar', 'Rar!\x1a\x07'],
  ['tar', 'ustar', 257],
  ['cpio', '07070'],
  ['partclone', 'partclone-image'],
  ["Android's sparse format", '\x3a\xff\x26\xed'],
  ["Proxmox's VMA", 'VMA\0'],
  ["OpenSSL's encryption", 'Salted__'],
  ["age's encryption", 'age-encryption.org/'],
  ["OpenPGP's encryption", '\x8c\x0d\x04'],
  ['ASCII armor', '-----BEGIN '],
];

/** What to do with it; undefined for what may be a raw image. `tail`: the last sector, if it is known. */
export function adviceOnFormat(head: Uint8Array, tail: Uint8Array | undefined): string | undefined {
  const find = (signatures: readonly Signature[]): string | undefined =>
    signatures.find(([, text, offset = 0]) => hasText(head, offset, text))?.[0];
  const disk = tail !== undefined && hasText(tail, 0, 'conectix') ? 'vpc' : find(DISK_FORMATS);
  if (disk !== undefined) return `convert it first, by 'qemu-img convert -f ${disk} -O raw FILE RAW-FILE'`;
  const packing = find(PACKINGS);
  return packing === undefined ? undefined : `unpack it from ${packing} first`;
}
