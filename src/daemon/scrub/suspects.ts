/** The data that earlier scrubs have found in damaged blocks. Disks that agree on these were resynced, not repaired. */
import { crc32 } from 'node:zlib';
import { type Suspect } from '../../host-files/scrub/findings';
import { type Copies } from '../../engine/volume-copies';
import { type Verdict } from './verdict';

export class Suspects {
  constructor(private readonly ascending: readonly Suspect[] = []) {}

  /** The first block from there on that has one. */
  next(offset: number): number {
    return this.ascending[this.indexOf(offset)]?.offset ?? Infinity;
  }
  /** The one that some disk holds now. */
  find(offset: number, copies: Copies): Suspect | undefined {
    const known = this.ascending.slice(this.indexOf(offset), this.indexOf(offset + 1));
    const sums = known.length === 0 ? [] : [...copies.values()].map((data) => data && crc32(data));
    return known.find((one) => sums.includes(one.crc32));
  }
  /** Those to remember. Without a majority every copy is one, unless more was known before. */
  after(offset: number, copies: Copies, { groups, wrong, kept }: Verdict): Suspect[] {
    const isDecided = wrong.length > 0 && kept === undefined;
    if (groups.length < 2 || (!isDecided && this.find(offset, copies) !== undefined)) return [];
    return groups.flatMap((hosts) => {
      const [host = ''] = hosts;
      const data = copies.get(host);
      return data && (!isDecided || wrong.includes(host)) ? { offset, crc32: crc32(data), hosts } : [];
    });
  }

  private indexOf(offset: number): number {
    let [low, high] = [0, this.ascending.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.ascending[middle]?.offset ?? 0) < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
