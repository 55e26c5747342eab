/** How the daemon is told max_parallel_resyncs. */
import fs from 'node:fs/promises';
import os from 'node:os';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { serveParameter } from '../../src/daemon/module-files/parameter-file';
import { readResyncLimit } from '../../src/daemon/module-files/resync-limit';

const onMachine = whatIsMissing() === undefined ? test : test.skip;

test('the limit is a number of 32 bits', () => {
  expect([undefined, '', '2', '4294967295'].map(readResyncLimit)).toEqual([0, 0, 2, 4294967295]);
  for (const text of ['-1', 'abc', '4294967296']) expect(() => readResyncLimit(text)).toThrow(text);
});

onMachine('the file of a parameter refuses what is no value', async () => {
  const folder = await fs.mkdtemp(path.join(os.tmpdir(), 'udrbd-parameter-'));
  const file = path.join(folder, 'limit');
  let value = '0';
  const remove = await serveParameter(file, {
    read: () => value,
    write: (text) => {
      if (text !== 'abc') value = text;
      return value === text;
    },
  });
  try {
    await fs.writeFile(file, '12\n');
    await expect(fs.writeFile(file, 'abc\n')).rejects.toThrow('EINVAL');
    expect(await fs.readFile(file, 'utf8')).toBe('12\n');
  } finally {
    await remove();
    await fs.rm(folder, { recursive: true });
  }
});
