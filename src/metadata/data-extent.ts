/** How far a file system, a swap area or a physical volume reaches on its disk, by its own superblock. */
import { viewOf } from './field-table';

/** Every superblock that is read here lies within so many bytes from the start. */
export const HEAD_BYTES = 69632;

export const SWAP_PAGE_SIZES = [4096, 8192, 16384, 32768, 65536];

export const hasText = (bytes: Uint8Array, at: number, text: string): boolean =>
  [...text].every((character, index) => bytes[at + index] === character.charCodeAt(0));

type Measure = (view: DataView, head: Uint8Array) => number | undefined;

const u32 = (view: DataView, at: number): number => view.getUint32(at, true);
const u64 = (view: DataView, at: number): number => Number(view.getBigUint64(at, true));

const ext: Measure = (view) => {
  const has64Bits = (u32(view, 0x460) & 0x80) !== 0;
  const blocks = u32(view, 0x404) + (has64Bits ? u32(view, 0x550) * 2 ** 32 : 0);
  const shift = u32(view, 0x418);
  return shift > 6 ? undefined : blocks * 1024 * 2 ** shift;
};

const swap: Measure = (view, head) => {
  const page = SWAP_PAGE_SIZES.find((size) => hasText(head, size - 10, 'SWAPSPACE2'));
  return page === undefined || u32(view, 1024) !== 1 ? undefined : (u32(view, 1028) + 1) * page;
};

/** The label is in one of the first four sectors. Two lists of areas follow the size, each closed by a null entry. */
const physicalVolume: Measure = (view, head) => {
  const label = [0, 512, 1024, 1536].find((at) => hasText(head, at, 'LABELONE'));
  if (label === undefined || u32(view, label + 20) !== 32) return undefined;
  let end = u64(view, label + 64);
  for (let at = label + 72, lists = 0; lists < 2 && at + 16 <= label + 512; at += 16) {
    if (u64(view, at) === 0) lists++;
    else end = Math.max(end, u64(view, at) + u64(view, at + 8));
  }
  return u64(view, label + 64) === 0 ? undefined : end;
};

/** By the names of libblkid. What is missing here has no size of its own (LUKS), or keeps something at the end (GPT, md). */
const MEASURES: ReadonlyMap<string, Measure> = new Map<string, Measure>([
  ['ext2', ext],
  ['ext3', ext],
  ['ext4', ext],
  ['xfs', (view) => Number(view.getBigUint64(8)) * view.getUint32(4)],
  ['jfs', (view) => u64(view, 0x8008) * u32(view, 0x8018)],
  ['reiserfs', (view) => u32(view, 0x10000) * view.getUint16(0x1002c, true)],
  // The size of this device, not of the whole file system.
  ['btrfs', (view) => u64(view, 0x100d1)],
  ['swap', swap],
  ['LVM2_member', physicalVolume],
]);

/** Bytes from the start of the disk; undefined if that is not known. `head`: its first HEAD_BYTES. */
export function dataExtent(kind: string, head: Uint8Array): number | undefined {
  return MEASURES.get(kind)?.(viewOf(head), head) || undefined;
}

/** Up to the end of the last partition, and the copy of the table behind it. */
const gptPartitions: Measure = (view, head) => {
  const sector = [512, 4096].find((at) => hasText(head, at, 'EFI PART'));
  if (sector === undefined) return undefined;
  const [first, count, each] = [
    u64(view, sector + 72) * sector,
    u32(view, sector + 80),
    u32(view, sector + 84),
  ];
  if (each < 128 || first + count * each > head.length) return (u64(view, sector + 32) + 1) * sector;
  const ends = Array.from({ length: count }, (_, index) => u64(view, first + index * each + 40) + 1);
  return (Math.max(0, ...ends) + 1) * sector + count * each;
};

/** The table does not tell its sector size: with larger ones it reaches further. */
const dosPartitions: Measure = (view) => {
  const entries = [446, 462, 478, 494];
  const isTable = view.getUint16(510) === 0x55aa && entries.every((at) => (view.getUint8(at) & 0x7f) === 0);
  const used = isTable ? entries.filter((at) => ![0, 0xee].includes(view.getUint8(at + 4))) : [];
  return 512 * Math.max(0, ...used.map((at) => u32(view, at + 8) + u32(view, at + 12)));
};

/** What the signatures in `head` announce, without libblkid, and how far each reaches. */
export function dataAtHead(head: Uint8Array): { readonly name: string; readonly bytes: number }[] {
  const view = viewOf(head);
  const sized = (isThere: boolean, kind: string): number | undefined =>
    isThere ? dataExtent(kind, head) : undefined;
  const found = {
    'ext file system': sized(view.getUint16(0x438, true) === 0xef53, 'ext4'),
    'XFS file system': sized(hasText(head, 0, 'XFSB'), 'xfs'),
    'btrfs file system': sized(hasText(head, 0x10040, '_BHRfS_M'), 'btrfs'),
    'JFS file system': sized(hasText(head, 0x8000, 'JFS1'), 'jfs'),
    'reiser file system': sized(hasText(head, 0x10034, 'ReIsEr'), 'reiserfs'),
    'NTFS file system': hasText(head, 3, 'NTFS    ') ? u64(view, 40) * view.getUint16(11, true) : undefined,
    'swap area': swap(view, head),
    'LVM physical volume': physicalVolume(view, head),
    'partition table': gptPartitions(view, head) ?? dosPartitions(view, head),
  };
  return Object.entries(found).flatMap(([name, bytes]) => (bytes ? { name, bytes } : []));
}
