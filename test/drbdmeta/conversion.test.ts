/** Meta-data that are converted, restored or taken over keep what the next resync needs. */
import fs from 'node:fs';
import { crc32c } from 'node:zlib';
import { AL_BLOCK_BYTES, encodeAlTransaction } from '../../src/metadata/activity-log';
import { BookmarkFlag, NO_BOOKMARK } from '../../src/metadata/bookmark';
import { INDEX_FLEX_EXTERNAL, INDEX_INTERNAL } from '../../src/metadata/layout';
import { decodeRecord, encodeRecord, type MetaRecord } from '../../src/metadata/meta-record';
import { DeviceFlag, PeerFlag } from '../../src/metadata/superblock-flags';
import { type Geometry, layoutFor } from './generated-images';
import { runHere, ScratchHost } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());

const BITMAP_UUID = 0x1234567890abcdefn;
/** 40 GiB: a bitmap of more than one part. */
const SECTORS = 40 * 2 ** 21;
const WORDS = SECTORS / 8 / 32;

class Disk {
  constructor(private geometry: Geometry) {}

  static async created(
    format: 'v08' | 'v09',
    indexWord: string,
    maxPeers = 1,
    ...options: string[]
  ): Promise<Disk> {
    const isInternal = indexWord === 'internal';
    const deviceBytes = isInternal ? SECTORS * 512 + 2 ** 23 : 2 ** 23;
    const index = isInternal ? INDEX_INTERNAL : INDEX_FLEX_EXTERNAL;
    const disk = new Disk({
      format,
      indexWord,
      index,
      deviceBytes,
      maxPeers,
      alStripes: 1,
      alStripeSize4k: 8,
    });
    scratch.blank('disk', deviceBytes);
    expect(await disk.createMd(format, maxPeers, ...options)).toMatchObject({ status: 0 });
    disk.change((record) => (record.effectiveSize = SECTORS));
    return disk;
  }
  async createMd(format: 'v08' | 'v09', maxPeers = 1, ...options: string[]) {
    const command = format === 'v09' ? ['create-md', `${maxPeers}`] : ['create-md'];
    const result = await runHere(scratch, [
      '--force',
      ...options,
      '-',
      format,
      'disk',
      this.geometry.indexWord,
      ...command,
    ]);
    if (result.status === 0) this.geometry = { ...this.geometry, format, maxPeers };
    return result;
  }
  get record(): MetaRecord {
    return decodeRecord(this.geometry.format, this.read(layoutFor(this.geometry).superblockByte, 4096));
  }
  change(edit: (record: MetaRecord) => unknown): void {
    const { record } = this;
    edit(record);
    this.write(layoutFor(this.geometry).superblockByte, encodeRecord(this.geometry.format, record));
  }
  setWord(word: number, slot: number): void {
    const { bitmapByte } = layoutFor(this.geometry);
    this.write(bitmapByte + 4 * (word * this.geometry.maxPeers + slot), Buffer.alloc(4, 0xff));
  }
  /** Makes this the only extent in the activity log. */
  activate(extent: number): void {
    const [ring, slots] = [new Uint8Array(8 * AL_BLOCK_BYTES), new Uint32Array(67).fill(0xffffffff)];
    const transaction = {
      number: 0,
      contextSize: 67,
      contextStart: 0,
      slots,
      updates: [{ slot: 0, extent }],
    };
    encodeAlTransaction(transaction, ring.subarray(0, AL_BLOCK_BYTES), crc32c);
    this.write(layoutFor(this.geometry).alByte, ring);
  }
  run(...command: string[]) {
    return runHere(scratch, [
      '--force',
      '-',
      this.geometry.format,
      'disk',
      this.geometry.indexWord,
      ...command,
    ]);
  }
  /** Of a bitmap with one slot. */
  setWords(): readonly number[] {
    const bitmap = this.read(layoutFor(this.geometry).bitmapByte, 4 * WORDS);
    const set: number[] = [];
    for (let word = 0; word < WORDS; word++) if (bitmap.readUInt32LE(4 * word) !== 0) set.push(word);
    return set;
  }

  private read(at: number, length: number): Buffer {
    const [fd, bytes] = [fs.openSync(scratch.file('disk'), 'r'), Buffer.alloc(length)];
    fs.readSync(fd, bytes, 0, length, at);
    fs.closeSync(fd);
    return bytes;
  }
  private write(at: number, bytes: Uint8Array): void {
    const fd = fs.openSync(scratch.file('disk'), 'r+');
    fs.writeSync(fd, bytes, 0, bytes.length, at);
    fs.closeSync(fd);
  }
}

const setPeer = (record: MetaRecord, nodeId: number, bitmapIndex: number, flags = 0): unknown =>
  (record.peers[nodeId] = { bitmapUuid: BITMAP_UUID, bitmapDagtag: 0n, bitmapIndex, flags });

