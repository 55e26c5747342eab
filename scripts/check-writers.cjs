'use strict';
// Each field of a class in src/engine is assigned in one module, so that a reader finds all that can happen to it in one place.
// The exception is `options`, which commands and peers replace whole.
const path = require('node:path');
const ts = require('typescript');

const root = path.dirname(__dirname);
const engine = path.join(root, 'src/engine');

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
    const targets = target === undefined ? [] : (target.elements ?? [target]);
    for (const { name: property } of targets.filter(ts.isPropertyAccessExpression)) {
      const field = checker.getSymbolAtLocation(property)?.valueDeclaration;
      if (field === undefined || property.text === 'options') continue;
      if (!ts.isPropertyDeclaration(field) && !ts.isParameter(field)) continue;
      const name = `${ts.findAncestor(field, ts.isClassLike).name.text}.${property.text}`;
      const file = path.relative(engine, node.getSourceFile().fileName);
      writers.set(name, (writers.get(name) ?? new Set()).add(file));
    }
    ts.forEachChild(node, visit);
  };
  for (const file of program.getSourceFiles()) if (file.fileName.startsWith(engine)) visit(file);
  return writers;
}

const writers = writersOf(engineProgram());
const shared = [...writers].filter(([, files]) => files.size > 1);
for (const [name, files] of shared)
  console.error(
    `${name} is written by ${[...files].join(', ')}. Call a function of the module that owns it.`,
  );
console.log(`${writers.size - shared.length} of ${writers.size} fields of the engine have one writer`);
process.exitCode = shared.length === 0 ? 0 : 1;
