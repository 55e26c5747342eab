/** Which names of the kernel's crypto interface stand for a digest that the daemon has. */
import { createHash, createHmac, getHashes } from 'node:crypto';
import { type KnownDigests } from '../contract/option-refusals';

/**
 * What the kernel's drivers put behind the name of the digest: `sha256-generic`, `crct10dif-pclmul`. Whoever names one
 * gets the same digest as without.
 */
const driver =
  /-(generic|lib|intel|pclmul|ssse3|avx|avx2|ni|ce|neon|asm|arch|x86|x86_64|arm|arm64|powerpc|powerpc64|riscv|riscv64|s390|s390x|vx|vpmsum|padlock)$/;

/** Kernel names with OpenSSL's name where it differs. */
const opensslNames = new Map([
  ['blake2b-512', 'blake2b512'],
  ['blake2s-256', 'blake2s256'],
]);

/** Those that the daemon computes itself. */
const CHECK_SUMS = ['crc32c', 'crc32', 'crct10dif', 'xxhash64'] as const;
export type CheckSumName = (typeof CHECK_SUMS)[number];

export const checkSumName = (algorithm: string): CheckSumName | undefined =>
  CHECK_SUMS.find((name) => name === algorithm.replace(driver, ''));

/** Undefined where OpenSSL has none, or lists one that its settings then refuse. */
export function opensslName(algorithm: string, use: 'hash' | 'hmac'): string | undefined {
  const plain = algorithm.replace(driver, '');
  const name = opensslNames.get(plain) ?? plain;
  if (!getHashes().some((known) => known.toLowerCase() === name.toLowerCase())) return undefined;
  try {
    (use === 'hash' ? createHash(name) : createHmac(name, 'key')).digest();
    return name;
  } catch {
    return undefined;
  }
}

export const knownDigests: KnownDigests = {
  hasHash: (algorithm) => (checkSumName(algorithm) ?? opensslName(algorithm, 'hash')) !== undefined,
  hasHmac: (algorithm) => opensslName(algorithm, 'hmac') !== undefined,
};
