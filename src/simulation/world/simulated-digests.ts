import { createHash, createHmac } from 'node:crypto';
import { type Digest, type Digests } from '../../engine/ports';
import { rawCrc32c } from '../../metadata/crc32c';

/** Digest sizes in bytes. A fixed list: a run must not depend on what this machine's OpenSSL offers. */
const SIZES: ReadonlyMap<string, number> = new Map([
  ['md5', 16],
  ['sha1', 20],
  ['sha256', 32],
]);

/** As the kernel's crc32c digest: inverted before and after, little endian. */
function crc32c(data: Uint8Array): Uint8Array {
  const crc = ~rawCrc32c(data, 0xffffffff);
  return Uint8Array.of(crc, crc >>> 8, crc >>> 16, crc >>> 24);
}

export class SimulatedDigests implements Digests {
  hash(algorithm: string): Digest | undefined {
    if (algorithm === 'crc32c') return { size: 4, digest: crc32c };
    const size = SIZES.get(algorithm);
    if (size === undefined) return undefined;
    return { size, digest: (data) => createHash(algorithm).update(data).digest() };
  }
  hmac(algorithm: string, key: Uint8Array): Digest | undefined {
    const size = SIZES.get(algorithm);
    if (size === undefined) return undefined;
    return { size, digest: (data) => createHmac(algorithm, key).update(data).digest() };
  }
}
