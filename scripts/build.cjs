'use strict';
// One CommonJS bundle a program, run by bin/start.cjs; ESM-only packages also as files of their own, for jest.
const fs = require('node:fs');
const path = require('node:path');
const esbuild = require('esbuild');
const { buildDashboard } = require('./build-dashboard.cjs');
const { koffiBundle, prepareKoffi } = require('./build-koffi.cjs');
const { collectLicenses } = require('./collect-licenses.cjs');
const version = require('./version.cjs').versionOfSources();
const root = path.dirname(__dirname);
const dist = path.join(root, 'dist');
const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  format: 'cjs',
  target: 'node26',
  logLevel: 'warning',
  // All licence texts stand in one file, dist/licenses.txt.
  legalComments: 'none',
  metafile: true,
  define: { __UDRBD_VERSION__: JSON.stringify(version) },
};
const programs = {
  drbdadm: 'src/drbdadm/main.ts',
  'drbdadm-config': 'src/config/load-config.ts',
  'drbdadm-more': 'src/drbdadm/bundles/own-commands.ts',
  'drbdadm-tools': 'src/drbdadm/bundles/in-process-tools.ts',
  'drbdadm-programs': 'src/drbdadm/bundles/other-programs.ts',
  'drbdadm-resident': 'src/drbdadm/resident/main.ts',
  drbdsetup: 'src/drbdsetup/main.ts',
  drbdmeta: 'src/drbdmeta/main.ts',
  drbdd: 'src/daemon/main.ts',
  'drbd-proxy': 'src/proxy/main.ts',
  'drbd-proxy-ctl': 'src/proxy/ctl-main.ts',
  'udrbd-supervisor': 'src/daemon/supervisor/main.ts',
  'opener-search': 'src/daemon/supervisor/opener-search-main.ts',
  'proc-view': 'src/daemon/proc-view/main.ts',
  udrbd: 'src/udrbd/main.ts',
  'udrbd-node': 'src/kubernetes/main.ts',
  'drbd-module': 'src/lab/kernel-module/main.ts',
  'rehearse-worker': 'src/rehearse/play/worker.ts',
  explore: 'src/simulation/explorer/main.ts',
  search: 'src/simulation/search/main.ts',
};
/** Loaded by what needs them: each takes milliseconds, and the daemon needs them all at once anyway. */
const lazy = ['child_process', 'crypto', 'net', 'os', 'stream', 'stream/promises', 'util', 'url', 'events'];
const lazyBuiltins = {
  name: 'lazy-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: new RegExp(`^(node:)?(${lazy.join('|')})$`) }, ({ path: name, namespace, kind }) =>
      namespace === 'lazy' || kind !== 'import-statement'
        ? { path: name, external: true }
        : { path: name, namespace: 'lazy' },
    );
    onLoad({ filter: /./, namespace: 'lazy' }, ({ path: name }) => ({
      contents: `for (const name of ${JSON.stringify(Object.keys(require(name)))})
        Object.defineProperty(exports, name, { enumerable: true, get: () => require(${JSON.stringify(name)})[name] });`,
    }));
  },
};
/**
 * Node's modules as our sources import them: as they are, where esbuild would copy all their names in every module that
 * imports one; what few commands need is loaded when it is called.
 */
const builtins = {
  name: 'builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:/ }, ({ path: name, kind, importer }) =>
      kind === 'import-statement' && importer.startsWith(path.join(root, 'src'))
        ? { path: name, namespace: 'builtin' }
        : undefined,
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path: name }) => {
      const found = `require(${JSON.stringify(name)})`;
      const names = Object.keys(require(name)).filter((key) => /^[a-z]\w*$/.test(key) && key !== 'default');
      const functions = names.map((key) => `export const ${key} = (...words) => ${found}.${key}(...words);`);
      const whole = ['node:fs', 'node:path'].includes(name)
        ? found
        : `new Proxy({}, { get: (_, key) => ${found}[key] })`;
      return { contents: `export default /* @__PURE__ */ ${whole};\n${functions.join('\n')}` };
    });
  },
};
/** Parts of drbdadm that are bundles of their own; bin/start.cjs finds them. */
const parts = new Map([
  ['../../config/load-config', './drbdadm-config.cjs'],
  ['./own-commands', './drbdadm-more.cjs'],
  ['./in-process-tools', './drbdadm-tools.cjs'],
  ['./other-programs', './drbdadm-programs.cjs'],
]);
const separate = {
  name: 'separate',
  setup({ onResolve }) {
    onResolve({ filter: /^\./ }, ({ path: name, kind }) =>
      kind === 'require-call' && parts.has(name) ? { path: parts.get(name), external: true } : undefined,
    );
  },
};
/** What programs read less of at every start: remarks in the catalogue. */
const unused = ['title', 'basedOn', 'fields', 'numberSuffixes', 'sectionContexts'];
const slimJson = (name) =>
  JSON.stringify(JSON.parse(fs.readFileSync(name, 'utf8')), (key, value) =>
    unused.includes(key) ? undefined : value,
  );
const slimmer = {
  name: 'slimmer',
  setup({ onLoad }) {
    onLoad({ filter: /grammar\/options\.json$/ }, ({ path: name }) => ({
      contents: `module.exports = JSON.parse(${JSON.stringify(slimJson(name))});`,
    }));
  },
};
const vendored = ['chevrotain', 'chalk', 'commander', 'execa'];

async function build() {
  fs.rmSync(path.join(dist, 'cache'), { recursive: true, force: true });
  fs.mkdirSync(path.join(dist, 'vendor'), { recursive: true });
  // Programs of former sources would be packed with the others.
  for (const file of fs.readdirSync(dist))
    if (file.endsWith('.cjs') && !(path.basename(file, '.cjs') in { ...programs, koffi: true }))
      fs.rmSync(path.join(dist, file));
  require('./generate-control-validators.cjs').generate();
  const present = Object.entries(programs).filter(([, entry]) => fs.existsSync(path.join(root, entry)));
  const jobs = present.map(([name, entry]) =>
    esbuild.build({
      ...common,
      entryPoints: [entry],
      outfile: `dist/${name}.cjs`,
      minifySyntax: true,
      minifyWhitespace: true,
      // For its list of the branches that were never taken.
      sourcemap: name === 'search',
      plugins: [
        separate,
        koffiBundle,
        slimmer,
        ...(['drbdd', 'drbd-proxy', 'drbd-proxy-ctl', 'explore', 'search', 'rehearse-worker'].includes(name)
          ? []
          : [builtins, lazyBuiltins]),
      ],
    }),
  );
  jobs.push(esbuild.build({ ...common, ...prepareKoffi(), minifyWhitespace: true }));
  jobs.push(buildDashboard(root, path.join(dist, 'dashboard.html')));
  for (const name of vendored) {
    jobs.push(
      esbuild.build({
        ...common,
        entryPoints: [require.resolve('./vendor-entry.cjs')],
        outfile: `dist/vendor/${name}.cjs`,
        alias: { vendored: name },
      }),
    );
  }
  const made = await Promise.all(jobs);
  // The validators are ajv's work, too.
  const sources = made.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  collectLicenses(root, ['node_modules/ajv/package.json', ...sources], path.join(dist, 'licenses.txt'));
  fs.writeFileSync(path.join(dist, '.built'), version);
}
build().catch((error) => {
  process.stderr.write(`${error.stack}\n`);
  process.exit(1);
});
