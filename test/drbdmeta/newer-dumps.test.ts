/** What dumps keep: features, the bookmark and udrbd's own records; and convert-dump. */
import fs from 'node:fs';
import { MARKER_REGIONS } from '../../src/metadata/change-marker';
import { type OwnRecords } from '../../src/metadata/own-records';
import { decodeSuperblock09, encodeSuperblock09 } from '../../src/metadata/superblock-09';
import { runHere, ScratchHost } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());
const run = (format: string, ...words: readonly string[]) =>
  runHere(scratch, ['--force', '-', format, 'disk.img', 'internal', ...words]);
const withDump = (text: string, format: string, command: string, ...options: readonly string[]) => {
  fs.writeFileSync(scratch.file('dump.txt'), text);
  return run(format, command, 'dump.txt', ...options);
};
/** The values of a slot that are not zero, without their repeat counts. */
const setIn = (text: string, name: string): string[] =>
  (text.split(`\n${name} {`)[1]?.split('}')[0]?.match(/0x\w+/g) ?? []).filter(
    (value) => BigInt(value) !== 0n,
  );

/** 1000 blocks. Peer 1 has slot 1, in which the blocks 0, 17 and 999 are out of sync. Slot 0 has block 2. */
let dump = '';
beforeAll(async () => {
  scratch.blank('disk.img', 16 << 20);
  await run('v09', 'create-md', '2');
  dump = (await run('v09', 'dump-md')).stdout
    .replace(/(peer\[1\] {\s*bitmap-index) -1;\s*bitmap-uuid \w+/, '$1 1; bitmap-uuid 0x00000000000000AA')
    .replace(/la-size-sect \d+/, 'la-size-sect 8000')
    .replace(
      /^bitmap\[0\][^]*/m,
      'bitmap[0] { 0x0000000000000004; }\nbitmap[1] { 0x0000000000020001; 14 times 0x0000000000000000; 0x0000008000000000; }\n',
    );
});

const stored = () => decodeSuperblock09(fs.readFileSync(scratch.file('disk.img')).subarray(-4096));
function store(changes: object): void {
  const image = fs.readFileSync(scratch.file('disk.img'));
  image.set(encodeSuperblock09({ ...stored(), ...changes }), image.length - 4096);
  fs.writeFileSync(scratch.file('disk.img'), image);
}

test('a dump of 0.2, which has no features, is restored without any', async () => {
  expect(await withDump(dump.replace(/^features .*\n/m, ''), 'v09', 'restore-md')).toMatchObject({
    status: 0,
  });
  expect(stored().features).toBe(0n);
  expect(setIn((await run('v09', 'dump-md')).stdout, 'bitmap[0]')).toEqual(['0x0000000000000004']);
});

test('an unknown feature is not kept', async () => {
  await withDump(dump.replace(/(?<=^features 0x0+)07;/m, '17;'), 'v09', 'restore-md');
  expect(stored().features).toBe(7n);
});

const OWN: Required<OwnRecords> = {
  verifyFindings: [{ node: 1, from: 5, end: 9 }],
  disputed: [{ from: 20, end: 21 }],
  lostSectors: Array.from({ length: 60 }, (_, index) => ({ sector: 100 * index, sectors: 8 })),
  changeMarker: {
    saves: 2,
    file: 3n,
    session: 4n,
    size: 4096000,
    regions: new Uint8Array(MARKER_REGIONS / 8).fill(5),
  },
  diskRecord: {
    identity: 7,
    lastStep: 9,
    isRestored: true,
    votedVersion: 2 ** 40,
    timeline: [{ uuid: 0xab00n, reached: 5, confirmed: 4 }],
    peerDisks: Array.from({ length: 32 }, (_, node) => ({ identity: node + 1, lastStep: 3 })),
  },
  copyRecord: { sources: 2, comparedUpTo: 64 },
  label: { resource: 'r0', volume: 1 },
};
const bookmark = {
  id: 0xa1n,
  bitmapUuid: 6n,
  bitmapDagtag: 8n,
  since: 1_800_000_000n,
  flags: 1,
  bitmapIndex: 0,
};

describe.each([[[]], [['--json']]])('dump-md %s', (options) => {
  let full = '';
  beforeEach(async () => {
    await withDump(dump, 'v09', 'restore-md');
    store({ ...OWN, bookmark });
    full = (await run('v09', 'dump-md', ...options)).stdout;
  });

  test("keeps the bookmark and all of udrbd's records", async () => {
    const before = stored();
    await run('v09', 'wipe-md');
    expect(await withDump(full, 'v09', 'restore-md')).toMatchObject({ status: 0 });
    expect(stored()).toEqual(before);
    expect(stored()).toMatchObject({ ...OWN, bookmark, features: 7n });
  });

  test('does not bring back the marker of backups after the disk has been used', async () => {
    store({ changeMarker: { ...OWN.changeMarker, file: 9n } });
    await withDump(full, 'v09', 'restore-md');
    expect([stored().changeMarker, stored().lostSectors]).toEqual([undefined, OWN.lostSectors]);
  });

  test('is refused with a damaged record', async () => {
    const answer = await withDump(full.replace(/(3584 \w+)\w/, '$1'), 'v09', 'restore-md');
    expect(answer).toMatchObject({ status: 10, changes: 0, stderr: expect.stringContaining('udrbd-bytes') });
  });
});

test('convert-dump to larger blocks and back loses no bit, and sets none past the end', async () => {
  const coarse = (await withDump(dump, 'v09', 'convert-dump', '--bitmap-block-size=64k')).stdout;
  expect(setIn(coarse, 'bitmap[1]')).toEqual(['0x4000000000000003']);
  const fine = (await withDump(coarse, 'v09', 'convert-dump', '--bitmap-block-size=4k')).stdout;
  expect(setIn(fine, 'bitmap[1]')).toEqual(['0x00000000FFFFFFFF', '0x000000FF00000000']);
  expect(await withDump(fine, 'v09', 'restore-md')).toMatchObject({ status: 0 });
});

test("convert-dump to v08 keeps the only peer's slot, and tells what it drops", async () => {
  const { stdout, stderr } = await withDump(dump, 'v08', 'convert-dump');
  expect(setIn(stdout, 'bm')).toEqual(['0x0000000000020001', '0x0000008000000000']);
  expect(stdout).toMatch(/uuid {\s*\w+; 0x0+AA;/);
  expect(stderr).toContain('dropping the out-of-sync bits of bitmap slot 0');
  expect(await withDump(stdout, 'v08', 'verify-dump')).toMatchObject({ status: 0 });
});

test('convert-dump to v08 asks which of two peers to keep', async () => {
  const two = dump.replace(/(peer\[2\] {\s*bitmap-index) -1/, '$1 0');
  expect(await withDump(two, 'v08', 'convert-dump')).toMatchObject({ status: 10, stdout: '' });
  expect(setIn((await withDump(two, 'v08', 'convert-dump', '--peers=2')).stdout, 'bm')).toEqual([
    '0x0000000000000004',
  ]);
});
