/** The release check's records and its page. None of this depends on the present build: the page names the programs that it was made on. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const { pageOf, pagesOfManual, withFigures } = require('../../scripts/evidence/page.cjs');
const {
  addRun,
  committedRuns,
  currentRuns,
  hashOfPrograms,
  runsOn,
  stepsOf,
  writeCommitted,
} = require('../../scripts/evidence/records.cjs');

const root = path.join(__dirname, '../..');

test('EVIDENCE.md says what the committed runs say', () => {
  const evidence = fs.readFileSync(path.join(root, 'EVIDENCE.md'), 'utf8');
  const suites = require('../../scripts/suites.cjs');
  const runs: { name: string; hash: string }[] = committedRuns(root);
  const hash = /the hash `(\w+)`/.exec(evidence)?.[1];
  expect(evidence).toBe(pageOf(hash, stepsOf(suites, runs)));
  expect(runs.filter((run) => suites[run.name].uses === undefined && run.hash !== hash)).toEqual([]);
});

test('the README and the manual have the figures of EVIDENCE.md', () => {
  const evidence = fs.readFileSync(path.join(root, 'EVIDENCE.md'), 'utf8');
  expect(fs.readFileSync(path.join(root, 'README.md'), 'utf8')).toContain('(EVIDENCE.md "steps")');
  for (const file of pagesOfManual(root)) {
    const text = fs.readFileSync(file, 'utf8');
    expect(text).toBe(withFigures(text, evidence));
  }
});

test("the README and the users' pages count no histories, seeds or tests by themselves", () => {
  const ownCounts = (text: string): string[] =>
    text
      .replaceAll(/\[[^\]]*\]\([./]*EVIDENCE\.md "[^"]*"\)/g, '')
      .match(/\d[\d,]* (?:[a-z]+ )?(?:histories|seeds|tests|power cuts)\b/g) ?? [];
  expect(ownCounts('1,500 new histories, [7 tests](EVIDENCE.md "short")')).toEqual(['1,500 new histories']);
  const pages = (pagesOfManual(root) as string[]).filter(
    (file) => !/^docs\/.*\//.test(path.relative(root, file)),
  );
  expect(pages.flatMap((file) => ownCounts(fs.readFileSync(file, 'utf8')))).toEqual([]);
});

const SUITE = { what: 'a search', cases: [/./, 'histories'], part: 'a tenth' };
const PASS = { name: 'one', isWhole: true, status: 0, cases: 2400, skipped: 0, lacks: [] };
const [FAIL, PART] = [
  { ...PASS, status: 1 },
  { ...PASS, isWhole: false },
];

test.each([
  ['no run', {}, [], 'missing', true],
  ['a whole run', {}, [PASS], 'passed', false],
  ["CI's part", {}, [PART], 'part', true],
  ['a whole run, then the part', {}, [PASS, PART], 'passed', false],
  ['a failure, then the part', {}, [FAIL, PART], 'failed', true],
  ['a whole run, then a failure of the part', {}, [PASS, { ...PART, status: 1 }], 'failed', true],
  ['a failure, then a pass', {}, [FAIL, PASS], 'passed', false],
  ['the same with new seeds', { isRandom: true }, [FAIL, PASS], 'failed', true],
  ['a run without cases', {}, [{ ...PASS, cases: 0 }], 'incomplete', true],
  ['a run that lacked a program', {}, [{ ...PASS, lacks: ['SKIPPED: fio'] }], 'incomplete', true],
  ['no run, for want of outside files', { needs: 'FILES' }, [], 'missing', false],
  ['a failure with outside files', { needs: 'FILES' }, [FAIL], 'failed', true],
])('a step with %s', (_, more, runs, state, isOpen) => {
  const steps = stepsOf({ one: { ...SUITE, ...more } }, runs);
  expect(steps).toMatchObject([{ state, isOpen }]);
  expect(pageOf('code', steps)).toContain(isOpen ? 'has not passed' : 'has passed');
});

test('the page tells of earlier failures, and corrects the figures that link to it', () => {
  const evidence = pageOf('code', stepsOf({ one: SUITE, two: SUITE }, [FAIL, PASS]));
  expect(evidence).toContain('| 2,400 histories | passed; earlier runs that failed: 1 |');
  expect(withFigures('[20,000 histories](../EVIDENCE.md "one"), [all](EVIDENCE.md "steps")', evidence)).toBe(
    '[2,400 histories passed](../EVIDENCE.md "one"), [1 of 2 steps passed whole, 1 not run](EVIDENCE.md "steps")',
  );
  expect(() => withFigures('[7](EVIDENCE.md "three")', evidence)).toThrow("no figure 'three'");
});

test.each([
  ['failed', {}, [FAIL]],
  ['not run', {}, []],
  ['not run', { needs: 'FILES' }, []],
  ['incomplete', {}, [{ ...PASS, lacks: ['SKIPPED: fio'] }]],
  ["2,400 histories passed in CI's part", {}, [PART]],
])('the figure of a step that has not passed whole says: %s', (figure, more, runs) => {
  const evidence = pageOf('code', stepsOf({ one: { ...SUITE, ...more } }, runs));
  expect(withFigures('[7 histories passed](EVIDENCE.md "one")', evidence)).toBe(
    `[${figure}](EVIDENCE.md "one")`,
  );
});

test('a run counts for the same programs of a later commit, and for no others', () => {
  const tree = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-evidence-'));
  const build = (version: string, code: string): string => {
    fs.writeFileSync(path.join(tree, 'dist/.built'), version);
    fs.writeFileSync(path.join(tree, 'dist/drbdd.cjs'), `version = "${version}"; ${code}`);
    return hashOfPrograms(tree);
  };
  for (const name of ['bin', 'dist/native', 'packaging'])
    fs.mkdirSync(path.join(tree, name), { recursive: true });
  const hash = build('0.2.1', 'flush()');
  addRun(tree, hash, PASS);
  expect(runsOn(tree, build('0.2.2', 'flush()'))).toEqual([{ hash, ...PASS }]);
  expect(runsOn(tree, build('0.2.2', ''))).toEqual([]);
  expect(() => addRun(tree, hash, PASS)).toThrow('changed during the run');

  // A step that uses one program outlasts changes of the others.
  const uses = ['dist/search.cjs'];
  const counting = (): unknown[] => currentRuns(tree, { one: { uses } });
  fs.writeFileSync(path.join(tree, 'dist/search.cjs'), 'search()');
  addRun(tree, hashOfPrograms(tree, uses), PASS, uses);
  build('0.2.3', 'other()');
  expect(counting()).toMatchObject([PASS]);
  fs.writeFileSync(path.join(tree, 'dist/search.cjs'), '');
  expect(counting()).toEqual([]);
  fs.rmSync(tree, { recursive: true });
});

test('another clone goes on from the committed runs, and counts each once and in its order', () => {
  const tree = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-evidence-'));
  for (const name of ['.evidence', 'scripts/evidence'])
    fs.mkdirSync(path.join(tree, name), { recursive: true });
  const [earlier, later] = [
    { hash: 'abc', ...PASS, ended: 1 },
    { hash: 'abc', ...FAIL, ended: 2 },
  ];
  const cloneHas = (run: object): void =>
    fs.writeFileSync(path.join(tree, '.evidence/runs.txt'), `${JSON.stringify(run)}\r\n`);
  cloneHas(later);
  writeCommitted(tree, [later]);
  expect(runsOn(tree, 'abc')).toEqual([later]);
  cloneHas(earlier);
  expect([runsOn(tree, 'abc'), runsOn(tree, 'def')]).toEqual([[earlier, later], []]);
  // A page about other programs loses no run.
  writeCommitted(tree, []);
  expect(runsOn(tree, 'abc')).toEqual([earlier, later]);
  for (const line of ['{"has', 'null', '[]', JSON.stringify({ ...later, lacks: undefined })]) {
    fs.writeFileSync(path.join(tree, '.evidence/runs.txt'), line);
    expect(() => runsOn(tree, 'abc')).toThrow('.evidence/runs.txt:1: this is no complete record');
  }
  fs.rmSync(tree, { recursive: true });
});
