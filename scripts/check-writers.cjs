'use strict';
// Each field of a class in src/engine is assigned in one module, so that a reader finds all that can happen to it in one place.
// The fields for which that does not hold yet are in shared-fields.txt with their number of writers, which may only fall.
const fs = require('node:fs');
const path = require('node:path');
const ts = require('typescript');

const root = path.dirname(__dirname);
const engine = path.join(root, 'src/engine');
const LIST = 'scripts/shared-fields.txt';

function engineProgram() {
  const { config } = ts.readConfigFile(path.join(root, 'tsconfig.json'), ts.sys.readFile);
  const { fileNames, options } = ts.parseJsonConfigFileContent(config, ts.sys, root);
  return ts.createProgram(
    fileNames.filter((name) => name.startsWith(engine)),
    options,
  );
}

function assignedBy(node) {
  const { FirstAssignment, LastAssignment, PlusPlusToken, MinusMinusToken } = ts.SyntaxKind;
  if (ts.isBinaryExpression(node)) {
    const { kind } = node.operatorToken;
    return kind >= FirstAssignment && kind <= LastAssignment ? node.left : undefined;
  }
  return node.operator === PlusPlusToken || node.operator === MinusMinusToken ? node.operand : undefined;
}

/** `Class.field` to the modules that assign it. A constructor only gives the first value. */
function writersOf(program) {
  const checker = program.getTypeChecker();
  const writers = new Map();
  const visit = (node) => {
    if (ts.isConstructorDeclaration(node)) return;
    const target = assignedBy(node);
    const isField = target !== undefined && ts.isPropertyAccessExpression(target);
    const field = isField ? checker.getSymbolAtLocation(target.name)?.valueDeclaration : undefined;
    if (field !== undefined && ts.isPropertyDeclaration(field)) {
      const name = `${field.parent.name.text}.${field.name.getText()}`;
      const file = path.relative(engine, node.getSourceFile().fileName);
      writers.set(name, (writers.get(name) ?? new Set()).add(file));
    }
    ts.forEachChild(node, visit);
  };
  for (const file of program.getSourceFiles()) if (file.fileName.startsWith(engine)) visit(file);
  return writers;
}

const listed = new Map(
  [...fs.readFileSync(path.join(root, LIST), 'utf8').matchAll(/^(\S+) (\d+)$/gm)].map(([, name, count]) => [
    name,
    Number(count),
  ]),
);
const writers = writersOf(engineProgram());
for (const name of new Set([...writers.keys(), ...listed.keys()])) {
  const files = [...(writers.get(name) ?? [])];
  const allowed = listed.get(name) ?? 1;
  if (files.length === allowed) continue;
  const advice =
    files.length > allowed
      ? 'Call a function of the module that owns it.'
      : `Lower its number in ${LIST}, or remove it.`;
  console.error(`${name} ${files.length}: written by ${files.join(', ') || 'nothing'}. ${advice}`);
  process.exitCode = 1;
}
console.log(`${writers.size - listed.size} of ${writers.size} fields of the engine have one writer`);
