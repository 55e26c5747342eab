/** The disk of a running daemon, whoever's it is, is not written to by name, link or another minor. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { lockNow } from '../../src/host-files/file-lock';
import { closeStores } from '../../src/drbdmeta/block-store';
import { Handover } from '../../src/drbdmeta/handover';
import { type Host } from '../../src/drbdmeta/host';
import { runHere, ScratchHost, type RunResult } from './scratch-host';

let scratch: ScratchHost;
let descriptor: number;
const run = (name: string, ...words: string[]): Promise<RunResult> =>
  runHere(scratch, ['--force', '7', 'v09', scratch.file(name), 'internal', ...words]);
const content = (): Buffer => fs.readFileSync(scratch.file('disk'));

beforeEach(async () => {
  scratch = new ScratchHost();
  scratch.blank('disk', 1 << 22);
  expect((await run('disk', 'create-md', '1')).status).toBe(0);
  // As a daemon does.
  descriptor = fs.openSync(scratch.file('disk'), 'r+');
  expect(lockNow(descriptor)).toBe('locked');
});
afterEach(() => {
  fs.closeSync(descriptor);
  scratch.remove();
});

it.each([
  ['create-md', '1'],
  ['wipe-md'],
  ['apply-al'],
  ['outdate'],
  ['invalidate'],
  ['set-gi', '--node-id', '0', '1:2:3:4'],
  ['forget-peer', '--node-id', '0'],
  ['write-dev-uuid', '1234'],
])('%s is refused', async (...words) => {
  const before = content();
  const { status, stderr } = await run('disk', ...words);
  expect(status).not.toBe(0);
  expect(stderr).toContain('Device or resource busy');
  expect(content().equals(before)).toBe(true);
});

it('a link to it is refused as well', async () => {
  fs.symlinkSync(scratch.file('disk'), scratch.file('soft'));
  fs.linkSync(scratch.file('disk'), scratch.file('hard'));
  for (const name of ['soft', 'hard']) {
    const { status, stderr } = await run(name, 'create-md', '1');
    expect([status, stderr]).toEqual([20, expect.stringContaining('is a disk of a running resource')]);
  }
});

it('is read as before', async () => {
  expect(await run('disk', 'dump-md')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('la-size'),
  });
});

it('is not changed by calls that bring up a disk, either', async () => {
  const before = content();
  const host = { ...scratch.host, handover: new Handover() };
  const words = ['--force', '7', 'v09', scratch.file('disk'), 'internal', 'outdate'];
  expect((await runHere(scratch, words, { host })).status).not.toBe(0);
  expect(content().equals(before)).toBe(true);
});

it('is closed once, so that a process that goes on keeps what it opened since', async () => {
  const create = ['--force', '7', 'v09', scratch.file('disk'), 'internal', 'create-md', '1'];
  expect((await runHere(scratch, create)).status).toBe(20);
  const other = fs.openSync('/dev/null', 'r');
  closeStores();
  expect(fs.fstatSync(other).isCharacterDevice()).toBe(true);
  fs.closeSync(other);
});

it("is anybody's again when the daemon has let go of it", async () => {
  expect((await run('disk', 'outdate')).status).toBe(20);
  const held = descriptor;
  descriptor = fs.openSync(scratch.file('disk'), 'r');
  fs.closeSync(held);
  expect((await run('disk', 'create-md', '1')).status).toBe(0);
});

describe('a disk that cannot be locked for good', () => {
  const disksOf = (data: string, meta: string, metaIndex: number): Host => ({
    ...scratch.host,
    disks: async () => [{ resource: 'r0', minor: 0, data, meta, metaIndex }],
  });
  const create = (host: Host, device: string, index: string): Promise<RunResult> =>
    runHere(scratch, ['--force', '7', 'v09', device, index, 'create-md', '1'], { host });
  const refused = {
    status: 20,
    stderr: expect.stringContaining("disk of the running resource 'r0' (minor 0)"),
  };

  it('is refused where its part of shared meta-data is in use', async () => {
    scratch.blank('meta', 2 ** 28);
    fs.symlinkSync(scratch.file('meta'), scratch.file('link'));
    const host = disksOf(scratch.file('disk'), scratch.file('meta'), 0);
    expect(await create(host, scratch.file('link'), '0')).toMatchObject(refused);
    expect((await create(host, scratch.file('link'), '1')).status).toBe(0);
    expect(await create(host, scratch.file('disk'), '1')).toMatchObject(refused);
  });

  const isRoot = process.geteuid?.() === 0 && fs.existsSync('/dev/loop-control');
  if (!isRoot) process.stderr.write('SKIPPED: no loop devices, no block device was in use\n');
  (isRoot ? it : it.skip)('is refused as a block device of the daemon, with --force, too', async () => {
    scratch.blank('below', 2 ** 22);
    const loop = execFileSync('losetup', ['-f', '--show', scratch.file('below')], {
      encoding: 'utf8',
    }).trim();
    try {
      expect(await create(disksOf(loop, loop, -3), loop, 'internal')).toMatchObject(refused);
      expect((await create(disksOf('/dev/null', '/dev/null', -3), loop, 'internal')).status).toBe(0);
    } finally {
      execFileSync('losetup', ['-d', loop]);
    }
  });
});
