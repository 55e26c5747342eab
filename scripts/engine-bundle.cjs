'use strict';
// The modules without I/O as one bundle, for jest-runtime.cjs. Each run of jest makes its own, so it is never stale.
const fs = require('node:fs');
const path = require('node:path');
const esbuild = require('esbuild');

const root = path.dirname(__dirname);
/** They keep no state between calls, and import none of the other modules' classes. */
const SOURCES = 'src/{contract,engine,metadata,options,simulation,wire}/**/*.ts';

/** The bundle exports a function for each source file, under its path, that returns the file's exports. */
module.exports = async function bundleEngine(outfile) {
  const files = fs.globSync(SOURCES, { cwd: root }).map((file) => JSON.stringify(path.join(root, file)));
  await esbuild.build({
    stdin: {
      contents: `module.exports = {${files.map((file) => `${file}: () => require(${file})`).join(',\n')}};`,
      resolveDir: root,
    },
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    sourcemap: 'external',
    sourcesContent: false,
    logLevel: 'silent',
  });
};
