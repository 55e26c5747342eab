/** A disk that is a file on FUSE, whose server keeps writes in a cache until it is told to flush. */
import { spawn, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { FileDisks } from '../../../src/daemon/disk/file-disks';
import { InputQueue } from '../../../src/daemon/network/input-queue';
import { mountsFileSystems } from '../../mount-turns';
import { asRoot, run, Storage } from '../../storage';
import { until } from '../../until';
import { diskDone, mustOpen, throwing } from '../port-waiters';
import { areInstalled } from '../../programs';

mountsFileSystems();

const it = areInstalled('nbdkit', 'nbdinfo', 'nbdfuse') ? asRoot : test.skip;
const BLOCK = 4096;
const storage = new Storage();
afterEach(() => storage.clear());

function start(program: string, ...words: readonly string[]): void {
  const child = spawn(program, words, { stdio: 'ignore' });
  storage.afterwards(() => child.kill());
}

/** The file on FUSE, and the image below the cache. */
async function cachedFile(): Promise<{ file: string; image: string }> {
  const folder = storage.folder();
  const image = storage.image(1 << 20, folder);
  const [socket, point] = [path.join(folder, 'socket'), path.join(folder, 'fuse')];
  const file = path.join(point, 'disk');
  const cache = ['cache=writeback', `cache-min-block-size=${BLOCK}`];
  start('nbdkit', '--exit-with-parent', '-U', socket, '--filter=cache', 'file', image, ...cache);
  await until('nbdkit answers', () => spawnSync('nbdinfo', [`nbd+unix:///?socket=${socket}`]).status === 0);
  fs.mkdirSync(point);
  start('nbdfuse', file, '--unix', socket);
  await until('nbdfuse has mounted', () => fs.existsSync(file));
  storage.afterwards(() => run('umount', '-l', point));
  return { file, image };
}

describe.each(['auto', 'threads', 'cached'] as const)('with the disk I/O %s', (io) => {
  it.each(['a flush', 'FUA'])('each commit by %s is below the cache when it completes', async (way) => {
    const { file, image } = await cachedFile();
    const disk = await mustOpen(new FileDisks(new InputQueue(throwing), undefined, io), file);
    storage.afterwards(() => diskDone((w) => disk.close(w)));
    for (let block = 1; block <= 12; block++) {
      const bytes = Buffer.alloc(BLOCK, block);
      expect(await diskDone((w) => disk.write(block * BLOCK, bytes, way === 'FUA', w))).toBe(0);
      if (way !== 'FUA') expect(await diskDone((w) => disk.flush(w))).toBe(0);
      expect(fs.readFileSync(image)[block * BLOCK]).toBe(block);
    }
  });
});
