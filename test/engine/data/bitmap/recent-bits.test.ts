// Differences from the kernel module that are tested here:
// - P_PEERS_IN_SYNC was in flight while a later write set a bit for the node that it names. udrbd: the packet's padding
//   holds the sender's position in the Primary's write stream; later bits stay. Kernel module: clears that bit.
import { RecentWrites, shortPosition } from '../../../../src/engine/model/recent-writes';

const WRITER = 1;
const BEHIND = 3;
const FOLLOWER = 2;
const range = { sector: 0, sectors: 64 };
/** Everybody has it but node 3. */
const mask = 0b0111;

function marksOf(...dagtags: number[]): RecentWrites {
  const marks = new RecentWrites();
  dagtags.forEach((dagtag, index) => {
    marks.note(WRITER, { sector: 16 * (index + 1), sectors: 8, dagtag, mask });
  });
  return marks;
}

describe('news of nodes in sync', () => {
  test('from before a write leaves alone what that write has marked', () => {
    expect(marksOf(1000, 1008).unwrittenSince(1000, WRITER, BEHIND, range)).toEqual([
      { sector: 0, sectors: 32 },
      { sector: 40, sectors: 24 },
    ]);
  });
  test('from after it clears all', () => {
    expect(marksOf(1000, 1008).unwrittenSince(1008, WRITER, BEHIND, range)).toEqual([range]);
  });
  test('clears all for a node that has the write', () => {
    expect(marksOf(1000).unwrittenSince(8, WRITER, FOLLOWER, range)).toEqual([range]);
  });
  test('without a position, from a kernel module, clears all', () => {
    expect(marksOf(1000).unwrittenSince(0, WRITER, BEHIND, range)).toEqual([range]);
  });
  test('counts in the stream of one Primary only', () => {
    const marks = marksOf(1000);
    expect(marks.unwrittenSince(8, FOLLOWER, BEHIND, range)).toEqual([range]);
    marks.note(FOLLOWER, { sector: 0, sectors: 8, dagtag: 16, mask });
    expect(marks.unwrittenSince(8, FOLLOWER, BEHIND, range)).toEqual([{ sector: 8, sectors: 56 }]);
  });
  test('leaves them alone too when the Primary has been demoted since', () => {
    expect(marksOf(1000).unwrittenSince(8, undefined, BEHIND, range)).toHaveLength(2);
  });
  test('clears all once the Primary was lost: restarted, it may count from 0', () => {
    const marks = marksOf(1000);
    marks.forget(WRITER);
    expect(marks.unwrittenSince(8, WRITER, BEHIND, range)).toEqual([range]);
  });
  test('is compared beyond the 32 bits of the packet', () => {
    const dagtag = 2 ** 32 + 8;
    expect(marksOf(dagtag).unwrittenSince(shortPosition(2 ** 32 - 8), WRITER, BEHIND, range)).toHaveLength(2);
  });
});
