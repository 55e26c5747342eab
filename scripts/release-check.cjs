'use strict';
// Runs the long suites on the present commit, in two lanes, and prints what passed, failed and did not run.
const { spawn, spawnSync } = require('node:child_process');
const { once } = require('node:events');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { parseArgs } = require('node:util');
const { suites } = require('./suites.cjs');

const root = path.dirname(__dirname);
const USAGE = `usage: npm run release-check [-- SUITE... OPTION...]
Runs these suites completely, or all that CI leaves out. Exits with 0 only if each of them has passed.
'npm run suite' lists the suites.
  --dry-run    says what would run
  --minutes N  stops after so long (default: 240 without names, else never)`;
/** These say where files are. Any other variable of udrbd could make a suite smaller. */
const NAMES_FILES =
  /^UDRBD_(KERNEL_MODULES|GUEST_KERNEL|EARLIER|DEBIAN|UDEV|HARNESS|PIRAEUS|REACTOR|SCENARIOS)/;
const [INCOMPLETE, TIMED_OUT] = [3, 124];

const laneOf = (name) => suites[name].release?.lane ?? 'first';
const lanesOf = (names) => [...Map.groupBy(names, laneOf)];
const git = (...words) => spawnSync('git', words, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? '';

function presentCommit() {
  const changes = git('status', '--porcelain') === '' ? '' : ', with changes that are not committed';
  return `${git('rev-parse', '--short=8', 'HEAD') || 'an unknown commit'}${changes}`;
}

function chosenSuites(given) {
  const unknown = given.find((name) => !Object.hasOwn(suites, name));
  if (unknown !== undefined) throw new Error(`no suite '${unknown}'. Use: ${Object.keys(suites).join(', ')}`);
  return given.length > 0 ? [...new Set(given)] : Object.keys(suites).filter((name) => suites[name].release);
}

function printPlan(names) {
  for (const [lane, inLane] of lanesOf(names)) {
    const minutes = inLane.reduce((sum, name) => sum + (suites[name].release?.minutes ?? 60), 0);
    console.log(`lane ${lane}, about ${minutes} min:`);
    for (const name of inLane) console.log(`  ${name.padEnd(28)} ${suites[name].what}`);
  }
  console.log('This was a dry run: nothing has run.');
}

/** .ci/run installs and fetches what the tests need, and then starts this script again. */
function runPrepared(words) {
  const env = { ...process.env, CI: 'true' };
  for (const name of Object.keys(env).filter((one) => one.startsWith('UDRBD_') && !NAMES_FILES.test(one))) {
    if (name !== 'UDRBD_RELEASE') console.error(`release-check: ${name} is ignored`);
    delete env[name];
  }
  const command = ['--only', process.execPath, __filename, '--prepared', ...words];
  const options = { env: { ...env, UDRBD_RELEASE: '1' }, stdio: 'inherit' };
  return spawnSync(path.join(root, '.ci/run'), command, options).status ?? 1;
}

async function resultOf(name, logs, deadline) {
  const { needs } = suites[name];
  if (needs !== undefined && !process.env[needs]) return ['not run', `needs ${needs}`];
  const left = Math.ceil((deadline - Date.now()) / 1000);
  if (left <= 0) return ['not run', 'no time was left'];
  const file = path.join(logs, `${name}.log`);
  const log = fs.openSync(file, 'w');
  // timeout ends the suite's whole process group, also when this process dies. 0 means no limit.
  const limited = ['--pdeathsig', 'TERM', 'timeout', String(left === Infinity ? 0 : left)];
  const nice = ['nice', '-n', String(suites[name].release?.niceness ?? 0)];
  const command = [...limited, ...nice, process.execPath, 'scripts/run-suite.cjs', name];
  const [status] = await once(spawn('setpriv', command, { cwd: root, stdio: ['ignore', log, log] }), 'exit');
  fs.closeSync(log);
  const counts = [...fs.readFileSync(file, 'utf8').matchAll(/^suite: (.*)$/gm)].at(-1)?.[1];
  if (status === 0) return ['passed', counts];
  if (status === INCOMPLETE) return ['not run', `only in part: ${counts}`];
  return ['failed', `${status === TIMED_OUT ? 'stopped at the time limit; ' : ''}see ${file}`];
}

const lineOf = (name, [state, detail]) => `${state.padEnd(8)} ${name.padEnd(28)} ${detail}`;

async function runAll(names, minutes) {
  const [commit, deadline] = [presentCommit(), Date.now() + minutes * 60_000];
  const logs = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-release-check-'));
  console.log(`Checking ${commit}. The output of each suite goes to ${logs}`);
  const results = new Map();
  const runLane = async ([, inLane]) => {
    for (const name of inLane) {
      results.set(name, await resultOf(name, logs, deadline));
      console.log(`${lineOf(name, results.get(name))} (after ${Math.round(process.uptime() / 60)} min)`);
    }
  };
  await Promise.all(lanesOf(names).map(runLane));
  const all = Object.keys(suites).map((name) => [name, results.get(name) ?? ['not run', 'not asked for']]);
  const groups = ['passed', 'not run', 'failed'].map((state) => all.filter(([, [own]]) => own === state));
  console.log(['', ...groups.flat().map((entry) => lineOf(...entry))].join('\n'));
  const [passed, notRun, failed] = groups.map(({ length }) => length);
  console.log(`${commit}: ${passed} passed, ${failed} failed, ${notRun} not run`);
  return passed === names.length ? 0 : 1;
}

async function main() {
  const flag = { type: 'boolean' };
  const options = {
    help: { ...flag, short: 'h' },
    // Without `--` npm keeps an option, and passes it on as a variable.
    'dry-run': { ...flag, default: process.env.npm_config_dry_run === 'true' },
    minutes: { type: 'string' },
    prepared: flag,
  };
  const { values, positionals } = parseArgs({ allowPositionals: true, options });
  const names = chosenSuites(positionals);
  const minutes = Number(values.minutes ?? (positionals.length > 0 ? Infinity : 240));
  if (!(minutes > 0)) throw new Error(`--minutes takes a number above 0, not '${values.minutes}'`);
  if (values.help) console.log(USAGE);
  else if (values['dry-run']) printPlan(names);
  else return values.prepared ? runAll(names, minutes) : runPrepared(process.argv.slice(2));
  return 0;
}

main().then(
  (status) => (process.exitCode = status),
  (error) => {
    console.error(`release-check: ${error.message}`);
    process.exitCode = 2;
  },
);
