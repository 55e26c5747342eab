/** The files in which a host keeps the confirmed positions, beside its votes. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { PositionFiles } from '../../src/daemon/votes/position-files';
import { voteFolder } from '../../src/daemon/votes/vote-folder';

let folder: string;
beforeEach(() => void (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-positions-'))));
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));

async function loaded(): Promise<PositionFiles> {
  const files = new PositionFiles(voteFolder(folder));
  await files.load();
  return files;
}

test('the last position outlasts the daemon, until it is removed', async () => {
  const files = await loaded();
  for (const confirmed of [9, 10, 11]) files.set('r0', 1, { uuid: 0xab00n, confirmed });
  await files.written;
  expect(fs.readFileSync(path.join(folder, 'r0.1.position'), 'utf8')).toBe('000000000000AB00 0000000011\n');
  expect((await loaded()).get('r0', 1)).toEqual({ uuid: 0xab00n, confirmed: 11 });
  files.set('r0', 1, undefined);
  await files.written;
  expect(fs.readdirSync(folder)).toEqual([]);
});

test.each(['', '\0'.repeat(28), '000000000000AB00 00000', '000000000000AB00 9999999999\n'])(
  'a damaged file means that no position is known: %j',
  async (text) => {
    fs.writeFileSync(path.join(folder, 'r0.0.position'), text);
    expect((await loaded()).get('r0', 0)).toBeUndefined();
  },
);
