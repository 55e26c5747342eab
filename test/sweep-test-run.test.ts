/** What a run of the tests leaves behind when it is killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { holdsFiles } from '../src/lab/daemons';
import { mountsFileSystems } from './mount-turns';
import { asRoot, run, Storage } from './storage';
import { until } from './until';

mountsFileSystems();
const root = path.dirname(__dirname);
const storage = new Storage();
afterEach(() => storage.clear());

/** A run that has done `script` in a folder of its own; what that printed. */
async function runThatDid(script: string): Promise<{ runner: ChildProcess; folder: string; said: string }> {
  const folder = path.join(storage.folder(), 'work');
  fs.mkdirSync(folder);
  const program = `const begin = require('./scripts/test-run.cjs');
    begin();
    const cwd = begin.ownFolder(process.argv[1]);
    console.log(String(require('node:child_process').execFileSync('sh', ['-ec', process.argv[2]], { cwd })));
    process.stdin.resume();`;
  const env = { ...process.env, PATH: `${root}/bin:${process.env.PATH}` };
  const runner = spawn(process.execPath, ['-e', program, folder, script], { cwd: root, env });
  const [said] = (await once(runner.stdout, 'data')) as [Buffer];
  return { runner, folder, said: String(said).trim() };
}

test.each(['SIGINT', 'SIGKILL'] as const)(
  'after %s its daemons are gone, and a stranger in its folder is not',
  async (signal) => {
    const { runner, folder, said } = await runThatDid(`
    env -i PATH="$PATH" UDRBD_RUN_DIR="$PWD/run" drbdsetup new-resource r0 0; cat run/drbdd.pid; echo
    setsid sleep 600 >/dev/null 2>&1 & echo $!`);
    const stranger = spawn('cat', { cwd: folder });
    storage.afterwards(() => stranger.kill());
    const pids = said.split(/\s+/).map(Number);
    expect(pids.map(holdsFiles)).toEqual([true, true]);
    runner.kill(signal);
    await until('the folder is removed', () => !fs.existsSync(folder));
    expect([...pids, stranger.pid ?? 0].map(holdsFiles)).toEqual([false, false, true]);
  },
);

asRoot("so are its mounts, also a frozen one, and its loop devices; a stranger's stay", async () => {
  const strangers = storage.loop(storage.image(2 ** 20));
  const { runner, folder, said } = await runThatDid(`
    truncate -s 8M image; mkfs.ext4 -q image; mkdir mnt
    loop=$(losetup -f --show image); mount $loop mnt; fsfreeze -f mnt; echo $loop`);
  const files = (): string => run('losetup', '-n', '-O', 'NAME,BACK-FILE');
  expect(files()).toMatch(new RegExp(`${said} +${folder}`));
  runner.kill('SIGKILL');
  await until('the folder is removed', () => !fs.existsSync(folder));
  expect(fs.readFileSync('/proc/self/mounts', 'utf8')).not.toContain(folder);
  expect(files()).not.toContain(folder);
  expect(files()).toContain(`${strangers} `);
});
