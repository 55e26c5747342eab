/** Digests under the names of the kernel's crypto interface; hashes by `node:crypto`. */
import { createHash, createHmac, getHashes } from 'node:crypto';
import { type Digest, type Digests } from '../../engine/ports';
import { checkSums } from './check-sums';

/**
 * What the kernel's drivers put behind the name of the digest: `sha256-generic`, `crct10dif-pclmul`. Whoever names one
 * gets the same digest as without.
 */
const driver =
  /-(generic|lib|intel|pclmul|ssse3|avx|avx2|ni|ce|neon|asm|arch|x86|x86_64|arm|arm64|powerpc|powerpc64|riscv|riscv64|s390|s390x|vx|vpmsum|padlock)$/;

/** Kernel names with OpenSSL's name where it differs. */
const opensslNames: Readonly<Record<string, string>> = {
  rmd160: 'rmd160',
  'blake2b-512': 'blake2b512',
  'blake2s-256': 'blake2s256',
};

export class NodeDigests implements Digests {
  private readonly known = new Set(getHashes().map((name) => name.toLowerCase()));

  private openssl(algorithm: string): string | undefined {
    const plain = algorithm.replace(driver, '');
    const name = opensslNames[plain] ?? plain;
    return this.known.has(name.toLowerCase()) ? name : undefined;
  }
  hash(algorithm: string): Digest | undefined {
    const sum = checkSums.get(algorithm.replace(driver, ''));
    if (sum !== undefined) return sum;
    const name = this.openssl(algorithm);
    if (name === undefined) return undefined;
    const digest = (data: Uint8Array): Uint8Array => createHash(name).update(data).digest();
    return usable(digest);
  }
  hmac(algorithm: string, key: Uint8Array): Digest | undefined {
    const name = this.openssl(algorithm);
    if (name === undefined) return undefined;
    return usable((data) => createHmac(name, key).update(data).digest());
  }
}

/** OpenSSL lists algorithms that its settings then refuse. */
function usable(digest: (data: Uint8Array) => Uint8Array): Digest | undefined {
  try {
    return { size: digest(new Uint8Array(0)).length, digest };
  } catch {
    return undefined;
  }
}
