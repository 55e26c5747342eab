/** Who may have written what we use: one table for the rule in Node and for that of the launchers. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { isOurs } from '../../bin/ownership.cjs';
import { makeOtherUser, removeOtherUser } from './other-user';

const other = makeOtherUser();
afterAll(() => removeOtherUser(other));
const { uid: OTHER, gid: GROUP } = other ?? { uid: 0, gid: 0 };

let folder: string;
beforeEach(() => {
  folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-owner-'));
  fs.chmodSync(folder, 0o755);
});
afterEach(() => fs.rmSync(folder, { recursive: true, force: true }));
const at = (name: string): string => path.join(folder, name);

function chmod(modes: Record<string, number>): void {
  for (const [name, mode] of Object.entries(modes)) fs.chmodSync(at(name), mode);
}

/** What our programs do with a file that the launchers are to use: they mark it where the rule lets them. */
function mark(file: string): void {
  if (isOurs(file)) fs.chmodSync(file, (fs.statSync(file).mode & 0o777) | 0o1000);
}

/** As the launchers ask: the folder is opened first. */
function isOursInShell(file: string, shell: string): boolean {
  const script = `. "$1/bin/ownership.sh"; { is_ours "/proc/self/fd/3/$3"; } 2>/dev/null 3<"$2/."`;
  const root = path.resolve(__dirname, '../..');
  const words = ['-c', script, shell, root, path.dirname(file), path.basename(file)];
  return spawnSync(shell, words).status === 0;
}

interface Case {
  readonly what: string;
  readonly used: boolean;
  /** Changes `above/place/file`, which is ours alone. */
  readonly change: () => void;
  readonly file?: string;
  readonly needsOther?: boolean;
}

const cases: readonly Case[] = [
  { what: 'ours alone', used: true, change: () => undefined },
  {
    what: 'a file that others may read',
    used: true,
    change: () => fs.chmodSync(at('above/place/file'), 0o644),
  },
  { what: 'nothing', used: false, change: () => fs.rmSync(at('above/place/file')) },
  { what: 'a file with mode 0666', used: false, change: () => fs.chmodSync(at('above/place/file'), 0o666) },
  { what: 'a folder with mode 0777', used: false, change: () => fs.chmodSync(at('above/place'), 0o777) },
  { what: 'a folder with mode 0777 above', used: false, change: () => fs.chmodSync(at('above'), 0o777) },
  {
    what: 'a folder above that a group may write to',
    used: process.getuid?.() !== 0 && os.userInfo().uid === os.userInfo().gid,
    change: () => fs.chmodSync(at('above'), 0o775),
  },
  ...[0o2775, 0o777].map((mode) => ({
    what: `a folder with mode ${mode.toString(8)} above, in one that nobody else may enter`,
    used: true,
    change: () => chmod({ '.': 0o700, above: mode }),
  })),
  ...[0o710, 0o701].map((mode) => ({
    what: `a folder with mode 777 above, in one with mode ${mode.toString(8)}`,
    used: false,
    change: () => chmod({ '.': mode, above: 0o777 }),
  })),
  {
    what: 'a folder with mode 777 above one that nobody else may enter',
    used: false,
    change: () => chmod({ above: 0o777, 'above/place': 0o700 }),
  },
  {
    what: 'a file with mode 666 in a folder that nobody else may enter',
    used: false,
    change: () => chmod({ '.': 0o700, 'above/place/file': 0o666 }),
  },
  {
    what: 'a link from a folder that nobody else may enter to one with mode 777',
    used: false,
    file: 'closed/link/file',
    change: () => {
      fs.mkdirSync(at('closed'), 0o700);
      fs.symlinkSync('../above/place', at('closed/link'));
      chmod({ above: 0o777 });
    },
  },
  {
    what: "a link of ours to what is ours, and the link's name",
    used: true,
    file: 'link/file',
    change: () => fs.symlinkSync('above/place', at('link')),
  },
  {
    what: "root's folder with the sticky bit above",
    used: process.getuid?.() === 0,
    change: () => fs.chmodSync(at('above'), 0o1777),
  },
  {
    what: "another user's file",
    used: false,
    needsOther: true,
    change: () => fs.chownSync(at('above/place/file'), OTHER, GROUP),
  },
  {
    what: "another user's folder",
    used: false,
    needsOther: true,
    change: () => fs.chownSync(at('above/place'), OTHER, GROUP),
  },
  {
    what: "another user's folder above",
    used: false,
    needsOther: true,
    change: () => fs.chownSync(at('above'), OTHER, GROUP),
  },
  {
    what: "another user's link to a folder of ours",
    used: false,
    needsOther: true,
    file: 'link',
    change: () => {
      fs.symlinkSync('above/place/file', at('link'));
      fs.lchownSync(at('link'), OTHER, GROUP);
    },
  },
];

(other === undefined ? test.skip : test)(
  'the group of a user alone may write, one with others in it may not',
  () => {
    fs.mkdirSync(at('shared'));
    fs.chownSync(folder, OTHER, GROUP);
    fs.chownSync(at('shared'), OTHER, GROUP);
    fs.chmodSync(at('shared'), 0o775);
    const ask = (): string => {
      const script = "console.log(require(process.argv[1]).whyNotOurs(process.argv[2]) ?? 'ours')";
      const words = ['-e', script, path.resolve(__dirname, '../../bin/ownership.cjs'), at('shared')];
      return spawnSync(process.execPath, words, { uid: OTHER, gid: GROUP, encoding: 'utf8' }).stdout.trim();
    };
    expect(ask()).toBe('ours');
    fs.chownSync(at('shared'), OTHER, 1);
    expect(ask()).toBe(`others may write to ${at('shared')} (mode 775)`);
  },
);

describe.each(cases.filter(({ needsOther }) => needsOther !== true || other !== undefined))(
  '$what',
  ({ used, change, file = 'above/place/file' }) => {
    beforeEach(() => {
      fs.mkdirSync(at('above/place'), { recursive: true, mode: 0o755 });
      fs.writeFileSync(at('above/place/file'), '', { mode: 0o600 });
      change();
      mark(at(file));
    });
    test(`is ${used ? 'used' : 'absent'} for Node`, () => expect(isOurs(at(file))).toBe(used));
    test.each(['sh', 'bash'])(`is ${used ? 'used' : 'absent'} for %s`, (shell) =>
      expect(isOursInShell(at(file), shell)).toBe(used),
    );
  },
);
