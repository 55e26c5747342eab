'use strict';
// EVIDENCE.md, and the figures that other pages take from it. Such a figure is a link with a title: [2,400 histories passed](EVIDENCE.md "STEP").
// The title is a step's name, or "steps" for the page's summary.
const fs = require('node:fs');
const path = require('node:path');

const PAGE = 'EVIDENCE.md';
const FIGURE = /\[[^\]]*\](\([./]*EVIDENCE\.md "([^"]*)"\))/g;
const ROW = /^\| `(\S+)` \|[^|]*\| ([^|]*) \| ([^|]*) \|/gm;

function resultOf({ suite, state, run, failures }) {
  const text = {
    passed: 'passed',
    part: `only CI's part passed: ${suite.part}`,
    incomplete: '**incomplete**: nothing failed, but the machine lacked what some cases need',
    failed: '**failed**',
    missing: suite.needs === undefined ? '**not run**' : `not run: needs \`${suite.needs}\``,
  }[state];
  const skipped = run?.skipped > 0 ? `; ${run.skipped} skipped` : '';
  const earlier = state !== 'failed' && failures > 0 ? `; earlier runs that failed: ${failures}` : '';
  return text + skipped + earlier;
}

function rowOf(step) {
  const { name, suite, run } = step;
  const cases = suite.cases && `${(run?.cases ?? 0).toLocaleString('en-US')} ${suite.cases[1]}`;
  return `| \`${name}\` | ${suite.what} | ${cases ?? 'not counted'} | ${resultOf(step)} |`;
}

/** `hash` is that of the programs which the steps ran on. */
function pageOf(hash, steps) {
  const count = (state) => steps.filter((step) => step.state === state).length;
  const others = { part: 'in part', incomplete: 'incomplete', failed: 'failed', missing: 'not run' };
  const summary = [
    `${count('passed')} of ${steps.length} steps passed whole`,
    ...Object.entries(others).flatMap(([state, text]) => (count(state) > 0 ? `${count(state)} ${text}` : [])),
  ].join(', ');
  return `# Evidence

**The release check has ${steps.some(({ isOpen }) => isOpen) ? 'not passed' : 'passed'}** on the programs with the hash \`${hash}\`: *${summary}*.

[The release check](CONTRIBUTING.md#check-and-pack-a-release) writes this page, and \`git log EVIDENCE.md\` names its commit. It says nothing of other programs, earlier or later.

| step | what it checks | cases passed | result |
| --- | --- | ---: | --- |
${steps.map(rowOf).join('\n')}
`;
}

/** A figure carries its result, so that the sentence around it cannot call a failed step passed. */
function figureOf(cases, result) {
  if (result.startsWith('passed')) return `${cases} passed`;
  return result.startsWith('only') ? `${cases} passed in CI's part` : /[a-z][a-z ]*/.exec(result)[0];
}

/** The text with each figure as the page of evidence has it. */
function withFigures(text, evidence) {
  const figures = new Map([
    ['steps', /: \*(.*)\*\.$/m.exec(evidence)?.[1]],
    ...Array.from(evidence.matchAll(ROW), ([, name, cases, result]) => [name, figureOf(cases, result)]),
  ]);
  return text.replace(FIGURE, (_, target, name) => {
    if (figures.get(name) === undefined) throw new Error(`${PAGE} has no figure '${name}'`);
    return `[${figures.get(name)}]${target}`;
  });
}

const pagesOfManual = (root) =>
  ['README.md', ...fs.readdirSync(path.join(root, 'docs'), { recursive: true }).map((name) => `docs/${name}`)]
    .filter((name) => name.endsWith('.md'))
    .map((name) => path.join(root, name));

function writePages(root, evidence) {
  fs.writeFileSync(path.join(root, PAGE), evidence);
  for (const file of pagesOfManual(root)) {
    const text = fs.readFileSync(file, 'utf8');
    if (withFigures(text, evidence) !== text) fs.writeFileSync(file, withFigures(text, evidence));
  }
}

module.exports = { pageOf, pagesOfManual, resultOf, withFigures, writePages };
