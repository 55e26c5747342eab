import fs from 'node:fs';
import { StrayData } from '../../src/drbdmeta/stray-data';
import { asRoot, Storage } from '../storage';

const storage = new Storage();
afterEach(() => storage.clear());

asRoot('data that a block device had before create-md are found', () => {
  const [image, size] = [storage.image(1 << 20), 1 << 20];
  const fd = fs.openSync(image, 'r+');
  fs.writeSync(fd, 'old', 34 * 4096);
  fs.closeSync(fd);
  using stray = StrayData.of(storage.loop(image), 4096, size);
  expect([0, 1, 2].map((row) => stray?.wordOf(row))).toEqual([0, 1 << 2, 0]);
});
