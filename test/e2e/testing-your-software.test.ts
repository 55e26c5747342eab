/** docs/testing-your-software.md, action.yml and the template for GitLab: what they tell users to run is run here. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { type Ended, endOf, LabUser } from './lab-user';

const root = path.resolve(__dirname, '../..');
const read = (name: string): string => fs.readFileSync(path.join(root, name), 'utf8');
const user = new LabUser();
afterAll(() => user.leave());

const searchPath = `${root}/bin:${path.dirname(process.execPath)}:${process.env.PATH ?? ''}`;
/** Runs a script as CI does: it ends with the first command that fails. */
const bash = (script: string, env: NodeJS.ProcessEnv = {}): Promise<Ended> =>
  endOf(user.spawn(['bash', '-eo', 'pipefail', '-c', script], { PATH: searchPath, ...env }));

describe('the page on testing your software', () => {
  const blocks = [
    ...read('docs/testing-your-software.md').matchAll(/^## ([^\n]*)$|^```(\w+)\n(.*?)^```$/gms),
  ];
  let heading = '';
  const has = (program: string): boolean => spawnSync('which', [program]).status === 0;
  const lacks = (code: string): string | undefined => {
    if (code.includes('--block-devices')) return whatIsMissing();
    return ['nbdcopy', 'python3', 'go'].find((name) => new RegExp(`\\b${name} `).test(code) && !has(name));
  };
  for (const [, title, language = '', code = ''] of blocks) {
    if (title !== undefined) heading = title;
    else if (language === 'sh') {
      const lack = lacks(code);
      if (lack !== undefined) process.stderr.write(`SKIPPED: '${heading}' in the docs: ${lack} is missing\n`);
      (lack === undefined ? test : test.skip)(`${heading}: the commands succeed`, async () => {
        const { code: exitCode, text } = await bash(code);
        expect(`${exitCode} ${text}`).toMatch(/^0 /);
      });
    } else if (language !== 'yaml') {
      // Its first line says what the file is called.
      const name = /^\S+ (\S+)\n/.exec(code)?.[1] ?? '';
      fs.writeFileSync(path.join(user.folder, name), code);
    }
  }
});

/** The lines of a block `NAME: |`, or the items of the list `NAME:`, in the order of the file. */
function steps(yaml: string, name: string): readonly string[] {
  const literal = new RegExp(`^( *)${name}: \\|\\n((?:\\1  .*\\n)+)`, 'gm');
  const list = new RegExp(`^( *)${name}:\\n((?:\\1  - .*\\n)+)`, 'gm');
  return [
    ...[...yaml.matchAll(literal)].map(([, , lines = '']) => lines),
    ...[...yaml.matchAll(list)].map(([, , lines = '']) => lines.replace(/^ *- /gm, '')),
  ];
}

test('the steps of the action for GitHub', async () => {
  const [look = '', install = '', run = '', ...others] = steps(read('action.yml'), 'run');
  expect(others).toEqual([]);
  const added = path.join(user.folder, 'path');
  const github = {
    PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin`,
    GITHUB_ACTION_PATH: root,
    GITHUB_PATH: added,
    GITHUB_OUTPUT: path.join(user.folder, 'output'),
  };
  expect(await bash(look, github)).toMatchObject({ code: 0 });
  expect(fs.existsSync(github.GITHUB_OUTPUT)).toBe(false);
  expect(await bash(`node() { return 1; }\n${look}`, github)).toMatchObject({ code: 0 });
  expect(fs.readFileSync(github.GITHUB_OUTPUT, 'utf8')).toBe('missing=true\n');
  expect(await bash(install, github)).toMatchObject({ code: 0 });
  const inputs = {
    LAB_COMMAND: 'udrbd lab status --check\nexit 4',
    LAB_HOSTS: '1',
    LAB_OPTIONS: '--size 4M',
  };
  const PATH = `${fs.readFileSync(added, 'utf8').trim()}:${github.PATH}`;
  expect(await bash(run, { ...inputs, PATH, LAB_ARTIFACTS: 'kept' })).toEqual({ code: 4, text: '' });
  expect(fs.readdirSync(path.join(user.folder, 'kept'))).toContain('alpha.log');
});

test('the scripts of the template for GitLab', async () => {
  const yaml = read('templates/lab.yml');
  const [install = ''] = steps(yaml, 'before_script');
  const [run = ''] = steps(yaml, 'script');
  const prefix = path.join(user.folder, 'global');
  const job = {
    npm_config_prefix: prefix,
    PATH: `${prefix}/bin:${path.dirname(process.execPath)}:/usr/bin:/bin`,
  };
  const variables = {
    UDRBD_PACKAGE: root,
    LAB_COMMAND: 'udrbd lab status --check',
    LAB_HOSTS: '1',
    LAB_OPTIONS: '',
  };
  expect(await bash(`${install}${run}`, { ...job, ...variables })).toMatchObject({ code: 0 });
});
