/** Which codec a block gets, judged by a sample of its bytes. */
import { type CodecName, type Compression } from '../../options/proxy/plugins';

/** Smaller blocks, such as barriers, are not worth a thread. */
const SMALLEST = 256;
const [SAMPLES, SAMPLE] = [256, 32];
/** Bits a byte. A full sample of random data has 7.98. */
const RANDOM = 7.95;

/** The share of each byte value. */
function sample(block: Buffer): Float64Array {
  const shares = new Float64Array(256);
  const count = Math.min(SAMPLES, Math.floor(block.length / SAMPLE));
  const step = Math.floor(block.length / count);
  for (let start = 0; start < count * step; start += step)
    for (let at = start; at < start + SAMPLE; at++) {
      const value = block[at] ?? 0;
      shares[value] = (shares[value] ?? 0) + 1 / (count * SAMPLE);
    }
  return shares;
}

const entropy = (shares: Float64Array): number =>
  shares.reduce((sum, share) => (share > 0 ? sum - share * Math.log2(share) : sum), 0);

/** `wanted`, or zlib if one of the two proxies lacks that codec. */
export const usable = (wanted: Compression, shared: readonly CodecName[]): Compression =>
  shared.includes(wanted.codec) ? wanted : { codec: 'zlib', level: 1 };

/** What takes the least processor time in place of `wanted`. */
export const lightest = (wanted: Compression | undefined): Compression | undefined =>
  wanted === undefined || wanted.codec === 'lz4' ? wanted : { codec: 'zstd', level: 1 };

/** Undefined: the block travels as it is. `shared`: the codecs that both proxies have. */
export function chooseCompression(
  block: Buffer,
  wanted: Compression | undefined,
  shared: readonly CodecName[],
): Compression | undefined {
  if (block.length < SMALLEST) return undefined;
  // Zeros are squeezed out even without a plugin.
  if (wanted === undefined)
    return (sample(block)[0] ?? 0) > 1 / 4 ? usable({ codec: 'zstd', level: 1 }, shared) : undefined;
  const chosen = usable(wanted, shared);
  const skipsByItself = chosen.codec === 'lz4' || (chosen.codec === 'zstd' && chosen.level < 10);
  return skipsByItself || entropy(sample(block)) < RANDOM ? chosen : undefined;
}
