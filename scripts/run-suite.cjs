'use strict';
// Runs suites of suites.cjs.
//   npm run suite                             lists the suites
//   npm run suite NAME [-- ARGUMENT...]       runs one; an argument may be a test file
//   node scripts/run-suite.cjs --lane L       runs those of a lane of CI, up to the first that fails
//   node scripts/run-suite.cjs --list-lane L  prints their NAME@NICENESS, for .ci/run
// With UDRBD_RELEASE the last line tells the release check what has run, and the status is 3 if some of it could not.
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const path = require('node:path');
const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const { stripVTControlCharacters } = require('node:util');
const { suites } = require('./suites.cjs');

const root = path.dirname(__dirname);
const isRelease = process.env.UDRBD_RELEASE !== undefined;
const OUTSIDE = Object.values(suites).flatMap(({ needs }) => needs ?? []);

function tally(run, suite, line) {
  const counted = suite.cases?.[0].exec(line);
  if (counted) run.cases += Number(counted[1] ?? 1);
  run.skipped += Number(/^Tests:.* (\d+) skipped/.exec(line)?.[1] ?? 0);
  // What needs outside files is a suite of its own.
  if (line.startsWith('SKIPPED') && !OUTSIDE.some((name) => line.includes(name))) run.lacks.push(line);
}

async function execute(name, suite, words) {
  const [program, ...rest] = suite.command;
  const child = spawn(program, [...rest, ...words], {
    cwd: root,
    env: {
      ...process.env,
      ...(suite.has && { UDRBD_SUITE: name }),
      ...suite.env,
      ...(isRelease && suite.whole),
    },
    stdio: ['inherit', 'pipe', 'pipe'],
  });
  const run = { status: 1, cases: 0, skipped: 0, lacks: [] };
  for (const stream of ['stdout', 'stderr']) {
    child[stream].pipe(process[stream]);
    readline
      .createInterface(child[stream])
      .on('line', (line) => tally(run, suite, stripVTControlCharacters(line)));
  }
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill(signal));
  const closed = new Promise((resolve) => child.on('close', resolve));
  const [status] = await once(child, 'exit');
  run.status = status ?? 1;
  // A process that a test has left behind may keep the pipes open.
  await Promise.race([closed, pause(30_000, undefined, { ref: false })]);
  child.stdout.destroy();
  child.stderr.destroy();
  return run;
}

async function runSuite(name, words) {
  if (!Object.hasOwn(suites, name))
    throw new Error(`no suite '${name}'. Use: ${Object.keys(suites).join(', ')}`);
  const suite = suites[name];
  if (suite.needs && !process.env[suite.needs]) throw new Error(`set ${suite.needs} for '${name}'`);
  const { status, cases, skipped, lacks } = await execute(name, suite, words);
  if (status !== 0) return 1;
  // jest exits with 0 when a filter matches no test.
  if (words.length > 0 && cases === 0 && skipped > 0)
    throw new Error(`all ${skipped} tests of '${name}' were skipped, so nothing is checked`);
  if (!isRelease || words.length > 0) return 0;
  const counts = [`${cases} ${suite.cases[1]}`, ...(skipped > 0 ? [`${skipped} skipped`] : [])];
  console.log(`suite: ${[...counts, ...new Set(lacks)].join('; ')}`);
  return cases === 0 || lacks.length > 0 ? 3 : 0;
}

async function runLane(names, words) {
  for (const name of names) {
    // Arguments of `npm test` are meant for its tests, which come last.
    const status = await runSuite(name, name === names.at(-1) ? words : []);
    if (status === 1) return status;
  }
  return 0;
}

async function main([first, ...rest]) {
  const inLane = Object.keys(suites).filter((name) => suites[name].ci === rest[0]);
  if (first === '--lane') return runLane(inLane, rest.slice(1));
  if (first === '--list-lane')
    for (const name of inLane) console.log(`${name}@${rest[0] === 'clockless' ? 19 : 0}`);
  else if (first === undefined || first === '--help')
    for (const [name, { what }] of Object.entries(suites)) console.log(`${name.padEnd(28)} ${what}`);
  else return runSuite(first, rest);
  return 0;
}

main(process.argv.slice(2)).then(
  (status) => (process.exitCode = status),
  (error) => {
    console.error(`suite: ${error.message}`);
    process.exitCode = 2;
  },
);
