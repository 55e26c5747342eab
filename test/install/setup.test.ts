/** `npm run setup` gets what builds the programs, however a job tells npm to leave that out. Here it is one local package. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

const root = path.resolve(__dirname, '../..');
const clone = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-setup-'));
const environment = Object.fromEntries(
  Object.entries(process.env).filter(([name]) => !/^(npm_|NODE_)/i.test(name)),
);
const npm = (words: string, env: NodeJS.ProcessEnv = {}): unknown =>
  execFileSync('npm', ['--silent', '--offline', '--no-audit', ...words.split(' ')], {
    cwd: clone,
    env: { ...environment, npm_config_cache: path.join(clone, 'cache'), ...env },
  });

beforeAll(() => {
  const files = {
    'package.json': JSON.stringify({
      scripts: { setup: 'node scripts/setup.cjs' },
      dependencies: { library: 'file:src/library' },
      devDependencies: { bundler: 'file:src/bundler' },
    }),
    'src/library/package.json': '{ "name": "library", "version": "1.0.0" }',
    'src/bundler/package.json': '{ "name": "bundler", "version": "1.0.0" }',
    // Copies with a version, as from a registry.
    '.npmrc': 'install-links=true\n',
    'grammar/options.json': '{}',
    'scripts/build.cjs': "require('bundler/package.json'); require('fs').mkdirSync('dist');",
  };
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(clone, name)), { recursive: true });
    fs.writeFileSync(path.join(clone, name), text);
  }
  for (const name of ['scripts/setup.cjs', 'bin/check-node.cjs'])
    fs.cpSync(path.join(root, name), path.join(clone, name));
  npm('install --package-lock-only');
});
beforeEach(() => {
  for (const name of ['node_modules', 'dist'])
    fs.rmSync(path.join(clone, name), { recursive: true, force: true });
});
afterAll(() => fs.rmSync(clone, { recursive: true }));

test.each([{ NODE_ENV: 'production' }, { NPM_CONFIG_OMIT: 'dev' }])('a job has %j', (env) => {
  npm('run setup', env);
  expect(fs.readdirSync(clone)).toContain('dist');
});

test("an earlier step has run 'npm ci' with NODE_ENV=production", () => {
  npm('ci', { NODE_ENV: 'production' });
  expect(fs.existsSync(path.join(clone, 'node_modules/bundler'))).toBe(false);
  npm('run setup', { NODE_ENV: 'production' });
  expect(fs.readdirSync(clone)).toContain('dist');
});
