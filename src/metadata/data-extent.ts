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
