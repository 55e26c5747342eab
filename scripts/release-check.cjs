'use strict';
// Runs every suite whole, and writes EVIDENCE.md. Fails while a step has not passed on these programs.
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const { pageOf, resultOf, writePages } = require('./evidence/page.cjs');
const { currentRuns, hashOfPrograms, stepsOf, writeCommitted } = require('./evidence/records.cjs');
const suites = require('./suites.cjs');

const root = path.dirname(__dirname);
const USAGE = `usage: npm run release-check [-- STEP... OPTION...]
Runs these steps, or all that have not passed yet. Exits with 1 while any step is open.
'npm run suite' lists the steps.
  --page      runs nothing, and writes the page from what is recorded, also by CI
  --dry-run   says what would run
  --scenarios FOLDER  a clone of LINBIT's drbd9-tests, for the step 'scenarios'
  --harness PROGRAM   what runs them (default: scenario-hosts)`;
/** These say where files are. Any other variable of udrbd could make a step smaller than the page says. */
const NAMES_FILES =
  /^UDRBD_(KERNEL_MODULES|GUEST_KERNEL|EARLIER|DEBIAN|UDEV|HARNESS|PIRAEUS|REACTOR|SCENARIOS)/;
const stepsBeginning = (start) => Object.keys(suites).filter((name) => name.startsWith(start));
const FORMER_NAMES = new Map([
  ['suites', Object.keys(suites).filter((name) => suites[name].ci !== undefined)],
  ['explore', stepsBeginning('explore-')],
  ['operations', stepsBeginning('operations-')],
  ['kernel-matrix', ['kernel']],
]);
const recordedSteps = () => stepsOf(suites, currentRuns(root, suites));

function chosenSteps(given) {
  const names = given.flatMap((name) => FORMER_NAMES.get(name) ?? name);
  const unknown = names.find((name) => !Object.hasOwn(suites, name));
  if (unknown !== undefined) throw new Error(`no step '${unknown}'. Use: ${Object.keys(suites).join(', ')}`);
  if (names.length > 0) return names;
  const canRun = ({ needs }) => needs === undefined || process.env[needs];
  return recordedSteps().flatMap(({ name, suite, state }) =>
    state !== 'passed' && canRun(suite) ? name : [],
  );
}

/** .ci/run installs and fetches what the tests need. */
function passes(name) {
  const env = { ...process.env, CI: 'true', UDRBD_RELEASE: '1' };
  const words = ['--only', 'node', 'scripts/run-suite.cjs', name, '--as-step'];
  return spawnSync(path.join(root, '.ci/run'), words, { env, stdio: 'inherit' }).status === 0;
}

function dropVariables() {
  for (const name of Object.keys(process.env)) {
    if (!name.startsWith('UDRBD_') || name === 'UDRBD_RELEASE' || NAMES_FILES.test(name)) continue;
    console.error(`release-check: ${name} is ignored, so that each step runs whole`);
    delete process.env[name];
  }
}

function main() {
  const [text, flag] = [{ type: 'string' }, { type: 'boolean' }];
  // Without `--` npm keeps an option, and passes it on as a variable.
  const orFromNpm = (name) => ({ ...flag, default: process.env[`npm_config_${name}`] === 'true' });
  const options = {
    scenarios: text,
    harness: text,
    help: { ...flag, short: 'h' },
    page: orFromNpm('page'),
    'dry-run': orFromNpm('dry_run'),
  };
  const { values, positionals } = parseArgs({ allowPositionals: true, options });
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  dropVariables();
  // npm has changed the working directory.
  const given = (file) => path.resolve(process.env.INIT_CWD ?? '.', file);
  if (values.scenarios) process.env.UDRBD_SCENARIOS = given(values.scenarios);
  const scenarios = process.env.UDRBD_SCENARIOS;
  if (scenarios && !fs.existsSync(path.join(scenarios, 'tests')))
    throw new Error(`${scenarios} has no folder 'tests'. Give --scenarios a clone of drbd9-tests`);
  if (values.harness)
    process.env.UDRBD_HARNESS = values.harness.includes('/') ? given(values.harness) : values.harness;
  if (values.page && positionals.length > 0)
    throw new Error('--page runs no step. Leave out one or the other');
  const failed = (values.page ? [] : chosenSteps(positionals)).filter((name) => {
    console.log(`== release check, ${name}: ${suites[name].what}`);
    return !values['dry-run'] && !passes(name);
  });
  if (values['dry-run']) {
    for (const [name, { needs }] of Object.entries(suites))
      if (needs !== undefined && !process.env[needs]) console.error(`${name} cannot run without ${needs}`);
    console.error('This was a dry run: nothing has run.');
    return 0;
  }
  const steps = recordedSteps();
  writePages(root, pageOf(hashOfPrograms(root), steps));
  writeCommitted(root, currentRuns(root, suites));
  for (const step of steps)
    console.log(
      [`${step.name}: ${resultOf(step).replaceAll('*', '')}`, ...new Set(step.run?.lacks)].join('\n  '),
    );
  const open = new Set([...failed, ...steps.filter(({ isOpen }) => isOpen).map(({ name }) => name)]);
  console.log(
    `EVIDENCE.md is written. The release check has ${open.size > 0 ? `not passed: ${open.size} steps are open` : 'passed'}.`,
  );
  return open.size > 0 ? 1 : 0;
}

try {
  process.exitCode = main();
} catch (error) {
  console.error(`release-check: ${error.message}`);
  process.exitCode = 2;
}
