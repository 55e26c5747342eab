/** The scripts for bash and zsh, with the built udrbd behind them. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { diskChanges } from '../../src/lab/disk-failures';
import { withPrograms } from '../programs';

const root = path.resolve(__dirname, '../..');
const directory = fs.realpathSync(fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-completion-')));
beforeAll(() => {
  const lab = path.join(directory, 'udrbd/labs/mine');
  fs.mkdirSync(lab, { recursive: true, mode: 0o700 });
  const hosts = ['alpha', '$(touch ran)', 'gamma'].map((name) => ({ name }));
  fs.writeFileSync(path.join(lab, 'lab.json'), JSON.stringify({ hosts, configFile: '' }), { mode: 0o600 });
  const on = 'on a { device minor 0; disk /x; meta-disk internal; address 127.0.0.1:7788; node-id 0; }';
  fs.writeFileSync(path.join(directory, 'drbd.conf'), `resource orders { ${on} }`);
});
afterAll(() => fs.rmSync(directory, { recursive: true, force: true }));

function linesOf(program: string, ...words: string[]) {
  const PATH = `${root}/bin:${path.dirname(process.execPath)}:/usr/bin:/bin`;
  const env = { PATH, XDG_STATE_HOME: directory, UDRBD_CONFIG: path.join(directory, 'drbd.conf') };
  const result = spawnSync(program, words, { cwd: directory, encoding: 'utf8', env });
  expect(result.stderr).toBe('');
  return result.stdout.split('\n').filter(Boolean);
}
const script = (name: string) => path.join(root, 'packaging/completions', name);
const BASH = `. "$0"; COMP_WORDS=(udrbd "$@"); COMP_CWORD=$#; _udrbd; printf '%s\\n' "\${COMPREPLY[@]}"`;
const ZSH = `compdef() { :; }; compset() { :; }; compadd() { print -rl -- \${(P)2} }; _files() { print -l drbd.conf }
. "$0"; words=(udrbd "$@"); CURRENT=$#words; _udrbd`;

describe.each([
  ['bash', (...words: string[]) => linesOf('bash', '--norc', '-c', BASH, script('udrbd'), ...words)],
  ['zsh', (...words: string[]) => linesOf('zsh', '-fc', ZSH, script('_udrbd'), ...words)],
])('%s', (shell, offered) => {
  const test = withPrograms(shell);
  test('offers the commands that the help lists', () => {
    const help = linesOf('udrbd', '--help');
    const listed = help
      .slice(help.indexOf('Commands:'))
      .flatMap((line) => /^ {2}(\S+)/.exec(line)?.[1] ?? []);
    expect(listed).toContain('scrub');
    expect(offered('')).toEqual(listed);
    expect(offered('lab', 'p')).toEqual(['power-off', 'partition']);
  });
  test('offers options, their values, resources and files', () => {
    expect(offered('lab', 'wait', '-')).toEqual(['--for', '--timeout', '--lab', '--dir', '--help']);
    expect(offered('init', '--manager', '')).toEqual(['pacemaker', 'reactor']);
    expect(offered('scrub', '--repair', '')).toEqual(['orders']);
    expect(offered('rehearse', '-c', 'drbd.')).toEqual(['drbd.conf']);
  });
  test("offers labs, the chosen lab's hosts and failures; odd names are left out, not run", () => {
    expect(offered('lab', 'exec', '--lab', 'mine', '')).toEqual(['alpha', 'gamma']);
    expect(offered('lab', 'cut', '--lab=mine', 'alpha', 'g')).toEqual(['gamma']);
    expect(offered('lab', 'down', '')).toEqual(['mine']);
    expect(offered('lab', 'disk', 'alpha', '')).toEqual([...diskChanges]);
    expect(fs.existsSync(path.join(directory, 'ran'))).toBe(false);
  });
});
