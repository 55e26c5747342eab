'use strict';
// koffi in dist/, so that an installation needs no node_modules and no registry: its JavaScript as dist/koffi.cjs, its
// prebuilt library for this machine's processor below dist/native/.
const fs = require('node:fs');
const path = require('node:path');
const root = path.dirname(__dirname);
const SCOPE = '@koromix';

/** Programs load koffi from its own bundle, and only when they make a system call. */
exports.koffiBundle = {
  name: 'koffi-bundle',
  setup({ onResolve }) {
    onResolve({ filter: /^koffi$/ }, () => ({ path: './koffi.cjs', external: true }));
  },
};

/** The library that was packed; else one that was installed beside udrbd, for another processor. */
const loaderOf = (name) => `
try {
  module.exports = require(${JSON.stringify(`../dist/native/${path.basename(name)}`)});
} catch {
  module.exports = require(${JSON.stringify(name)});
}`;
const nativeLibraries = {
  name: 'native-libraries',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(@koromix|\.\.\/dist\/native)\// }, ({ path: name, namespace }) =>
      namespace === 'native' ? { path: name, external: true } : { path: name, namespace: 'native' },
    );
    onLoad({ filter: /./, namespace: 'native' }, ({ path: name }) => ({ contents: loaderOf(name) }));
  },
};

function copyLibraries() {
  const [installed, target] = [path.join(root, 'node_modules', SCOPE), path.join(root, 'dist/native')];
  if (!fs.existsSync(installed))
    throw new Error(`koffi has no library in ${installed}: run 'npm ci' without --omit=optional`);
  for (const name of fs.readdirSync(installed, { recursive: true })) {
    if (!/\.(node|js|json)$/.test(name)) continue;
    const file = path.join(target, name);
    fs.mkdirSync(path.dirname(file), { recursive: true });
    // A daemon that runs has the old file mapped: it must be replaced, not overwritten.
    fs.copyFileSync(path.join(installed, name), `${file}.new`);
    fs.renameSync(`${file}.new`, file);
  }
}

/** Copies the libraries; the result is what esbuild needs for dist/koffi.cjs. */
exports.prepareKoffi = function () {
  copyLibraries();
  return { entryPoints: [require.resolve('koffi')], outfile: 'dist/koffi.cjs', plugins: [nativeLibraries] };
};
