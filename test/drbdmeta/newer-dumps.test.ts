/** Dumps of drbd-utils 9.35 and later, and convert-dump. */
import fs from 'node:fs';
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
    .replace(/^members .*\n/m, '$&features 0x0000000000000007;\n')
    .replace(/(peer\[1\] {\s*bitmap-index) -1;\s*bitmap-uuid \w+/, '$1 1; bitmap-uuid 0x00000000000000AA')
    .replace(/la-size-sect \d+/, 'la-size-sect 8000')
    .replace(
      /^bitmap\[0\][^]*/m,
      'bitmap[0] { 0x0000000000000004; }\nbitmap[1] { 0x0000000000020001; 14 times 0x0000000000000000; 0x0000008000000000; }\n',
    );
});

test('restore-md takes the features, and claims none of them on the disk', async () => {
  expect(await withDump(dump, 'v09', 'restore-md')).toMatchObject({ status: 0 });
  const { stdout } = await run('v09', 'dump-md');
  expect(stdout).not.toContain('features');
  expect(setIn(stdout, 'bitmap[0]')).toEqual(['0x0000000000000004']);
});

test("a bookmark's slot is restored with all bits set, since a new peer would take it for all changes since day 0", async () => {
  const id = '0x0000000000000001';
  const bookmark = `cbt-bookmark { id ${id}; bitmap-uuid ${id}; bitmap-dagtag ${id}; since 5; flags 0x00000001; bitmap-index 0; }`;
  const answer = await withDump(dump.replace('la-size-sect', `${bookmark}\n$&`), 'v09', 'restore-md');
  expect(answer).toMatchObject({
    status: 0,
    stderr: expect.stringContaining('bookmark of cbt-start is not restored'),
  });
  expect(setIn((await run('v09', 'dump-md')).stdout, 'bitmap[0]')).toEqual(['0xFFFFFFFFFFFFFFFF']);
});

test("dump-md shows the kernel's features and bookmark", async () => {
  await withDump(dump, 'v09', 'restore-md');
  const image = fs.readFileSync(scratch.file('disk.img'));
  const superblock = image.subarray(-4096);
  [superblock[31], superblock[1399], superblock[1427]] = [7, 9, 1];
  fs.writeFileSync(scratch.file('disk.img'), image);
  expect((await run('v09', 'dump-md')).stdout).toMatch(
    /^features 0x0+7;\n[^]*^cbt-bookmark {\n {4}id 0x0+9;/m,
  );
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
