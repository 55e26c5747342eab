'use strict';
// Compiles the JSON Schemas of the control messages to plain code (ajv standalone): compiling them at every start
// of a command would take longer than the command (220 ms against 3 ms).
const Module = require('node:module');
const path = require('node:path');
const esbuild = require('esbuild');
const Ajv = require('ajv').default;
const standalone = require('ajv/dist/standalone').default;
const root = path.dirname(__dirname);

function loadSchemas(name) {
  const { outputFiles } = esbuild.buildSync({
    absWorkingDir: root,
    entryPoints: [`src/contract/${name}.ts`],
    bundle: true,
    platform: 'node',
    format: 'cjs',
    write: false,
    logLevel: 'warning',
  });
  const loaded = new Module('schemas.cjs');
  loaded._compile(outputFiles[0].text, 'schemas.cjs');
  return loaded.exports;
}

/** The tools in a container may be older than their node's daemon, whose answers may have more fields. */
const withUnknownFields = (schema) =>
  JSON.parse(JSON.stringify(schema), (key, value) =>
    key === 'additionalProperties' && value === false ? undefined : value,
  );

/** `schemas`: by the name of the validator. */
function compile(name, schemas) {
  const ajv = new Ajv({
    discriminator: true,
    allowUnionTypes: true,
    inlineRefs: false,
    code: { source: true, optimize: 2 },
  });
  for (const [key, schema] of Object.entries(schemas)) ajv.addSchema(schema, key);
  const source = standalone(ajv, Object.fromEntries(Object.keys(schemas).map((key) => [key, key])));
  // Bundling drops the copies of the schemas that the code does not use.
  esbuild.buildSync({
    stdin: { contents: source, resolveDir: root, loader: 'js' },
    bundle: true,
    minify: true,
    platform: 'node',
    format: 'cjs',
    target: 'node26',
    outfile: path.join(root, `dist/${name}.cjs`),
    logLevel: 'warning',
  });
}

function generate() {
  const { clientMessageSchema, serverMessageSchema } = loadSchemas('schemas');
  compile('control-validators', {
    validateClientMessage: clientMessageSchema,
    validateServerMessage: withUnknownFields(serverMessageSchema),
  });
  const { jobRequestSchema, supervisorMessageSchema } = loadSchemas('job-schemas');
  compile('job-validators', {
    validateJobRequest: jobRequestSchema,
    // A supervisor meets the workers of later releases.
    validateSupervisorMessage: withUnknownFields(supervisorMessageSchema),
  });
}

module.exports = { generate };
if (require.main === module) generate();
