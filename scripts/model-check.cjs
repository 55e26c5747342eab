'use strict';
// Checks the models of test/model with Rumur: every layout has to hold, and every planted bug has to be found.
//   node scripts/model-check.cjs                           CI's part; all with UDRBD_RELEASE
//   node scripts/model-check.cjs quorum DISKS=2 UUIDS=3    one run with other constants, which prints its counterexample
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { ownFolder } = require('./test-run.cjs');

const isRelease = process.env.UDRBD_RELEASE !== undefined;

const MIGRATION = 'DISKS=2 CLIENT=true MIGRATES=true REPLACES=false';

/** A client is a tiebreaker too, so its layout has every history of the tiebreaker's. */
const LAYOUTS = [
  'quorum DISKS=3',
  'quorum DISKS=2 CLIENT=true',
  'quorum DISKS=2 CLIENT=true COPIES=2',
  'membership DISKS=2',
  'positions',
];
if (isRelease) LAYOUTS.push('quorum DISKS=3 COPIES=2', `quorum ${MIGRATION}`, 'membership DISKS=3');

/** Each with the smallest layout that shows it. */
const BUGS = [
  'quorum ROTATES=false REPLACES=false',
  'quorum PRIMARY_STORES=false DISKS=2 REPLACES=false',
  'quorum WITHHOLDS=false REPLACES=false',
  'membership JOINT=false',
  'positions GATES=false',
];
const MORE_BUGS = [
  'quorum VOTES_LAST=false REPLACES=false',
  'quorum LEARNS=false',
  `quorum FOLLOWS=false ${MIGRATION}`,
  'positions AWAITS_ALL=false',
  'positions STALLS=false',
  'positions NEVER_REUSES=false',
  'positions TARGET_TAKES=false',
  'positions SEES_FORKS=false',
  'membership CONFIRMS=false',
  'membership KEEPS_PROPOSALS=false',
  'quorum PEERS_STORE=false REPLACES=false',
  'quorum DOUBTS_OWN_DISK=false REPLACES=false',
  'quorum OWN_DISK_COUNTS=false DISKS=2',
  'quorum TAKES_NEWEST=false',
  'quorum TARGET_STORES=false',
  'quorum KEEPS_ONLY=false DISKS=2 REPLACES=false',
  'quorum OUTDATES_FAR=false DISKS=2 REPLACES=false',
  'quorum DOUBTS_ABSENCE=false DISKS=2 REPLACES=false',
];

function withConstants(settings) {
  const [model, ...constants] = settings.split(' ');
  const file = path.join(__dirname, `../test/model/${model}.m`);
  return constants.reduce(
    (text, setting) => {
      const [, name, value] = /^(\w+)=(\w+)$/.exec(setting) ?? [];
      const line = new RegExp(`^  ${name}: \\w+;`, 'm');
      if (!line.test(text)) throw new Error(`${setting} is not NAME=VALUE for a constant of the model`);
      return text.replace(line, `  ${name}: ${value};`);
    },
    fs.readFileSync(file, 'utf8'),
  );
}

function must(folder, program, ...words) {
  const { status, stderr, error } = spawnSync(program, words, { cwd: folder, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} failed: ${error?.message ?? stderr}`);
}

/** Undefined `broken`: all invariants hold. Throws if the verifier ends in any other way. */
function check(folder, settings, optimisation) {
  fs.writeFileSync(path.join(folder, 'model.m'), withConstants(settings));
  const options = ['--threads', '1', '--deadlock-detection', 'off', '--colour', 'off'];
  must(folder, 'rumur', ...options, '--output', 'model.c', 'model.m');
  const flags = ['-std=c11', optimisation, '-DNDEBUG', ...(process.arch === 'x64' ? ['-mcx16'] : [])];
  must(folder, 'cc', ...flags, '-o', 'model', 'model.c', '-lpthread', '-latomic');
  const { status, stdout } = spawnSync('./model', { cwd: folder, encoding: 'utf8', maxBuffer: Infinity });
  const states = /(\d+) states, \d+ rules fired/.exec(stdout)?.[1];
  const broken = /^\s*(invariant ".*" failed|Assertion failed.*)/m.exec(stdout)?.[1];
  if (states === undefined || (status === 0) !== (broken === undefined))
    throw new Error(`the verifier for ${settings} ended with ${status}:\n${stdout.slice(-2000)}`);
  const steps = [...stdout.matchAll(/^Rule "(.*)"(.*) fired/gm)].map(
    ([, rule, nodes]) => `${rule}${nodes.replaceAll(/, (\w): Node_/g, ' $1=')}`,
  );
  return { broken, text: broken ? `${broken}: ${steps.join('; ')}` : `holds in ${states} states` };
}

function main(folder, given) {
  const bugs = [...BUGS, ...(isRelease ? MORE_BUGS : [])];
  const runs = given === '' ? [...LAYOUTS, ...bugs] : [given];
  const failed = runs.filter((settings) => {
    const isBug = given === '' && bugs.includes(settings);
    const { broken, text } = check(folder, settings, isBug ? '-O1' : '-O2');
    const isWrong = isBug === (broken === undefined);
    console.log(`${isWrong ? 'FAILED' : 'ok'} ${settings}: ${text}`);
    return isWrong;
  });
  console.log(`${runs.length - failed.length} passed, ${failed.length} failed`);
  return failed.length === 0 ? 0 : 1;
}

if (['rumur', 'cc'].some((program) => spawnSync(program, ['--version']).error !== undefined)) {
  console.error('SKIPPED: the model of quorum: rumur or cc is not installed');
  process.exit(process.env.CI === 'true' ? 1 : 0);
}
const folder = ownFolder(fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-model-')));
try {
  process.exitCode = main(folder, process.argv.slice(2).join(' '));
} catch (error) {
  console.error(`model-check: ${error.message}`);
  process.exitCode = 2;
} finally {
  fs.rmSync(folder, { recursive: true, force: true });
}
