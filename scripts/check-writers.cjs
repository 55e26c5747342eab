'use strict';
// Each field of a class in src/engine is assigned in one module, so that a reader finds all that can happen to it in one place.
// The exception is `options`, which commands and peers replace whole.
const path = require('node:path');
const ts = require('typescript/ast');
const { API } = require('typescript/sync');

const root = path.dirname(__dirname);
const engine = path.join(root, 'src/engine');

function engineProject(api) {
  const { fileNames, options } = api.parseConfigFile(path.join(root, 'tsconfig.json'));
  const files = fileNames.filter((name) => name.startsWith(engine));
  return api.createProgram(files, options).getProject();
}

function assignedBy(node) {
  const { PlusPlusToken, MinusMinusToken } = ts.SyntaxKind;
  if (ts.isBinaryExpression(node))
    return ts.isAssignmentOperatorToken(node.operatorToken) ? node.left : undefined;
  return node.operator === PlusPlusToken || node.operator === MinusMinusToken ? node.operand : undefined;
}

/** `Class.field` to the modules that assign it. A constructor only gives the first value. */
function writersOf({ program, checker }) {
  const writers = new Map();
  const visit = (node) => {
    if (ts.isConstructorDeclaration(node)) return;
    const target = assignedBy(node);
    const targets = target === undefined ? [] : (target.elements ?? [target]);
    for (const { name: property } of targets.filter(ts.isPropertyAccessExpression)) {
      const field = checker.getSymbolAtLocation(property)?.valueDeclaration?.resolve();
      if (field === undefined || property.text === 'options') continue;
      if (!ts.isPropertyDeclaration(field) && !ts.isParameterDeclaration(field)) continue;
      const name = `${ts.findAncestor(field, ts.isClassLikeDeclaration).name.text}.${property.text}`;
      const file = path.relative(engine, node.getSourceFile().fileName);
      writers.set(name, (writers.get(name) ?? new Set()).add(file));
    }
    node.forEachChild(visit);
  };
  for (const name of program.getSourceFileNames())
    if (name.startsWith(engine)) visit(program.getSourceFile(name));
  return writers;
}

const api = new API({ cwd: root });
const writers = writersOf(engineProject(api));
api.close();
const shared = [...writers].filter(([, files]) => files.size > 1);
for (const [name, files] of shared)
  console.error(
    `${name} is written by ${[...files].join(', ')}. Call a function of the module that owns it.`,
  );
console.log(`${writers.size - shared.length} of ${writers.size} fields of the engine have one writer`);
process.exitCode = shared.length === 0 ? 0 : 1;
