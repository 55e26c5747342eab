/** cbt-dump on a backing file with data that no write through DRBD has put there. */
import fs from 'node:fs';
import { runHere, ScratchHost } from './scratch-host';

const scratch = new ScratchHost();
afterAll(() => scratch.remove());
const VOLUME = (8 << 20) + 4096;

function write(offset: number, bytes: Uint8Array): void {
  const fd = fs.openSync(scratch.file('disk.img'), 'r+');
  fs.writeSync(fd, bytes, 0, bytes.length, offset);
  fs.closeSync(fd);
}

test.each([
  ['internal', ['disk.img', 'internal'], []],
  ['external', ['meta.img', 'flex-external'], ['--data-device=disk.img']],
])('with %s meta-data, only blocks of zeros are called zero', async (_, place, more) => {
  const run = (...words: readonly string[]) => runHere(scratch, ['--force', '-', 'v09', ...place, ...words]);
  for (const name of ['disk.img', 'meta.img']) scratch.blank(name, 16 << 20);
  write(0, Buffer.alloc(8192, 'before create-md'));
  await run('create-md', '1', `--effective-size=${VOLUME / 512}s`);
  write(1 << 20, Buffer.alloc(1 << 20));
  write((4 << 20) - 1, Buffer.from('fsck'));
  write(VOLUME - 1, Buffer.from('the end, and behind it'));
  const { extents } = JSON.parse((await run('cbt-dump', '--mode=zero', ...more)).stdout);
  expect(extents.filter(({ zero }: { zero: boolean }) => !zero)).toEqual(
    [
      [0, 8192],
      [(4 << 20) - 4096, 8192],
      [VOLUME - 4096, 4096],
    ].map(([start, length]) => ({ start, length, zero: false })),
  );
});

test('a copy of the data disk that was cut short is refused', async () => {
  const run = (...words: readonly string[]) =>
    runHere(scratch, ['--force', '-', 'v09', 'meta.img', 'flex-external', ...words]);
  scratch.blank('meta.img', 16 << 20);
  scratch.blank('short.img', 1 << 20);
  await run('create-md', '1', '--effective-size=8M');
  expect(await run('cbt-dump', '--mode=zero', '--data-device=short.img')).toMatchObject({
    status: 20,
    stdout: '',
    stderr: expect.stringContaining('short.img is smaller than the volume'),
  });
});
