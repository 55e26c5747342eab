import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const root = path.resolve(__dirname, '../..');
const read = (name: string): string => fs.readFileSync(path.join(root, name), 'utf8');
const { version } = JSON.parse(read('package.json')) as { version: string };

test('the programs print the version that a package of them gets, and the chart has that of package.json', () => {
  const printed = execFileSync(path.join(root, 'bin/udrbd'), ['--version'], { encoding: 'utf8' }).trim();
  expect(printed).toBe(read('dist/.built'));
  expect(printed.replace(/\d{14}$/, '0')).toBe(version);
  expect(read('packaging/helm/udrbd/Chart.yaml')).toContain(`\nversion: ${version}\n`);
});

test.each([
  ['chart', 'helm', /--version (0\.\d+\.\d{14}) --app-version \1$/],
  ['image', 'podman', /--build-arg IMAGE_VERSION=(0\.\d+\.\d{14}) -t udrbd:\1 /],
])("'npm run package %s' gives %s the version of the sources", (kind, program, expected) => {
  const said = execFileSync(
    'sh',
    ['-c', `${program}() { printf %s "$*"; }; . scripts/package.sh`, 'sh', kind],
    {
      cwd: root,
      encoding: 'utf8',
    },
  );
  expect(said).toMatch(expected);
});

test('each later change gives a higher version: committed or not, and without git', () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-version-'));
  const after = (script: string): string =>
    execFileSync('sh', ['-ec', `${script}; "$0" scripts/version.cjs`, process.execPath], {
      cwd: folder,
      encoding: 'utf8',
      env: { PATH: process.env.PATH, TZ: 'UTC' },
    }).trim();
  const commit = (day: string): string =>
    `git add .; GIT_COMMITTER_DATE=${day}T10:00:00 git -c user.name=a -c user.email=a@example.org commit -qm a`;
  try {
    fs.cpSync(path.join(root, 'scripts/version.cjs'), path.join(folder, 'scripts/version.cjs'));
    fs.writeFileSync(path.join(folder, 'package.json'), '{"version":"0.2.0"}');
    expect([
      after('touch -d 2020-01-01 package.json scripts/*'),
      after(`git -c init.defaultBranch=main init -q; ${commit('2020-01-02')}`),
      after('echo >>package.json; touch -d 2020-01-03 package.json'),
      after(commit('2020-01-04')),
    ]).toEqual(['0.2.20200101000000', '0.2.20200102100000', '0.2.20200103000000', '0.2.20200104100000']);
    expect(after('rm -r .git; export IMAGE_VERSION=0.2.20200104100000')).toBe('0.2.20200104100000');
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
});

test("drbd-proxy prints a version whose numbers LINSTOR's satellite can parse", () => {
  const printed = execFileSync(path.join(root, 'bin/drbd-proxy'), ['--version'], { encoding: 'utf8' });
  expect(printed).toMatch(/^drbd-proxy \(udrbd\) \d{1,9}\.\d{1,9}\.\d{1,9}\+\d{14}\n$/);
});
