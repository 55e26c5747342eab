/** scripts/suites.cjs decides which tests run where, and the release check reports on them. */
import { execFileSync, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

interface Suite {
  command: string[];
  files?: string[];
  ci?: string;
  needs?: string;
  release?: { lane: string; minutes: number };
}
const root = path.join(__dirname, '../..');
const { suites, filesLeftOut } = require('../../scripts/suites.cjs') as {
  suites: Record<string, Suite>;
  filesLeftOut: (suite: string, isRelease: boolean) => string[];
};

test('every test file is in the release check, or needs files from outside', () => {
  const matches = (file: string, patterns: string[]): boolean => patterns.some((one) => file.match(one));
  const isRun = (file: string): boolean =>
    Object.entries(suites).some(
      ([name, { files, release, needs }]) =>
        (release ?? needs) !== undefined &&
        files !== undefined &&
        (files.length === 0 || matches(file, files)) &&
        !matches(file, filesLeftOut(name, true)),
    );
  const files = String(execFileSync('git', ['ls-files', 'test/*.test.ts'], { cwd: root })).split('\n');
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => file !== '' && !isRun(file))).toEqual([]);
  expect(isRun('test/kubernetes/cluster/unknown.test.ts')).toBe(false);
});

test('a suite that needs files from outside runs all its files, also without UDRBD_RELEASE', () => {
  const outside = Object.keys(suites).filter((name) => suites[name]?.needs !== undefined);
  expect(outside).toContain('reactor');
  expect(outside.flatMap((name) => filesLeftOut(name, false))).toEqual([]);
});

test.each(['clock', 'clockless'])(
  "the release check's lane %s is planned for less than four hours",
  (lane) => {
    const minutes = Object.values(suites).map(({ release }) =>
      release?.lane === lane ? release.minutes : 0,
    );
    expect(minutes.reduce((sum, one) => sum + one)).toBeLessThan(240);
  },
);

test('each search in CI has a fixed seed and a fixed length', () => {
  const searches = Object.values(suites).filter((one) => one.ci && one.command.includes('dist/search.cjs'));
  expect(searches).not.toEqual([]);
  for (const { command } of searches) expect(command.join(' ')).toMatch(/--histories \d+ --seed \d+/);
});

describe('the release check', () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-suites-'));
  afterAll(() => fs.rmSync(folder, { recursive: true }));
  beforeAll(() => {
    for (const name of ['scripts/release-check.cjs', 'scripts/run-suite.cjs'])
      fs.cpSync(path.join(root, name), path.join(folder, name));
    fs.writeFileSync(
      path.join(folder, 'scripts/suites.cjs'),
      `const suite = (script, more) => ({ command: ['sh', '-c', script], cases: [/^(\\d+) ok/, 'cases'], ...more });
      exports.suites = {
        good: suite('echo 7 ok', { release: { lane: 'clockless' } }),
        bad: suite('echo 7 ok; exit 3', { release: { lane: 'clock' } }),
        empty: suite('true'),
        lacking: suite('echo 7 ok; echo SKIPPED: fio'),
        outside: suite('echo 7 ok', { needs: 'UDRBD_ABSENT' }),
        endless: suite('sleep 1000'),
      };`,
    );
  });
  const check = (...words: string[]) =>
    spawnSync(process.execPath, ['scripts/release-check.cjs', '--prepared', ...words], {
      cwd: folder,
      env: { ...process.env, UDRBD_RELEASE: '1', TMPDIR: folder },
      encoding: 'utf8',
    });

  test.each([
    ['good', 0, /^passed +good +7 cases$[^]*: 1 passed, 0 failed, 5 not run$/m],
    ['', 1, /^failed +bad +see .*bad\.log\n.*: 1 passed, 1 failed, 4 not run$/m],
    ['good empty', 1, /^not run +empty +only in part: 0 cases$/m],
    ['lacking', 1, /^not run +lacking +only in part: 7 cases; SKIPPED: fio$/m],
    ['outside', 1, /^not run +outside +needs UDRBD_ABSENT$/m],
    ['--minutes=0.01 endless bad', 1, /^not run +bad +no time was left$[^]*^failed +endless +stopped at/m],
  ])("of '%s' exits with %i", (words, status, line) => {
    const result = check(...words.split(' ').filter(Boolean));
    expect([result.status, result.stdout]).toEqual([status, expect.stringMatching(line)]);
  });
});
