'use strict';
// Is every rule of the engine missed when it is taken out? Its history must pass with it and fail without it, or one of its tests fail.
//   node scripts/rule-check.cjs [PART-OF-A-NAME...] [--trace | --trace-without]
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { parseArgs } = require('node:util');
const esbuild = require('esbuild');
const { readRules, withSwitches } = require('./engine-rules.cjs');

const root = path.dirname(__dirname);
const flag = { type: 'boolean' };
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { trace: flag, 'trace-without': flag },
});
const rules = readRules();

/** Each row about the engine ends with the name of its rule. */
function rowsWithoutRule() {
  const page = fs.readFileSync(path.join(root, 'docs/internals/engine-rules.md'), 'utf8');
  const rows = page.match(/^\| (?!situation \|).*/gm);
  return rows.filter((row) => !rules.some(({ name }) => row.endsWith(`| \`${name}\` |`)));
}

async function buildPlayer(folder) {
  const outfile = path.join(folder, 'player.cjs');
  const load = ({ path: file }) => ({
    loader: 'ts',
    contents: withSwitches(rules, file, fs.readFileSync(file, 'utf8')),
  });
  await esbuild.build({
    stdin: {
      contents: "export * from './parse-history'; export * from './play-history';",
      resolveDir: path.join(root, 'src/simulation/history'),
    },
    outfile,
    bundle: true,
    platform: 'node',
    logLevel: 'silent',
    plugins: [{ name: 'switches', setup: ({ onLoad }) => onLoad({ filter: /\.ts$/ }, load) }],
  });
  return require(outfile);
}

/** A mutation that no longer fits the code around it fails anything. */
const isBroken = (failure) => /ReferenceError|TypeError/.test(failure);

function byHistory({ parseHistory, playHistory }, { name, history }) {
  const play = (without, traces) => {
    globalThis.withoutRule = without;
    return playHistory(parseHistory(history), traces ? console.log : undefined);
  };
  const withIt = play(undefined, values.trace);
  if (withIt !== undefined) return { name, wrong: `its history fails with it: ${withIt}` };
  const failure = play(name, values['trace-without']);
  if (failure === undefined || isBroken(failure))
    return { name, wrong: failure ?? 'its history passes without it' };
  return { name, by: failure.startsWith('expected') ? 'an expectation' : 'the judge', failure };
}

/** One run of jest, with a test file for each rule that switches it off. That they pass with it is for `npm test` to say. */
function byTests(chosen, folder) {
  if (chosen.length === 0) return [];
  const files = chosen.map(({ name, tests }, index) => {
    const file = path.join(folder, `${index}.test.cjs`);
    const requires = tests.map((test) => `require(${JSON.stringify(path.join(root, test))});`);
    fs.writeFileSync(file, [`globalThis.withoutRule = '${name}';`, ...requires].join('\n'));
    return file;
  });
  const config = {
    ...require('../jest.config.cjs'),
    transform: { '\\.ts$': path.join(__dirname, 'jest-rule-switches.cjs') },
    testMatch: [`${folder}/*.test.cjs`],
  };
  const report = path.join(folder, 'report.json');
  const args = ['--config', JSON.stringify(config), '--json', '--outputFile', report];
  const { stderr } = spawnSync(process.execPath, [require.resolve('jest/bin/jest'), ...args], {
    maxBuffer: 1 << 28,
  });
  if (!fs.existsSync(report)) throw new Error(`jest gave no report: ${stderr}`);
  const { testResults } = JSON.parse(fs.readFileSync(report, 'utf8'));
  return chosen.map(({ name }, index) => {
    const { assertionResults, message } = testResults.find((result) => result.name === files[index]);
    const failed = assertionResults.find(({ status }) => status === 'failed');
    if (failed === undefined || isBroken(message))
      return { name, wrong: message || 'its tests pass without it' };
    return { name, by: 'a test', failure: failed.fullName };
  });
}

async function main() {
  const chosen = rules.filter(
    ({ name }) => positionals.length === 0 || positionals.some((part) => name.includes(part)),
  );
  if (chosen.length === 0)
    throw new Error(`no rule in test/engine/rules has such a name: ${positionals.join(' ')}`);
  const results = rowsWithoutRule().map((row) => ({
    name: 'docs/internals/engine-rules.md',
    wrong: `no rule for ${row}`,
  }));
  const folder = fs.mkdtempSync(path.join(root, 'dist/rules-'));
  try {
    const player = await buildPlayer(folder);
    for (const rule of chosen) if (rule.tests.length === 0) results.push(byHistory(player, rule));
    results.push(
      ...byTests(
        chosen.filter(({ tests }) => tests.length > 0),
        folder,
      ),
    );
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
  for (const { name, wrong, by, failure } of results)
    console.log(wrong ? `${name}: WRONG: ${wrong}` : `${name}: missed by ${by}: ${failure.slice(0, 100)}`);
  const count = (by) => results.filter((result) => result.by === by).length;
  console.log(
    `missed by ${['the judge', 'an expectation', 'a test'].map((by) => `${by}: ${count(by)}`).join(', ')}`,
  );
  const failed = count(undefined);
  console.log(`${results.length - failed} passed, ${failed} failed`);
  if (failed > 0) process.exitCode = 1;
}
main().catch((error) => {
  console.error(error.message);
  process.exitCode = 1;
});
