/** Check sums that the kernel's crypto interface has and OpenSSL has not, as bytes in the order of a little endian kernel. */
import { crc32, crc32c } from 'node:zlib';
import { type Digest } from '../../engine/ports';
import { xxhash64 } from './xxhash64';
import { type CheckSumName } from '../../program/digest-names';

const littleEndian = (value: number, size: number): Uint8Array =>
  Uint8Array.from({ length: size }, (_, index) => value >>> (8 * index));

const T10DIF = 0x8bb7;
const STRIDE = 8;

/** For each place within eight bytes, what a byte there adds. */
function makeTables(): Uint16Array {
  const tables = new Uint16Array(STRIDE * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) !== 0 ? (crc << 1) ^ T10DIF : crc << 1;
    tables[byte] = crc;
  }
  for (let at = 256; at < tables.length; at++) {
    const previous = tables[at - 256] ?? 0;
    tables[at] = (previous << 8) ^ (tables[previous >>> 8] ?? 0);
  }
  return tables;
}
let tables: Uint16Array | undefined;

/** The CRC of T10's data integrity field. */
export function crcT10Dif(bytes: Uint8Array): number {
  const t = (tables ??= makeTables());
  let crc = 0;
  let at = 0;
  // The `?? 0` are for the type checker: every index is in range.
  for (const last = bytes.length - STRIDE; at <= last; at += STRIDE)
    crc =
      (t[1792 + ((bytes[at] ?? 0) ^ (crc >>> 8))] ?? 0) ^
      (t[1536 + ((bytes[at + 1] ?? 0) ^ (crc & 0xff))] ?? 0) ^
      (t[1280 + (bytes[at + 2] ?? 0)] ?? 0) ^
      (t[1024 + (bytes[at + 3] ?? 0)] ?? 0) ^
      (t[768 + (bytes[at + 4] ?? 0)] ?? 0) ^
      (t[512 + (bytes[at + 5] ?? 0)] ?? 0) ^
      (t[256 + (bytes[at + 6] ?? 0)] ?? 0) ^
      (t[bytes[at + 7] ?? 0] ?? 0);
  for (; at < bytes.length; at++) crc = ((crc << 8) & 0xffff) ^ (t[(crc >>> 8) ^ (bytes[at] ?? 0)] ?? 0);
  return crc;
}

/** By the kernel's names. */
export const checkSums: ReadonlyMap<CheckSumName, Digest> = new Map<CheckSumName, Digest>([
  ['crc32c', { size: 4, digest: (data: Uint8Array) => littleEndian(crc32c(data), 4) }],
  // The kernel's begins with zero and inverts nothing.
  ['crc32', { size: 4, digest: (data: Uint8Array) => littleEndian(~crc32(data, 0xffffffff), 4) }],
  ['crct10dif', { size: 2, digest: (data: Uint8Array) => littleEndian(crcT10Dif(data), 2) }],
  ['xxhash64', { size: 8, digest: xxhash64 }],
]);
