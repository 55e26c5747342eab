/** docs/testing-your-software.md, action.yml and the template for GitLab: what they tell users to run is run here. */
import fs from 'node:fs';
import path from 'node:path';
import { whatIsMissing } from '../../src/daemon/block-device/block-device-settings';
import { type Ended, endOf, LabUser } from './lab-user';
import { areInstalled } from '../programs';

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
  const lacks = (code: string): string | undefined => {
    if (code.includes('--block-devices')) return whatIsMissing();
    return ['nbdcopy', 'python3', 'go'].find(
      (name) => new RegExp(`\\b${name} `).test(code) && !areInstalled(name),
    );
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

test.each(['26', 'too old'])(
  'the steps of the action for GitHub leave the Node of the job alone: %s',
  async (kind) => {
    const [install = '', run = '', ...others] = steps(read('action.yml'), 'run');
    expect(others).toEqual([]);
    const job = fs.mkdtempSync(path.join(user.folder, 'job-'));
    // The action's clone is built, the mirror has this Node, and npm has nothing to do.
    const prepare = `cd ${job}; mkdir -p action/scripts own mirror/latest-v26.x node/bin
    cp -r ${root}/{bin,dist,package.json} action; touch action/scripts/setup.cjs; ln -s /bin/true node/bin/npm
    printf '#!/bin/sh\\nexec ${kind === '26' ? `${process.execPath} "$@"` : 'false'}\\n' >own/node; chmod +x own/node
    ln -s ${process.execPath} node/bin/node; tar -czf mirror/latest-v26.x/node-v26-linux-x64.tar.gz node
    cd mirror/latest-v26.x; sha256sum *.gz >SHASUMS256.txt`;
    expect(await bash(prepare)).toEqual({ code: 0, text: '' });
    const added = path.join(job, 'path');
    const github = {
      PATH: `${job}/own:/usr/bin:/bin`,
      GITHUB_ACTION_PATH: `${job}/action`,
      GITHUB_PATH: added,
      RUNNER_TEMP: job,
      RUNNER_ARCH: 'X64',
      NODEJS_ORG_MIRROR: `file://${job}/mirror`,
    };
    expect(await bash(install, github)).toEqual({ code: 0, text: '' });
    const inputs = {
      LAB_COMMAND: 'udrbd lab exec alpha -- drbdadm role r0; command -v node\nexit 4',
      LAB_HOSTS: '1',
      LAB_OPTIONS: '--size 4M',
    };
    const PATH = `${fs.readFileSync(added, 'utf8').trim()}:${github.PATH}`;
    expect(await bash(run, { ...inputs, PATH, LAB_ARTIFACTS: 'kept' })).toEqual({
      code: 4,
      text: `Secondary\n${job}/own/node\n`,
    });
    expect(fs.readdirSync(path.join(user.folder, 'kept'))).toContain('alpha.log');
  },
);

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
