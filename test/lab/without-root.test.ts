import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { LabError } from '../../src/lab/lab';
import { newLab } from '../../src/lab/new-lab';

afterEach(() => jest.restoreAllMocks());

test.each([
  ['a generated configuration', {}],
  ["one's own configuration", { config: 'drbd.conf' }],
])('--block-devices without root, with %s: a sentence, and nothing is made', async (_, more) => {
  const directory = path.join(os.tmpdir(), `udrbd-no-root-${process.pid}`);
  const shape = { hosts: 2, clients: 0, resources: 1, volumes: 1, size: 1 << 24, option: [] };
  jest.spyOn(process, 'geteuid').mockReturnValue(65534);
  const made = newLab(directory, { ...shape, ...more, blockDevices: true });
  await expect(made).rejects.toThrow(LabError);
  await expect(made).rejects.toThrow('--block-devices needs root');
  expect(fs.existsSync(directory)).toBe(false);
});
