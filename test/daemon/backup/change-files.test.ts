/** The record of changes on a real file system: it stays small, and forgets no change. */
import fs from 'node:fs';
import path from 'node:path';
import { TRACKED_BLOCK } from '../../../src/channel/backup-line';
import { BlockSet, PAGE_SPAN } from '../../../src/daemon/backup/block-set';
import {
  ChangeFiles,
  type Checkpoint,
  latestOfEachFile,
} from '../../../src/daemon/backup/tracking/change-files';
import { Storage } from '../../storage';

const storage = new Storage();
afterEach(() => storage.clear());

test('after 40 backups of a growing volume there are 8 small files, with all changes since each checkpoint', async () => {
  const files = new ChangeFiles(storage.folder(), 0);
  const offsetOf = (night: number): number => (night >> 3) * PAGE_SPAN + night * TRACKED_BLOCK;
  let list: readonly Checkpoint[] = [];
  for (let night = 0; night < 40; night++) {
    const next = { name: `${night}`, file: `file-${night}`, size: (1 + (night >> 3)) * PAGE_SPAN };
    await files.create(next, list);
    const blocks = new BlockSet();
    blocks.add(offsetOf(night), 1);
    await files.save(next, blocks, { saves: 1 });
    list = (await files.read(next)).checkpoints;
  }
  const names = fs.readdirSync(files.folder);
  expect(names).toHaveLength(8);
  const bytes = names.map((name) => 512 * fs.statSync(path.join(files.folder, name)).blocks);
  expect(Math.max(...bytes)).toBeLessThan(48 * 1024);
  for (let age = 1; age <= 40; age++) {
    const blocks = new BlockSet();
    for (const one of latestOfEachFile(list.slice(0, age))) await files.addTo(blocks, one);
    const found = [...list.keys()]
      .map((index) => offsetOf(39 - index))
      .map((at) => blocks.find(true, at, at + 1) === at);
    expect(found.slice(0, age)).not.toContain(false);
    // The last two are exact, and an older one has at most three times its age.
    expect(found.filter(Boolean).length).toBeLessThanOrEqual(age <= 2 ? age : 3 * age);
  }
});
