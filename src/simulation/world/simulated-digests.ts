import { createHash, createHmac } from 'node:crypto';
import { crc32c } from 'node:zlib';
import { type Digest, type Digests } from '../../engine/ports';

/** Digest sizes in bytes. A fixed list: a run must not depend on what this machine's OpenSSL offers. */
const SIZES: ReadonlyMap<string, number> = new Map([
  ['md5', 16],
  ['sha1', 20],
  ['sha256', 32],
]);

/** As the kernel's crc32c digest: inverted before and after, little endian. */
function crc32cDigest(data: Uint8Array): Uint8Array {
  const crc = crc32c(data);
  return Uint8Array.of(crc, crc >>> 8, crc >>> 16, crc >>> 24);
}

export class SimulatedDigests implements Digests {
  readonly crc32c = crc32c;

  hash(algorithm: string): Digest | undefined {
    if (algorithm === 'crc32c') return { size: 4, digest: crc32cDigest };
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
