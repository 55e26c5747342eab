/** The latest image of a chain, as far as it has to be checked before another one is based on it. */
import { SetupError } from '../../command/setup-error';
import { type VolumeDescription } from '../description';
import { PIECE } from '../pieces';
import { type BlockSums } from './block-sums';
import { type Chain, chainFileOf } from './chain';
import { readData, wrongChecksum } from './read-points';
import { Checksum } from '../checksum';
import { Layers } from './layers';

/** Each backup reads back another slice, so that damage is found even if nobody runs --check. */
const [MOST_SLICES, SMALLEST_SLICE] = [100, 64 * PIECE];

function sliceFor(point: string, size: number): readonly [start: number, end: number] {
  const length = Math.max(SMALLEST_SLICE, Math.ceil(size / MOST_SLICES / PIECE) * PIECE);
  const start = (Number.parseInt(point, 10) % Math.ceil(size / length)) * length;
  return [start, start + length];
}

/** Throws if it is damaged. Otherwise `sums` are those of its blocks. */
export async function checkBasis(
  chain: Chain,
  point: string,
  { volume, size, checksum }: VolumeDescription,
  sums: BlockSums,
): Promise<void> {
  const file = chain.imageOf(point, volume);
  using image = new Layers(file);
  for (const each of chain.filesOf(point, volume, image.files)) {
    const damage = chain.damageOf(chainFileOf(each)?.point ?? '');
    if (damage !== undefined) throw new SetupError(damage);
  }
  sums.load();
  if (sums.checksum.text === checksum) {
    const slice = sliceFor(point, size);
    const [found, memory] = [new Checksum(), new Uint8Array(PIECE)];
    for (const { offset, length } of image.pieces(...slice))
      found.add(offset, image.read(offset, memory.subarray(0, length)));
    if (found.text === sums.checksumOf(...slice)) return;
    throw new SetupError(wrongChecksum(file));
  }
  sums.clear();
  await readData(file, (offset, bytes) => sums.put(offset, bytes));
  if (sums.checksum.text !== checksum) throw new SetupError(wrongChecksum(file));
}
