/** The versions of Node that are too old, such as Debian's. Each is fetched as an npm package. */
import { execFile, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { bin } from '../e2e/device-lab';

const MAJORS = [20, 22, 24];
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-nodes-'));

afterAll(() => fs.rmSync(folder, { recursive: true }));
jest.setTimeout(900_000);

/** The folder that has the program. */
async function fetchNode(major: number): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  const script = `echo {} >package.json; npm install --no-audit --no-fund --ignore-scripts ${name}@${major}`;
  const place = fs.mkdtempSync(path.join(folder, 'node-'));
  await promisify(execFile)('sh', ['-ec', script], { cwd: place });
  return path.join(place, 'node_modules', name, 'bin');
}

test.each(MAJORS)('under Node %i each program says which Node it needs', async (major) => {
  const node = await fetchNode(major);
  const env = { PATH: `${node}:/usr/bin:/bin`, UDRBD_RUN_DIR: folder };
  for (const name of ['drbdadm', 'drbdsetup', 'drbdmeta', 'drbdd', 'drbd-proxy', 'udrbd', 'udrbd-node']) {
    const { status, stderr } = spawnSync(path.join(bin, name), ['--help'], { env, encoding: 'utf8' });
    expect({ name, status, stderr }).toEqual({
      name,
      status: 1,
      stderr: expect.stringMatching(
        `^udrbd needs Node 26.15 or newer, this is ${major}\\..*${node}/node`,
      ) as string,
    });
  }
});
