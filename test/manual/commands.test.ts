/** The commands that the manual shows exist, with their options. `npm run check citations` checks its links. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { findCommand } from '../../src/drbdadm/command-line/command-table';
import { findDescription } from '../../src/drbdadm/command-line/own-command-table';
import { findCommand as findSetupCommand } from '../../src/drbdsetup/command-table';

const root = path.join(__dirname, '../..');
const read = (file: string): string => fs.readFileSync(path.join(root, file), 'utf8');
const pagesIn = (folder: string): readonly string[] =>
  fs.readdirSync(path.join(root, folder)).filter((name) => name.endsWith('.md'));
const PAGES = [...pagesIn('.'), 'packaging/README.md', ...pagesIn('docs').map((name) => `docs/${name}`)];
const { scripts } = JSON.parse(read('package.json')) as { scripts: Record<string, string> };
const { suites }: { suites: object } = require('../../scripts/suites.cjs');

/** The arguments of each call of a program in code blocks and code spans, up to `--` or the shell's next operator. */
function callsOf(program: string, page: string): readonly (readonly string[])[] {
  const code = [...page.matchAll(/^```(\w*)\n([^]*?)^```|`([^`\n]+)`/gm)]
    .filter(([, language]) => language === undefined || language === '' || language === 'sh')
    .map(([, , block, span]) => (block ?? span ?? '').replaceAll('\\\n', ' '));
  const call = new RegExp(`(?:^|[;|&(] *|[$] |-- |bin/|: |ssh \\S+ )${program} +([^\\n;|&#<>)'"]*)`, 'gm');
  return code
    .flatMap((text) => [...text.matchAll(call)])
    .map(([, words = '']) =>
      words
        .replace(/ --(?: .*)?$/, '')
        .trim()
        .split(/ +/),
    )
    .filter(([first = '']) => /^[a-z]/.test(first));
}

const optionsOf = (words: readonly string[]): readonly string[] =>
  words.flatMap((word) => /^--([a-z][a-z-]*)/.exec(word)?.[1] ?? []);

const helps = new Map<string, string>();
function helpOf(command: readonly string[]): string {
  const key = command.join(' ');
  const help = helps.get(key) ?? String(execFileSync(path.join(root, 'bin/udrbd'), [...command, '--help']));
  helps.set(key, help);
  return help;
}

function udrbdTakes(words: readonly string[]): boolean {
  const command = words.slice(0, words[0] === 'lab' ? 2 : 1);
  const isListed = (name: string, at: number): boolean =>
    new RegExp(`^  ${name}\\b`, 'm').test(helpOf(command.slice(0, at)));
  if (!command.every(isListed)) return false;
  return optionsOf(words).every((name) => new RegExp(`--${name}(?![a-z-])`).test(helpOf(command)));
}

/** drbdadm hands the options of DRBD's commands to its back ends, so only those of our own commands are known. */
function drbdadmTakes([name = '', ...rest]: readonly string[]): boolean {
  const own = findDescription(name);
  if (own === undefined) return name === 'help' || findCommand(name) !== undefined;
  return optionsOf(rest).every((option) => option === 'help' || option in own.options);
}

const TAKES: Readonly<Record<string, (words: readonly string[]) => boolean>> = {
  udrbd: udrbdTakes,
  drbdadm: drbdadmTakes,
  drbdsetup: ([name = '']) => name === 'proc-drbd' || findSetupCommand(name) !== undefined,
  'npm run': ([name = '', suite]) =>
    name in scripts && (name !== 'suite' || suite === undefined || suite in suites),
  'npx jest': (paths) => paths.every((name) => fs.existsSync(path.join(root, name))),
  node: ([file = '']) => fs.existsSync(path.join(root, file)),
};

const refusedIn = (page: string): readonly string[] =>
  Object.entries(TAKES).flatMap(([program, takes]) =>
    callsOf(program, page)
      .filter((words) => !takes(words))
      .map((words) => `${program} ${words.join(' ')}`),
  );

test('every command in the pages exists', () => {
  expect(PAGES.flatMap((page) => refusedIn(read(page)).map((call) => `${page}: ${call}`))).toEqual([]);
  const calls = PAGES.flatMap((page) => Object.keys(TAKES).flatMap((name) => callsOf(name, read(page))));
  process.stderr.write(`${calls.length} commands in ${PAGES.length} pages were checked\n`);
  expect(calls.length).toBeGreaterThan(200);
});

test.each([
  'udrbd lab explode',
  'udrbd lab up --host 3',
  'drbdadm promote r0',
  'drbdadm check --all',
  'npm run nothing',
  'npm run suite nothing',
])('%s would be found', (call) =>
  expect(refusedIn(`\`${call}\`\n\`\`\`sh\ntrue; ${call}\n\`\`\``)).toEqual([call, call]),
);

test('the contents name every page', () => {
  const linked = read('docs/README.md');
  expect(pagesIn('docs').filter((name) => name !== 'README.md' && !linked.includes(`(${name}`))).toEqual([]);
});
