/** drbdmeta sees the disk and not the page cache, as a daemon with direct I/O does. The disk is a loop device here. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { type BlockStore, openBlockStore } from '../../src/drbdmeta/block-store';

const hasLoops = spawnSync('losetup', ['-f']).status === 0;
if (!hasLoops) process.stderr.write('SKIPPED: drbdmeta and the page cache: not root, or no loop devices\n');

(hasLoops ? describe : describe.skip)('a block device whose cached pages are older than the disk', () => {
  const SIZE = 1 << 20;
  let folder: string;
  let image: string;
  let loop: string;
  let holder: number;
  let store: BlockStore;

  beforeEach(() => {
    folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-cache-'));
    image = path.join(folder, 'image');
    fs.writeFileSync(image, Buffer.alloc(SIZE, 'o'));
    loop = execFileSync('losetup', ['-f', '--show', '-b', '4096', image], { encoding: 'utf8' }).trim();
    // Linux keeps the pages of a block device while somebody has it open.
    holder = fs.openSync(loop, 'r');
    fs.readSync(holder, Buffer.alloc(SIZE), 0, SIZE, 0);
    fs.writeFileSync(image, Buffer.alloc(SIZE, 'n'), { flag: 'r+' });
    store = openBlockStore(loop, { exclusive: false, direct: true });
  });
  afterEach(() => {
    store.close();
    fs.closeSync(holder);
    execFileSync('losetup', ['-d', loop]);
    fs.rmSync(folder, { recursive: true });
  });
  const onDisk = (from: number, to: number): string => fs.readFileSync(image).toString('latin1', from, to);

  // 512 bytes are less than a sector: direct I/O refuses them.
  test.each([4096, 512])('a read of %d bytes gives what is on the disk', (length) => {
    const bytes = Buffer.alloc(length);
    store.read(bytes, 8192);
    expect(bytes.toString()).toBe('n'.repeat(length));
  });

  test('a write of less than a sector brings no old bytes back beside it', () => {
    store.write(Buffer.alloc(512, 'w'), 8192);
    expect(onDisk(8192, 12288)).toBe('w'.repeat(512) + 'n'.repeat(3584));
  });

  test('zeroing reaches the disk', () => {
    expect(store.zeroOut(8192, 8192)).toBe(true);
    expect(onDisk(8191, 16385)).toBe(`n${'\0'.repeat(8192)}n`);
  });
});
