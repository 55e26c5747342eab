/** What npm makes of the sources works outside of them: from a package file, and from the address of a git repository. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

const root = path.resolve(__dirname, '../..');
const execute = promisify(execFile);
// npm fetches what builds the programs, a few hundred packages.
jest.setTimeout(900_000);
let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-install-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));

/** As from a shell of its own: npm tells what it starts about itself in the environment. */
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_|UDRBD_|JEST_)/i.test(name)),
);
const inFolder = { cwd: os.tmpdir(), env: environment, maxBuffer: 1 << 26 };
const npm = (cwd: string, ...words: readonly string[]): Promise<{ stdout: string }> =>
  execute('npm', words, { ...inFolder, cwd });

async function playsDemo(program: string): Promise<void> {
  const { stdout } = await execute(program, ['demo'], { ...inFolder, cwd: folder });
  expect(stdout).toMatch(/All as it should be/);
}

/** The sources as they are here, as a repository. */
async function makeRepository(): Promise<string> {
  const repository = path.join(folder, 'repository');
  const { stdout } = await execute('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], {
    cwd: root,
    maxBuffer: 1 << 26,
  });
  for (const file of stdout.split('\0').filter((name) => name !== '' && fs.existsSync(path.join(root, name))))
    fs.cpSync(path.join(root, file), path.join(repository, file), { recursive: true });
  const git = (...words: readonly string[]): Promise<unknown> =>
    execute('git', ['-c', 'user.name=test', '-c', 'user.email=test@localhost', ...words], {
      cwd: repository,
    });
  await git('init', '--quiet');
  await git('add', '--all');
  await git('commit', '--quiet', '--message', 'all');
  return repository;
}

test('npm pack and npm install --global, offline: programs, manual pages and licences are there', async () => {
  await npm(root, 'pack', '--silent', '--pack-destination', folder);
  const [archive = ''] = fs.readdirSync(folder);
  const prefix = path.join(folder, 'prefix');
  await npm(
    folder,
    'install',
    '--offline',
    '--cache',
    path.join(folder, 'empty-cache'),
    '--global',
    '--prefix',
    prefix,
    `./${archive}`,
  );
  const installed = path.join(prefix, 'lib/node_modules/udrbd');
  expect(fs.readFileSync(path.join(prefix, 'share/man/man8/udrbd.8'), 'utf8')).toMatch(/^\.TH UDRBD 8/);
  expect(fs.readFileSync(path.join(installed, 'dist/licenses.txt'), 'utf8')).toMatch(
    /^chevrotain .*\(Apache-2.0\)$/m,
  );
  expect(fs.existsSync(path.join(installed, 'docs/how-to.md'))).toBe(true);
  expect(fs.existsSync(path.join(installed, 'src'))).toBe(false);
  expect(fs.readFileSync(path.join(installed, 'dist/licenses.txt'), 'utf8')).toMatch(/^koffi .*\(MIT\)$/m);
  await playsDemo(path.join(prefix, 'bin/udrbd'));

  // As if it had been packed on another processor.
  const [native, scope] = [path.join(installed, 'dist/native'), path.join(installed, '../@koromix')];
  fs.renameSync(native, path.join(folder, 'native'));
  const env = { ...environment, UDRBD_RUN_DIR: path.join(folder, 'run') };
  await expect(execute(path.join(prefix, 'bin/drbdd'), [], { env })).rejects.toMatchObject({
    stderr: expect.stringContaining(`install @koromix/koffi-linux-${process.arch} beside it`),
  });
  fs.renameSync(path.join(folder, 'native'), scope);
  await playsDemo(path.join(prefix, 'bin/udrbd'));
});

test('npm install from a git address', async () => {
  const repository = await makeRepository();
  const project = path.join(folder, 'project');
  fs.mkdirSync(project);
  fs.writeFileSync(path.join(project, 'package.json'), '{}');
  await npm(project, 'install', '--no-audit', '--no-fund', '--allow-git=all', `git+file://${repository}`);
  await playsDemo(path.join(project, 'node_modules/.bin/udrbd'));
});

test('a clone that was never built says which command builds it', async () => {
  const clone = await makeRepository();
  for (const program of ['udrbd', 'drbdadm', 'drbdsetup'])
    await expect(execute(path.join(clone, 'bin', program), ['status'], inFolder)).rejects.toMatchObject({
      code: 1,
      stdout: '',
      stderr: `${program}: ${clone}/dist has no program ${program}. This is a source checkout of udrbd. Build it:\n  npm --prefix '${clone}' run setup\n`,
    });
});
