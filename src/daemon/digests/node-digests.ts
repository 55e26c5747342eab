/** Digests under the names of the kernel's crypto interface; hashes by `node:crypto`. */
import { createHash, createHmac } from 'node:crypto';
import { crc32c } from 'node:zlib';
import { checkSumName, opensslName } from '../../program/digest-names';
import { type Digest, type Digests } from '../../engine/ports';
import { checkSums } from './check-sums';

const sized = (digest: (data: Uint8Array) => Uint8Array): Digest => ({
  size: digest(new Uint8Array(0)).length,
  digest,
});

export class NodeDigests implements Digests {
  readonly crc32c = crc32c;

  /** The data path asks for the same few again and again. */
  private readonly hashes = new Map<string, Digest>();

  hash(algorithm: string): Digest | undefined {
    const known = this.hashes.get(algorithm);
    if (known !== undefined) return known;
    const [sum, name] = [checkSumName(algorithm), opensslName(algorithm, 'hash')];
    const made =
      sum === undefined
        ? name && sized((data) => createHash(name).update(data).digest())
        : checkSums.get(sum);
    if (!made) return undefined;
    this.hashes.set(algorithm, made);
    return made;
  }
  hmac(algorithm: string, key: Uint8Array): Digest | undefined {
    const name = opensslName(algorithm, 'hmac');
    return name === undefined ? undefined : sized((data) => createHmac(name, key).update(data).digest());
  }
}
