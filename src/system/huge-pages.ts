/**
 * Buffers for direct I/O that are contiguous in physical memory, where the kernel has transparent huge pages. A disk then gets
 * 1 MiB as one segment instead of 256, which many disks cannot take in one request.
 */
import { type AlignedMemory } from './memory';
import { mapMemory, preferHugePages, viewAt } from './shared-memory';

const HUGE_PAGE = 2 << 20;

function hugePage(): AlignedMemory {
  const start = mapMemory(2 * HUGE_PAGE);
  const address = Math.ceil(start / HUGE_PAGE) * HUGE_PAGE;
  preferHugePages(address, HUGE_PAGE);
  return { bytes: new Uint8Array(viewAt(address, HUGE_PAGE)), address };
}

let unused: AlignedMemory | undefined;

/** `length` is a multiple of 4 KiB, up to 2 MiB. The memory is never freed. */
export function contiguousMemory(length: number): AlignedMemory {
  const { bytes, address } = unused !== undefined && unused.bytes.length >= length ? unused : hugePage();
  unused = { bytes: bytes.subarray(length), address: address + length };
  return { bytes: bytes.subarray(0, length), address };
}
