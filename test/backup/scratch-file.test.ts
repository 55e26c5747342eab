import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { ScratchFile } from '../../src/backup/scratch-file';
import { ScatteredWrites } from '../../src/system/scattered-writes';

function openNameless(flags: 'r' | 'r+'): number {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-scratch-'));
  fs.writeFileSync(path.join(folder, 'old'), '');
  const fd = fs.openSync(path.join(folder, 'old'), flags);
  fs.rmSync(folder, { recursive: true });
  return fd;
}
/** Some lie beyond 4 GiB. */
const chunks = (length: number) =>
  Array.from({ length }, (_, index) => ({
    offset: ((index * 37) % length) * 2 ** 26,
    bytes: Buffer.alloc(4096 * (1 + (index % 2)), `${index},`),
  }));
function writeTo(file: ScratchFile, count: number): Promise<unknown> {
  const ranges = chunks(count).map(({ offset, bytes }) => [offset, bytes.length] as const);
  return file.serve({ type: 'write', ranges }, Buffer.concat(chunks(count).map(({ bytes }) => bytes)));
}

afterEach(() => void jest.restoreAllMocks());

test.each([
  [1, true],
  [300, true],
  [300, false],
])('%i chunks are read as they were written (io_submit: %s)', async (count, hasAio) => {
  if (!hasAio) jest.spyOn(ScatteredWrites, 'open').mockResolvedValue(undefined);
  const file = new ScratchFile(openNameless('r+'));
  await writeTo(file, count);
  for (const { offset, bytes } of chunks(count)) {
    const length = bytes.length + 512;
    const found = await file.serve({ type: 'read', offset, length }, Buffer.alloc(0));
    expect(Buffer.concat(found).equals(Buffer.concat([bytes], length))).toBe(true);
  }
});

test('io_submit leaves over only what it has not written', async () => {
  const fd = openNameless('r+');
  const scattered = await ScatteredWrites.open(fd);
  const impossible = { offset: 2 ** 63, bytes: Buffer.alloc(4096) };
  expect(await scattered?.write([...chunks(100), impossible])).toEqual([impossible]);
  await scattered?.close();
  fs.closeSync(fd);
});

test('writes that fail are rejected with their cause', async () => {
  const file = new ScratchFile(openNameless('r'));
  await expect(writeTo(file, 300)).rejects.toMatchObject({ code: 'EBADF' });
});
