'use strict';
// The results of suites, one line a run in .evidence/HASH, where HASH is that of the programs that they ran on.
const { createHash } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');

/** The runs behind EVIDENCE.md, each after its hash. */
const COMMITTED = 'scripts/evidence/runs.txt';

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

function addRun(root, hash, run, files) {
  if (hashOfPrograms(root, files) !== hash) throw new Error('the programs have changed during the run');
  fs.mkdirSync(path.join(root, '.evidence'), { recursive: true });
  fs.appendFileSync(path.join(root, '.evidence', hash), `${JSON.stringify(run)}\n`);
}

const linesOf = (file) => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8').match(/.+/g) : null) ?? [];

/** Those of this clone and the committed ones, oldest first. */
function runsOn(root, hash) {
  const committed = linesOf(path.join(root, COMMITTED)).filter((line) => line.startsWith(`${hash} `));
  const lines = [
    ...committed.map((line) => line.slice(hash.length + 1)),
    ...linesOf(path.join(root, '.evidence', hash)),
  ];
  return Array.from(new Set(lines), (line) => JSON.parse(line)).sort((a, b) => a.ended - b.ended);
}

/** Those that count now: each suite's on the programs that it uses. */
function currentRuns(root, suites) {
  const ofAll = hashOfPrograms(root);
  return Object.entries(suites).flatMap(([name, { uses }]) => {
    const hash = uses === undefined ? ofAll : hashOfPrograms(root, uses);
    return runsOn(root, hash).flatMap((run) => (run.name === name ? { hash, ...run } : []));
  });
}

/** The build is reproducible, so another clone of the same sources can go on from these runs. */
function writeCommitted(root, runs) {
  const lines = runs.map(({ hash, ...run }) => `${hash} ${JSON.stringify(run)}`);
  fs.writeFileSync(path.join(root, COMMITTED), `${lines.join('\n')}\n`);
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

module.exports = { addRun, currentRuns, hashOfPrograms, runsOn, stepsOf, writeCommitted };
