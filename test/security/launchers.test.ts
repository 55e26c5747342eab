/** Root's commands, and what another user has put where they look for code, pipes and run directories. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { makeOtherUser, removeOtherUser } from './other-user';

const root = path.resolve(__dirname, '../..');
const other = makeOtherUser();
afterAll(() => removeOtherUser(other));
const withOther = other === undefined ? test.skip : test;
const { uid: OTHER, gid: GROUP } = other ?? { uid: 0, gid: 0 };

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-strangers-'));
  fs.chmodSync(folder, 0o755);
});
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));
const at = (name: string): string => path.join(folder, name);
const modeOf = (name: string): number => fs.statSync(name).mode & 0o7777;

interface Outcome {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}
function run(words: readonly string[], env: NodeJS.ProcessEnv, command = '"$0" "$@"'): Outcome {
  const { status, stdout, stderr } = spawnSync('sh', ['-c', command, ...words], {
    env: { PATH: process.env.PATH, __DRBD_NODE__: 'alpha', ...env },
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

test.each(['drbdadm', 'drbdsetup', 'drbdmeta'])('%s can be run by Node, too', (name) => {
  const { stderr } = spawnSync(process.execPath, [path.join(root, 'bin', name), '--help'], {
    encoding: 'utf8',
  });
  expect(stderr).not.toContain('SyntaxError');
});

describe('compiled code', () => {
  const cache = (): string => at('tree/dist/cache');
  const bundle = (): string => at('tree/dist/drbdsetup.cjs');
  const usage = (command?: string): string => {
    const env = { UDRBD_RESIDENT: 'no', UDRBD_RUN_DIR: at('run') };
    const { stdout, stderr } = run([at('tree/bin/drbdsetup'), 'role'], env, command);
    return stdout + stderr;
  };
  const forge = (): string => {
    const file = path.join(cache(), fs.readdirSync(cache())[0] ?? '');
    const words = [path.join(__dirname, 'forge-code-cache.cjs'), file, bundle(), 'USAGE', 'WRONG'];
    spawnSync(process.execPath, words);
    return file;
  };
  beforeEach(() => {
    fs.mkdirSync(at('tree/dist'), { recursive: true });
    fs.cpSync(path.join(root, 'bin'), at('tree/bin'), { recursive: true });
    fs.copyFileSync(path.join(root, 'dist/drbdsetup.cjs'), bundle());
  });

  test.each(['000', '077'])('can be written by its owner alone and read by all with umask %s', (umask) => {
    expect(usage(`umask ${umask}; "$0" "$@"`)).toContain('USAGE');
    expect([
      modeOf(cache()),
      ...fs.readdirSync(cache()).map((name) => modeOf(path.join(cache(), name))),
    ]).toEqual([0o755, 0o644]);
  });

  test('is not run out of a folder that anybody could write to, which is emptied', () => {
    usage();
    forge();
    // It is this text that runs where the rule is not broken.
    expect(usage()).toContain('WRONG');
    fs.chmodSync(cache(), 0o777);
    expect(usage()).toContain('USAGE');
    expect(modeOf(cache())).toBe(0o755);
    expect(usage()).toContain('USAGE');
  });

  withOther('of another user is not run', () => {
    usage();
    fs.chownSync(forge(), OTHER, GROUP);
    expect(usage()).toContain('USAGE');
  });
});

withOther('root asks no pipes of another user, and writes nothing through his links', () => {
  // The folder of the pipes is the user's, all else that a shell can see is root's.
  const [shared, runtime, precious] = [at('shared'), at('runtime'), at('precious')];
  fs.mkdirSync(shared);
  fs.chmodSync(shared, 0o1777);
  fs.mkdirSync(path.join(shared, 'resident'));
  fs.writeFileSync(precious, 'precious');
  fs.symlinkSync(precious, path.join(shared, 'resident/call'));
  fs.writeFileSync(path.join(shared, 'resident/answer'), 'y\noanybody\nx0\n');
  fs.chownSync(path.join(shared, 'resident'), OTHER, GROUP);
  fs.mkdirSync(runtime);
  fs.symlinkSync(shared, path.join(runtime, 'udrbd'));
  fs.chownSync(runtime, OTHER, GROUP);
  for (const env of [{ XDG_RUNTIME_DIR: runtime }, { UDRBD_RUN_DIR: path.join(runtime, 'udrbd') }]) {
    const { stdout, stderr } = run([path.join(root, 'bin/drbdsetup'), 'role'], env);
    expect(stdout + stderr).toContain('USAGE');
    expect(stdout).not.toContain('anybody');
  }
  expect(fs.readFileSync(precious, 'utf8')).toBe('precious');
  expect(fs.readdirSync(path.join(shared, 'resident')).sort()).toEqual(['answer', 'call']);
});

withOther("root starts no daemon in another user's run directory, nor below one", () => {
  const theirs = at('theirs');
  fs.mkdirSync(theirs, { mode: 0o700 });
  fs.writeFileSync(at('precious'), '');
  fs.symlinkSync(at('precious'), path.join(theirs, 'drbdd.log'));
  fs.chownSync(theirs, OTHER, GROUP);
  for (const directory of [theirs, path.join(theirs, 'run')]) {
    const env = { UDRBD_RUN_DIR: directory, UDRBD_BLOCK_DEVICES: 'no' };
    fs.writeFileSync(at('disk'), Buffer.alloc(1 << 20));
    for (const words of [
      ['drbdsetup', 'new-resource', 'r0', '0'],
      ['drbdsetup', 'attach', '0', at('disk'), at('disk'), 'internal'],
      ['drbdmeta', '--force', '0', 'v09', at('disk'), 'internal', 'create-md', '1'],
      ['drbdd'],
    ]) {
      const { status, stderr } = run([path.join(root, 'bin', words[0] ?? ''), ...words.slice(1)], env);
      expect(status).not.toBe(0);
      expect(stderr).toContain(`belongs to user ${OTHER}`);
    }
  }
  expect(fs.readdirSync(theirs)).toEqual(['drbdd.log']);
  expect(fs.readFileSync(at('precious'), 'utf8')).toBe('');
});
