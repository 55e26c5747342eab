'use strict';
// The files of test/engine/rules (docs/internals/simulation.md), and an engine in which each rule can be switched off.
const fs = require('node:fs');
const path = require('node:path');

const root = path.dirname(__dirname);
const folder = path.join(root, 'test/engine/rules');
const MUTATION = /^in (.+)\n- (.*)«(.+)»(.*)\n\+ (.+)\n/gm;
const TESTS = /^missed-by (.+)\n/m;

function readRule(file) {
  const text = fs.readFileSync(path.join(folder, file), 'utf8');
  return {
    name: file.replace(/\.rule$/, ''),
    mutations: [...text.matchAll(MUTATION)].map(([, source, before, expression, after, instead]) => ({
      file: path.join(root, 'src/engine', source),
      parts: [before, expression, after],
      instead,
    })),
    tests: TESTS.exec(text)?.[1].split(' ') ?? [],
    history: text.replace(MUTATION, '').replace(TESTS, '').replace(/#.*/g, '').trim(),
  };
}

const readRules = () =>
  fs
    .readdirSync(folder, { recursive: true })
    .filter((file) => file.endsWith('.rule'))
    .sort()
    .map(readRule);

/** However its lines are broken. */
const patternOf = (code) => code.replace(/[.*+?^${}()|[\]\\]/g, '\\$&').replace(/ /g, '\\s*');

/** Where the expression begins and ends. */
function placeOf(name, { file, parts }, source) {
  const found = [...source.matchAll(new RegExp(parts.map((part) => `(${patternOf(part)})`).join(''), 'gd'))];
  if (found.length === 1) return found[0].indices[2];
  const where = path.relative(root, file);
  throw new Error(
    `${name}.rule: its expression stands ${found.length} times in ${where}; let it follow the engine`,
  );
}

const asSwitch = (name, instead) => [`(globalThis.withoutRule === '${name}' ? (${instead}) : (`, '))'];

/** The source of a file, in which `globalThis.withoutRule` names a rule that does not hold. */
function withSwitches(rules, file, source, around = asSwitch) {
  const inserts = rules.flatMap(({ name, mutations }) =>
    mutations
      .filter((mutation) => mutation.file === file)
      .flatMap((mutation) => {
        const [from, end] = placeOf(name, mutation, source);
        const [opening, closing] = around(name, mutation.instead);
        return [
          { at: from, length: end - from, text: opening },
          { at: end, length: end - from, text: closing },
        ];
      }),
  );
  // From the end, and an inner expression before the one around it.
  inserts.sort((one, two) => two.at - one.at || one.length - two.length);
  return inserts.reduce((code, { at, text }) => code.slice(0, at) + text + code.slice(at), source);
}

module.exports = { readRules, withSwitches };