describe.each(['internal', 'flex-external'])('%s meta data', (place) => {
  test('from v08, a peer of any node id finds its bitmap UUID and its bits', async () => {
    const disk = await Disk.created('v08', place);
    disk.change((record) => [setPeer(record, 0, -1), (record.flags |= DeviceFlag.PEER_OUT_DATED)]);
    disk.setWord(7, 0);
    await disk.createMd('v09');
    const { peers } = disk.record;
    expect(new Set(peers.map(({ bitmapUuid }) => bitmapUuid))).toEqual(new Set([BITMAP_UUID]));
    expect(new Set(peers.map(({ flags }) => flags))).toEqual(new Set([PeerFlag.OUTDATED]));
    expect(disk.setWords()).toEqual([7]);
  });

  test('from v08, a crashed Primary stays one, and its last extent is out of sync after apply-al', async () => {
    const disk = await Disk.created('v08', place);
    const crashed = DeviceFlag.CONSISTENT | DeviceFlag.PRIMARY_IND | DeviceFlag.CRASHED_PRIMARY;
    disk.change((record) => (record.flags = crashed));
    disk.activate(SECTORS / 8192 - 1);
    await disk.createMd('v09');
    expect(disk.record.flags).toBe(crashed);
    expect((await disk.run('apply-al')).stderr).toContain('Marked additional 4096 KB');
    expect(disk.setWords()).toEqual(Array.from({ length: 32 }, (_, word) => WORDS - 32 + word));
  });

  test('from v08, a full sync that was due is due for every peer', async () => {
    const disk = await Disk.created('v08', place);
    disk.change((record) => (record.flags |= DeviceFlag.FULL_SYNC));
    await disk.createMd('v09');
    expect(disk.record.peers.every(({ flags }) => flags === PeerFlag.FULL_SYNC)).toBe(true);
  });

  test.each([
    [1, 0],
    [3, 2],
  ])('to v08 from %i slots, the peer keeps its UUID and flags, and loses no bit', async (slots, slot) => {
    const disk = await Disk.created('v09', place, slots);
    disk.change((record) => [setPeer(record, 1, slot, PeerFlag.OUTDATED), (record.nodeId = 0)]);
    const words = [0, 5, 2 ** 18 - 1, 2 ** 18, WORDS - 1];
    for (const word of words) disk.setWord(word, slot);
    if (slot > 0) disk.setWord(9, 0);
    await disk.createMd('v08');
    expect(disk.record.peers[0]?.bitmapUuid).toBe(BITMAP_UUID);
    expect(disk.record.flags).toBe(DeviceFlag.AL_CLEAN | DeviceFlag.PEER_OUT_DATED);
    if (slots === 1) expect(disk.setWords()).toEqual(words);
    else expect(disk.setWords().length).toBe(WORDS);
  });
});

test('two peers do not fit into v08', async () => {
  const disk = await Disk.created('v09', 'internal', 2);
  disk.change((record) => [setPeer(record, 1, 0), setPeer(record, 4, 1)]);
  expect(await disk.createMd('v08')).toMatchObject({
    status: 10,
    changes: 0,
    stderr: expect.stringMatching(/node id 1 owns[^]*node id 4 owns[^]*--peers/),
  });
});

test("to v08 without a slot, the peer is not the node's own entry", async () => {
  const disk = await Disk.created('v09', 'internal');
  disk.change((record) => [setPeer(record, 1, -1), (record.nodeId = 0)]);
  await disk.createMd('v08');
  expect(disk.record.peers[0]?.bitmapUuid).toBe(BITMAP_UUID);
});

test('an activity log that is replaced before it was applied costs a full sync', async () => {
  const disk = await Disk.created('v08', 'flex-external');
  disk.change((record) => (record.flags = DeviceFlag.PRIMARY_IND));
  expect((await disk.createMd('v09', 1, '--al-stripes=2')).stderr).toContain(
    'marking the whole device out-of-sync',
  );
});

test('apply-al counts no bit beyond the end of the device', async () => {
  const disk = await Disk.created('v09', 'internal');
  disk.change((record) =>
    Object.assign(record, { flags: DeviceFlag.PRIMARY_IND, effectiveSize: 8192 + 35 * 8 }),
  );
  disk.activate(1);
  expect((await disk.run('apply-al')).stderr).toContain('Marked additional 140 KB');
});

test.each([
  ['empties the activity log', DeviceFlag.AL_CLEAN, 0],
  ['keeps an activity log that was not applied before the dump', 0, 32],
])('restore-md %s', async (_, clean, words) => {
  const disk = await Disk.created('v09', 'internal');
  disk.change((record) => (record.flags = DeviceFlag.PRIMARY_IND | clean));
  const { stdout } = await disk.run('dump-md');
  fs.writeFileSync(scratch.file('dump'), stdout.replace(/^This_is_an_unclean.*/m, ''));
  disk.activate(1);
  expect(await disk.run('restore-md', 'dump')).toMatchObject({ status: 0 });
  expect(await disk.run('apply-al')).toMatchObject({ status: 0 });
  expect(disk.setWords()).toHaveLength(words);
});

test("to v08, the bookmark's slot does not become the peer's with too few bits", async () => {
  const disk = await Disk.created('v09', 'internal');
  disk.change((record) => (record.bookmark = { ...NO_BOOKMARK, flags: BookmarkFlag.IN_USE, bitmapIndex: 0 }));
  await disk.createMd('v08');
  expect(disk.setWords().length).toBe(WORDS);
});

test('create-md takes the first UUID and disk state from its options', async () => {
  const disk = await Disk.created(
    'v09',
    'internal',
    1,
    '--initial-current-uuid=1234567890ABCDEE',
    '--consistent',
    '--uptodate',
  );
  const flags = DeviceFlag.AL_CLEAN | DeviceFlag.CONSISTENT | DeviceFlag.WAS_UP_TO_DATE;
  expect(disk.record).toMatchObject({ currentUuid: 0x1234567890abcdeen, flags });
});
