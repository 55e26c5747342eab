import fs from 'node:fs';
import { reserve } from '../../src/setup/join/reserve-space';
import { asRoot, Storage } from '../storage';

const storage = new Storage();
afterEach(() => storage.clear());

asRoot('a reservation that the file system refuses is an error', () => {
  const disk = `${storage.tmpfs(1 << 20)}/disk`;
  fs.writeFileSync(disk, '');
  expect(() => reserve(disk, 0, 2 << 20)).toThrow('cannot reserve the space');
});
