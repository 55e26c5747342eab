/** What is shipped: the package runs without what the repository has, the units are sound. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { withPrograms } from '../programs';

const root = path.resolve(__dirname, '../..');
const execute = promisify(execFile);
let folder: string;
beforeEach(() => (folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-package-'))));
afterEach(() => fs.rmSync(folder, { recursive: true }));

test('the package plays the demo from another place, without development dependencies', async () => {
  await execute('npm', ['pack', '--silent', '--pack-destination', folder, '--ignore-scripts'], { cwd: root });
  const [archive = ''] = fs.readdirSync(folder);
  await execute('tar', ['xf', path.join(folder, archive), '-C', folder]);
  const unpacked = path.join(folder, 'package');
  const description = JSON.parse(fs.readFileSync(path.join(unpacked, 'package.json'), 'utf8'));
  expect(description.dependencies ?? {}).toEqual({});
  for (const file of Object.values<string>(description.bin)) {
    expect(fs.statSync(path.join(unpacked, file)).mode & 0o111).toBe(0o111);
  }
  expect(fs.readdirSync(path.join(unpacked, 'man'))).toEqual(
    expect.arrayContaining(['drbdadm.8', 'drbdd.8']),
  );
  const readme = fs.readFileSync(path.join(unpacked, 'README.md'), 'utf8');
  const linked = [...readme.matchAll(/\]\((?![a-z]+:)([^)#\s]+)/g)].map(([, file = '']) => file);
  expect(linked).toContain('docs/how-to.md');
  expect(linked.filter((file) => !fs.existsSync(path.join(unpacked, file)))).toEqual([]);
  const { stdout } = await execute(path.join(unpacked, 'bin/udrbd'), ['demo'], {
    cwd: folder,
    env: { PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin`, TMPDIR: folder, HOME: folder },
  });
  expect(stdout).toMatch(/All as it should be/);
});

withPrograms('systemd-analyze')('systemd finds nothing wrong with the units', async () => {
  const units = fs.readdirSync(path.join(root, 'packaging/systemd'));
  for (const unit of units) {
    const text = fs.readFileSync(path.join(root, 'packaging/systemd', unit), 'utf8');
    // The programs are not installed here; those of the repository stand in.
    fs.writeFileSync(
      path.join(folder, unit),
      text.replaceAll('/usr/bin/', `${root}/bin/`).replaceAll('/usr/lib/drbd/scripts/', `${root}/packaging/`),
    );
  }
  const names = units.map((unit) => path.join(folder, unit.replace('@.', '@r0.')));
  for (const unit of units.filter((name) => name.includes('@.')))
    fs.symlinkSync(unit, path.join(folder, unit.replace('@.', '@r0.')));
  const { stderr } = await execute('systemd-analyze', ['verify', '--man=no', ...names], {
    env: { ...process.env, SYSTEMD_UNIT_PATH: `${folder}:` },
  });
  // systemd before 254 ignores that setting, and says so.
  const lines = stderr.split('\n').filter((line) => !line.includes('RestartMode'));
  expect(lines.filter((line) => line.includes(folder) || /drbd/.test(line))).toEqual([]);
});

const isRoot = process.getuid?.() === 0;
if (!isRoot) process.stderr.write('SKIPPED: not root, no run directory was made\n');
(isRoot ? withPrograms('systemd-tmpfiles') : test.skip)(
  'systemd makes a run directory that is for root only',
  async () => {
    const rules = path.join(root, 'packaging/tmpfiles.d/udrbd.conf');
    await execute('systemd-tmpfiles', [`--root=${folder}`, '--create', rules]);
    expect(fs.statSync(path.join(folder, 'run/udrbd')).mode & 0o7777).toBe(0o700);
  },
);
