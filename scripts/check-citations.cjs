// Comments cite the pages of docs/drbd by name and section (`engine.md 5.7`): every page and section must exist, and so must every
// source file that a comment names, and every file and heading that a page of the documentation links to.
'use strict';
const fs = require('node:fs');
const path = require('node:path');
const { execFileSync } = require('node:child_process');

const root = path.join(__dirname, '..');
const read = (file) => fs.readFileSync(path.join(root, file), 'utf8');
const files = execFileSync('git', ['ls-files', '--cached', '--others', '--exclude-standard'], {
  cwd: root,
  encoding: 'utf8',
})
  .split('\n')
  .filter((file) => file !== '' && fs.existsSync(path.join(root, file)));

const references = fs.readdirSync(path.join(root, 'docs/drbd')).filter((page) => page !== 'README.md');
const sections = new Map(
  references.map((page) => [
    page,
    new Set(
      [...read(`docs/drbd/${page}`).matchAll(/^#+ (\d+(?:\.\d+)*[a-z]?)\.? /gm)].map(([, number]) => number),
    ),
  ]),
);
const problems = [];
let citations = 0;
let links = 0;

/** `engine.md 9.2, 9.3 and 11.1`, also over the end of a line of a comment. */
const CITATION =
  /\b([a-z-]+\.md)(?: |\n[ \t]*(?:\*|\/\/|#) )(\d+(?:\.\d+)*[a-z]?(?:(?:, | and |\n[ \t]*(?:\*|\/\/|#) )\d+\.\d+[a-z]?)*)/g;
const SOURCES = /^(?:src|test|bin|bench|scripts|packaging)\/.*\.(?:ts|cjs|mjs|sh|c)$/;

for (const file of files.filter((name) => SOURCES.test(name))) {
  for (const match of read(file).matchAll(CITATION)) {
    const [, page, numbers] = match;
    const line = match.input.slice(0, match.index).split('\n').length;
    const known = sections.get(page);
    for (const number of numbers.match(/\d+(?:\.\d+)*[a-z]?/g)) {
      citations++;
      if (known === undefined) problems.push(`${file}:${line}: docs/drbd/${page} does not exist`);
      else if (!known.has(number))
        problems.push(`${file}:${line}: docs/drbd/${page} has no section ${number}`);
    }
  }
}

const isTracked = (name) => files.some((file) => `/${file}`.endsWith(`/${name.replace(/^(\.*\/)+/, '')}`));

for (const file of files.filter((name) => SOURCES.test(name))) {
  for (const [index, line] of read(file).split('\n').entries()) {
    const names = /^\s*(?:\/\/|\/?\*)/.test(line) ? (line.match(/[\w./-]*\w\.ts\b/g) ?? []) : [];
    for (const name of names.filter((one) => !isTracked(one)))
      problems.push(`${file}:${index + 1}: ${name} does not exist`);
  }
}

/** The anchor that a heading gets where Markdown is shown. */
const anchor = (heading) =>
  heading
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-');
const anchorsOf = (file) => new Set([...read(file).matchAll(/^#+ (.+)$/gm)].map(([, text]) => anchor(text)));

for (const file of files.filter((name) => name.endsWith('.md'))) {
  for (const match of read(file).matchAll(/\]\((?![a-z]+:)([^)#\s]*)(?:#([^)\s]+))?(?: "[^"]*")?\)/g)) {
    const [, target, heading] = match;
    const line = match.input.slice(0, match.index).split('\n').length;
    const linked = target === '' ? file : path.join(path.dirname(file), target);
    links++;
    if (!fs.existsSync(path.join(root, linked))) problems.push(`${file}:${line}: ${linked} does not exist`);
    else if (heading !== undefined && linked.endsWith('.md') && !anchorsOf(linked).has(heading))
      problems.push(`${file}:${line}: ${linked} has no heading #${heading}`);
  }
}

for (const problem of problems) console.error(problem);
if (problems.length > 0) process.exitCode = 1;
else console.log(`${citations} cited sections and ${links} links of the documentation exist`);
