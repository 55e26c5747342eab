'use strict';
// The results of suites, one line a run, each with the hash of the programs that it ran on.
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { isDeepStrictEqual } = require('node:util');

/** The runs behind EVIDENCE.md, and all that this clone has seen. */
const [COMMITTED, OF_CLONE] = ['scripts/evidence/runs.txt', '.evidence/runs.txt'];

function allPrograms(root) {
  const below = (folder) =>
    fs.readdirSync(path.join(root, folder), { recursive: true }).map((name) => `${folder}/${name}`);
  const bundles = fs.readdirSync(path.join(root, 'dist')).filter((name) => /^(?!player-).*\.cjs$/.test(name));
  return [
    ...bundles.map((name) => `dist/${name}`),
    ...['bin', 'dist/native', 'packaging'].flatMap(below),
  ].filter(
    (name) =>
      !name.endsWith('.md') && fs.statSync(path.join(root, name), { throwIfNoEntry: false })?.isFile(),
  );
}

/** Without the build's version: every commit changes that, also one of the evidence. */
function hashOfPrograms(root, files = allPrograms(root)) {
  const version = fs.readFileSync(path.join(root, 'dist/.built'), 'latin1');
  const hash = createHash('sha256');
  for (const name of files.toSorted()) {
    const file = path.join(root, name);
    hash.update(`${name}\0${fs.readFileSync(file, 'latin1').replaceAll(version, '')}\0`, 'latin1');
  }
  return hash.digest('hex').slice(0, 12);
}

const textOf = (runs) => runs.map((run) => `${JSON.stringify(run)}\n`).join('');
const without = (runs, others) =>
  runs.filter((run) => !others.some((other) => isDeepStrictEqual(other, run)));

function keep(root, runs) {
  fs.mkdirSync(path.dirname(path.join(root, OF_CLONE)), { recursive: true });
  fs.appendFileSync(path.join(root, OF_CLONE), textOf(runs));
}

function addRun(root, hash, run, files) {
  if (hashOfPrograms(root, files) !== hash) throw new Error('the programs have changed during the run');
  keep(root, [{ hash, ...run }]);
}

const isRun = ({ hash, name, isWhole, status, cases, skipped, lacks }) =>
  [hash, name].every((text) => typeof text === 'string') &&
  [status, cases, skipped].every(Number.isInteger) &&
  typeof isWhole === 'boolean' &&
  Array.isArray(lacks);

function parseRun(line) {
  try {
    const run = JSON.parse(line);
    return isRun(run) ? run : undefined;
  } catch {
    return undefined;
  }
}

/** A line that cannot be read may be a failure, so it is not skipped. */
function runsIn(root, name) {
  const file = path.join(root, name);
  return (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '').split('\n').flatMap((line, index) => {
    const run = line.trim() === '' ? [] : parseRun(line.trim());
    if (run === undefined)
      throw new Error(`${name}:${index + 1}: this is no complete record. Restore the line, or delete it`);
    return run;
  });
}
const committedRuns = (root) => runsIn(root, COMMITTED);

/** Those of this clone and the committed ones, oldest first. */
function runsOn(root, hash) {
  const own = runsIn(root, OF_CLONE);
  return [...without(committedRuns(root), own), ...own]
    .filter((run) => run.hash === hash)
    .sort((a, b) => a.ended - b.ended);
}

/** Those that count now: each suite's on the programs that it uses. */
function currentRuns(root, suites) {
  const ofAll = hashOfPrograms(root);
  return Object.entries(suites).flatMap(([name, { uses }]) => {
    const hash = uses === undefined ? ofAll : hashOfPrograms(root, uses);
    return runsOn(root, hash).filter((run) => run.name === name);
  });
}

/** The build is reproducible, so another clone of the same sources can go on from these runs. */
function writeCommitted(root, runs) {
  // The programs may change back.
  keep(root, without(committedRuns(root), runsIn(root, OF_CLONE)));
  fs.writeFileSync(path.join(root, COMMITTED), textOf(runs));
}

/**
 * What the runs of one suite, oldest first, come to. `state` is 'passed', 'part' (only CI's part has passed), 'incomplete' (the
 * machine lacked something), 'failed' or 'missing'. `run` is the one that decides.
 */
function outcomeOf(suite, runs) {
  const failures = runs.filter(({ status }) => status !== 0);
  const lastOfEachDepth = [true, false].flatMap(
    (depth) => runs.findLast(({ isWhole }) => isWhole === depth) ?? [],
  );
  // A whole run has the part in it, so it cancels an earlier failure of the part.
  const standing = runs.at(-1)?.isWhole ? [runs.at(-1)] : lastOfEachDepth;
  const failed = suite.isRandom ? failures[0] : standing.find(({ status }) => status !== 0);
  const run = failed ?? standing[0];
  const outcome = (state) => ({ state, run, failures: failures.length });
  if (run === undefined) return outcome('missing');
  if (failed !== undefined) return outcome('failed');
  if ((run.isWhole && run.lacks.length > 0) || (suite.cases !== undefined && run.cases === 0))
    return outcome('incomplete');
  return outcome(run.isWhole ? 'passed' : 'part');
}

/** The suites with their names and outcomes. One that needs outside files may be missing, but not fail. */
const stepsOf = (suites, runs) =>
  Object.entries(suites).map(([name, suite]) => {
    const outcome = outcomeOf(
      suite,
      runs.filter((run) => run.name === name),
    );
    const isExcused = outcome.state === 'missing' && suite.needs !== undefined;
    return { name, suite, ...outcome, isOpen: outcome.state !== 'passed' && !isExcused };
  });

module.exports = { addRun, committedRuns, currentRuns, hashOfPrograms, runsOn, stepsOf, writeCommitted };
