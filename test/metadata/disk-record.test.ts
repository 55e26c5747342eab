/** The record of a disk's identity and positions, and the superblocks of udrbd 0.3 that have none. */
import { DifferingBlocks } from '../../src/engine/bitmap/differing-blocks';
import { type DiskRecord, UNKNOWN_DISK } from '../../src/metadata/disk-record';
import { decodeSuperblock09, encodeSuperblock09, freshSuperblock09 } from '../../src/metadata/superblock-09';
import { LONGEST_TIMELINE, startOf, type Timeline, withPosition } from '../../src/metadata/timeline';

const diskRecord: DiskRecord = {
  identity: 7,
  lastStep: 9,
  isRestored: false,
  votedVersion: 3,
  timeline: [{ uuid: 0xab00n, reached: 9, confirmed: 8 }],
  peerDisks: new Array(32).fill(UNKNOWN_DISK),
};

test('a record with any damaged byte gives an unknown position, never a wrong one', () => {
  const bytes = encodeSuperblock09({ ...freshSuperblock09(1), diskRecord });
  expect(decodeSuperblock09(bytes).diskRecord).toEqual(diskRecord);
  for (let at = 3072; at < 3584; at++) {
    const damaged = bytes.map((byte, index) => (index === at ? byte ^ 0x10 : byte));
    expect(decodeSuperblock09(damaged).diskRecord).toBeUndefined();
  }
});

test("the counters of udrbd 0.3 are not taken for the peers' identities", () => {
  const bytes = Buffer.from(encodeSuperblock09(freshSuperblock09(1)));
  bytes.writeUInt32BE(0x75737470, 1516);
  bytes.writeUInt32BE(41, 136);
  bytes.writeUInt32BE(40, 140);
  expect(decodeSuperblock09(bytes)).toEqual(decodeSuperblock09(encodeSuperblock09(freshSuperblock09(1))));
});

test('none of the 96 findings of udrbd 0.3 is forgotten when the record takes their place', () => {
  const verifyFindings = Array.from({ length: 96 }, (_, n) => ({ node: 1, from: 2 * n, end: 2 * n + 1 }));
  const superblock = decodeSuperblock09(encodeSuperblock09({ ...freshSuperblock09(1), verifyFindings }));
  expect(new DifferingBlocks(superblock, 8 * 200).count(1)).toBe(96);
  const back = decodeSuperblock09(encodeSuperblock09({ ...superblock, diskRecord }));
  const isKept = (block: number) =>
    back.verifyFindings?.some(({ from, end }) => from <= block && block < end);
  expect(verifyFindings.filter(({ from }) => !isKept(from))).toEqual([]);
  expect(back.diskRecord).toEqual(diskRecord);
});

test('a full timeline keeps a UUID that an absent peer still has', () => {
  let timeline: Timeline = [];
  for (let uuid = 2n; uuid <= 200n; uuid += 2n)
    timeline = withPosition(timeline, startOf(uuid), (one) => one === 2n);
  expect(timeline).toHaveLength(LONGEST_TIMELINE);
  expect([timeline[0]?.uuid, timeline.at(-1)?.uuid]).toEqual([200n, 2n]);
});
