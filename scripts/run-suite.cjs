'use strict';
// Runs one suite of suites.cjs, and records the result for the page of evidence.
//   npm run suite                        lists the suites
//   npm run suite NAME [-- ARGUMENT...]  with arguments, such as a test file, nothing is recorded
//   node scripts/run-suite.cjs --lane L  prints NAME@NICENESS of the suites in a lane of .ci/run
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const path = require('node:path');
const readline = require('node:readline');
const { setTimeout: pause } = require('node:timers/promises');
const { stripVTControlCharacters } = require('node:util');
const { addRun, hashOfPrograms } = require('./evidence/records.cjs');
const suites = require('./suites.cjs');

const root = path.dirname(__dirname);
const isRelease = process.env.UDRBD_RELEASE !== undefined;
const OUTSIDE = Object.values(suites).flatMap(({ needs }) => needs ?? []);

function tally(run, suite, line) {
  const counted = suite.cases?.[0].exec(line);
  if (counted) run.cases += Number(counted[1] ?? 1);
  run.skipped += Number(/^Tests:.* (\d+) skipped/.exec(line)?.[1] ?? 0);
  if (/^(FAIL|shortening )/.test(line)) run.hasFinding = true;
  // What needs outside files is a suite of its own.
  if (line.startsWith('SKIPPED') && !OUTSIDE.some((name) => line.includes(name))) run.lacks.push(line);
}

async function execute(name, suite, words) {
  const files = words.some((word) => word.startsWith('test/')) ? [] : (suite.files ?? []);
  const [program, ...rest] = suite.command;
  const child = spawn(program, [...rest, ...files, ...words], {
    cwd: root,
    env: {
      ...process.env,
      ...(suite.files && { UDRBD_SUITE: name }),
      ...suite.env,
      ...(isRelease && suite.release),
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
  let passedOn;
  for (const signal of ['SIGTERM', 'SIGHUP']) process.on(signal, () => child.kill((passedOn = signal)));
  const closed = new Promise((resolve) => child.on('close', resolve));
  const [status, ownSignal] = await once(child, 'exit');
  const signal = passedOn ?? ownSignal;
  run.status = status ?? 1;
  // A process that a test has left behind may keep the pipes open.
  await Promise.race([closed, pause(30_000, undefined, { ref: false })]);
  child.stdout.destroy();
  child.stderr.destroy();
  // A random step would stay failed for good.
  if (/^SIG(TERM|INT|HUP)$/.test(signal) && !run.hasFinding)
    throw new Error(`${name} was stopped by ${signal}. Nothing is recorded`);
  return run;
}

/** A record that cannot be made costs the evidence, not the run. */
function attempt(work) {
  try {
    return work();
  } catch (error) {
    console.error(`suite: the result is not recorded: ${error.message}`);
    return undefined;
  }
}

async function main([name, ...given]) {
  if ([undefined, '--help', '--lane'].includes(name)) {
    for (const [key, { what, ci, nice = 0 }] of Object.entries(suites))
      if (name !== '--lane') console.log(`${key.padEnd(28)} ${what}`);
      else if (ci === given[0]) console.log(`${key}@${nice}`);
    return 0;
  }
  if (!Object.hasOwn(suites, name))
    throw new Error(`no suite '${name}'. Use: ${Object.keys(suites).join(', ')}`);
  const suite = suites[name];
  if (suite.needs && !process.env[suite.needs]) throw new Error(`set ${suite.needs} for '${name}'`);
  const isStep = given[0] === '--as-step';
  const words = given.slice(isStep ? 1 : 0);
  const isRecorded = words.length === 0 && (isStep || suite.ci !== undefined);
  const hash = isRecorded ? attempt(() => hashOfPrograms(root, suite.uses)) : undefined;
  const run = await execute(name, suite, words);
  const isWhole = isRelease || suite.part === undefined;
  const times = { ended: Date.now(), seconds: Math.round(process.uptime()) };
  if (hash !== undefined) attempt(() => addRun(root, hash, { name, isWhole, ...run, ...times }, suite.uses));
  // jest exits with 0 when a filter matches no test.
  if (words.length > 0 && run.status === 0 && run.cases === 0 && run.skipped > 0)
    throw new Error(`all ${run.skipped} tests of '${name}' were skipped, so nothing is checked`);
  return run.status;
}

main(process.argv.slice(2)).then(
  (status) => (process.exitCode = status),
  (error) => {
    console.error(`suite: ${error.message}`);
    process.exitCode = 2;
  },
);
