'use strict';
// Types are checked by tsc; jest only needs them stripped.
const crypto = require('node:crypto');
const esbuild = require('esbuild');

/**
 * esbuild exports through getters, which only an import cycle needs. Once a module has run, its exports become plain
 * properties: each call from one module to another is then several times as fast.
 */
const PLAIN_EXPORTS = `
module.exports = Object.defineProperty({ ...module.exports }, '__esModule', { value: true });`;
const hasFixedExports = (source) => /^export /m.test(source) && !/^export let /m.test(source);

module.exports = {
  getCacheKey: (source, path) =>
    crypto
      .createHash('sha1')
      .update(esbuild.version + ' no import(), fields assigned, plain exports')
      .update(path)
      .update('\0')
      .update(source)
      .digest('hex'),
  process(source, path) {
    const { code, map } = esbuild.transformSync(source, {
      loader: 'ts',
      format: 'cjs',
      target: 'node26',
      tsconfigRaw: { compilerOptions: { useDefineForClassFields: false } },
      // jest's sandbox knows require only: import() becomes a promise of it, as in the bundles.
      supported: { 'dynamic-import': false },
      sourcemap: 'external',
      sourcefile: path,
    });
    return { code: hasFixedExports(source) ? code + PLAIN_EXPORTS : code, map };
  },
};
