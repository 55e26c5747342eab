'use strict';
// The page of `udrbd dashboard` as one file, with its script and its style inside.
const fs = require('node:fs');
const esbuild = require('esbuild');

/** Resolves with esbuild's result, which lists the sources. */
exports.buildDashboard = async function (root, target) {
  const result = await esbuild.build({
    absWorkingDir: root,
    entryPoints: ['src/dashboard/page/main.tsx', 'src/dashboard/page/style.css'],
    outdir: 'page',
    write: false,
    bundle: true,
    minify: true,
    metafile: true,
    legalComments: 'none',
    target: ['chrome111', 'firefox115', 'safari16.4'],
  });
  const made = (suffix) => result.outputFiles.find(({ path }) => path.endsWith(suffix)).text;
  const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1"><title>udrbd</title><link rel="icon" href="data:,">`;
  fs.writeFileSync(
    target,
    `<!doctype html><html lang="en"><head>${head}<style>${made('.css')}</style></head><body><script>${made('.js')}</script></body></html>`,
  );
  return result;
};
