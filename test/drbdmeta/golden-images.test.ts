import fs from 'node:fs';
import { goldenImages, goldenRegion, goldenText, type GoldenImage } from '../metadata/golden-images';
import { bitsOnDevice } from '../../src/metadata/mark-extents';
import { decodeRecord } from '../../src/metadata/meta-record';
import { withoutFeatures } from './compare-with-reference';
import { runHere, ScratchHost, type RunResult } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());
const images = goldenImages();

function place(image: GoldenImage): void {
  scratch.blank('disk.img', image.device_bytes);
  const fd = fs.openSync(scratch.file('disk.img'), 'r+');
  fs.writeSync(fd, goldenRegion(image), 0, undefined, image.region_offset);
  fs.closeSync(fd);
}

function readRegion(image: GoldenImage): Buffer {
  const region = Buffer.alloc(image.region_bytes);
  const fd = fs.openSync(scratch.file('disk.img'), 'r');
  fs.readSync(fd, region, 0, region.length, image.region_offset);
  fs.closeSync(fd);
  // The images are older than the features. recorded-sessions.ci.test.ts compares these bytes.
  for (const at of [0, region.length - 4096]) withoutFeatures(region.subarray(at));
  return region;
}

function run(argv: readonly string[]): Promise<RunResult> {
  return runHere(scratch, argv.slice(1));
}

function normal(text: string): string {
  return text
    .replace(/^# \d{4}-\d\d-\d\d \d\d:\d\d:\d\d [-+]\d{4} \[\d+\]$/m, '# <DATE>')
    .replace(/^# \S+> drbdmeta/m, '# <HOST>> drbdmeta')
    .replace(/"dump_time_utc": "[^"]*"/, '"dump_time_utc": "<DATE>Z"')
    .replace(/"dump_host": "[^"]*"/, '"dump_host": "<HOST>"');
}

test('every golden image dumps to its golden text', async () => {
  let compared = 0;
  for (const image of images) {
    if (image.dump === undefined) continue;
    place(image);
    const result = await run(image.dump.argv);
    expect([image.id, normal(result.stdout)]).toEqual([image.id, normal(goldenText(image.dump.file))]);
    expect([image.id, result.status, result.stderr]).toEqual([image.id, image.dump.rc, image.dump.stderr]);
    compared++;
  }
  process.stderr.write(`drbdmeta: dump-md of ${compared} golden images compared\n`);
  expect(compared).toBeGreaterThanOrEqual(57);
});

test('every golden superblock dumps to its golden JSON', async () => {
  let compared = 0;
  for (const image of images) {
    if (image.superblock === undefined) continue;
    place(image);
    const result = await run(image.superblock.argv);
    expect([image.id, normal(result.stdout)]).toEqual([image.id, normal(goldenText(image.superblock.file))]);
    expect(() => JSON.parse(result.stdout)).not.toThrow();
    compared++;
  }
  process.stderr.write(`drbdmeta: dump-superblock of ${compared} golden images compared\n`);
  expect(compared).toBeGreaterThanOrEqual(55);
});

test('commands of the reference make the golden images from blank devices', async () => {
  let compared = 0;
  for (const image of images) {
    const head = image.commands.filter((command) => command.tool === 'HEAD');
    const [first] = head;
    if (!first?.argv.includes('create-md') || image.id.includes('after') || image.id.startsWith('resize'))
      continue;
    scratch.blank('disk.img', image.device_bytes);
    for (const command of head) {
      const result = await run(command.argv);
      expect([image.id, result.status, result.stdout, result.stderr]).toEqual([
        image.id,
        command.rc,
        command.stdout,
        command.stderr,
      ]);
    }
    expect([image.id, readRegion(image).equals(goldenRegion(image))]).toEqual([image.id, true]);
    compared++;
  }
  process.stderr.write(`drbdmeta: ${compared} golden images made anew\n`);
  expect(compared).toBeGreaterThanOrEqual(15);
});

/** Where 9.22 and not HEAD shows what is right (docs/internals/differences.md). */
const AFTER: Readonly<Record<string, string>> = { 'v09-dirty-al-last-extent': '922' };

/** The apply-al that made the images set bits past the end of the device. That of 9.36 leaves them as they were. */
function takeBitsPastTheEnd(region: Buffer, before: Uint8Array, { format }: GoldenImage): void {
  const record = decodeRecord(format === 'v08' ? 'v08' : 'v09', region.subarray(-4096));
  const bits = Math.ceil((record.effectiveSize * 512) / record.bmBytesPerBit);
  const [start = 0, end = 0] = [record.bmOffset, record.alOffset].map(
    (sector) => region.length - 4096 + sector * 512,
  );
  const old = Buffer.from(before);
  for (let at = start; at < end; at += 4) {
    const mask = bitsOnDevice(32 * Math.floor((at - start) / 4 / record.bmMaxPeers), bits);
    region.writeInt32LE((region.readInt32LE(at) & mask) | (old.readInt32LE(at) & ~mask), at);
  }
}

test('apply-al turns the dirty golden images into the golden images after it', async () => {
  let compared = 0;
  for (const after of images) {
    const match = /^(.*)-after-(head|922)$/.exec(after.id);
    const stem = match?.[1] ?? '';
    if (match?.[2] !== (AFTER[stem] ?? 'head') || stem.startsWith('convert')) continue;
    const before = images.find((image) => image.id === `${stem}-before` || image.id === stem);
    const command = after.commands.find(({ argv }) => argv.includes('apply-al'));
    if (before === undefined || command === undefined) continue;
    place(before);
    const result = await run(command.argv);
    expect([after.id, result.status]).toEqual([after.id, command.rc]);
    const wanted = Buffer.from(goldenRegion(after));
    // 9.22 forgets the members when it writes the superblock, which is last in the region.
    if (match[2] === '922')
      Buffer.from(goldenRegion(before)).copy(
        wanted,
        wanted.length - 4096 + 16,
        before.region_bytes - 4096 + 16,
        before.region_bytes - 4096 + 24,
      );
    if (stem.startsWith('kernel')) takeBitsPastTheEnd(wanted, goldenRegion(before), after);
    expect([after.id, readRegion(after).equals(wanted)]).toEqual([after.id, true]);
    compared++;
  }
  process.stderr.write(`drbdmeta: ${compared} dirty golden images recovered\n`);
  expect(compared).toBeGreaterThanOrEqual(11);
});
