/** scripts/suites.cjs decides which tests run where, and the release check reports on them. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

interface Suite {
  command: string[];
  has?: (file: string) => boolean;
  ci?: string;
  needs?: string;
  release?: { lane: string; minutes: number };
}
const root = path.join(__dirname, '../..');
const { suites } = require('../../scripts/suites.cjs') as { suites: Record<string, Suite> };
const { stageOf, testFiles } = require('../../scripts/test-files.cjs') as {
  stageOf: (file: string) => string;
  testFiles: () => string[];
};
const suitesOf = (file: string): Suite[] => Object.values(suites).filter(({ has }) => has?.(file));

test.each([
  ['test/wire/codecs.test.ts', 'test'],
  ['test/wire/codecs.ci.test.ts', 'ci'],
  ['test/e2e/backup.test.ts', 'ci'],
  ['test/e2e/memory.timed.test.ts', 'timed'],
  ['test/kubernetes/platform.test.ts', 'test'],
  ['test/kubernetes/cluster/chart.test.ts', 'release'],
  ['test/stock-kernels/ublk.ci.test.ts', 'ci'],
])('%s belongs to the stage %s', (file, stage) => expect(stageOf(file)).toBe(stage));

test('CI runs each test file once, except those of the release check', () => {
  expect(testFiles().length).toBeGreaterThan(100);
  const runs = (file: string): number => suitesOf(file).filter(({ ci }) => ci !== undefined).length;
  expect(testFiles().filter((file) => runs(file) !== (stageOf(file) === 'release' ? 0 : 1))).toEqual([]);
});

test('what CI leaves out is in the release check, or needs files from outside', () => {
  const isRun = (file: string): boolean => suitesOf(file).some((one) => one.ci ?? one.release ?? one.needs);
  expect(testFiles().filter((file) => !isRun(file))).toEqual([]);
});

test('each suite of jest has a test file', () => {
  const empty = Object.entries(suites).filter(([, { has }]) => has && !testFiles().some(has));
  expect(empty.map(([name]) => name)).toEqual([]);
});

test.each(['first', 'second'])("the release check's lane %s is planned for at most two hours", (lane) => {
  const minutes = Object.values(suites).map(({ release }) => (release?.lane === lane ? release.minutes : 0));
  expect(minutes.reduce((sum, one) => sum + one)).toBeLessThanOrEqual(120);
});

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
        good: suite('echo 7 ok', { release: { lane: 'second' } }),
        bad: suite('echo 7 ok; exit 3', { release: { lane: 'first' } }),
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
