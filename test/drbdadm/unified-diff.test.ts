import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { unifiedDiff } from '../../src/drbdadm/fmt/unified-diff';
import { formatText } from '../../src/language/format';
import { drbdadm } from './run-drbdadm';

/** What patch(1) does: the lines of each part must be where it says. */
function patched(before: string, diff: string): string {
  const lines = before.match(/[^\n]*\n|[^\n]+$/g) ?? [];
  const result: string[] = [];
  let at = 0;
  for (const part of diff.split(/^(?=@@ )/m).slice(1)) {
    const [, start = '', count = '', nowStart = '', nowCount = ''] =
      /^@@ -(\d+),(\d+) \+(\d+),(\d+) @@\n/.exec(part) ?? [];
    const first = Number(start) - (count === '0' ? 0 : 1);
    result.push(...lines.slice(at, first));
    expect(result.length).toBe(Number(nowStart) - (nowCount === '0' ? 0 : 1));
    const body = part.slice(part.indexOf('\n') + 1).replace(/\n\\ No newline at end of file\n/g, '\0');
    const changes = (body.match(/[^\n\0]*[\n\0]/g) ?? []).map((line) => line.replace('\0', ''));
    const old = changes.filter((line) => !line.startsWith('+')).map((line) => line.slice(1));
    const now = changes.filter((line) => !line.startsWith('-')).map((line) => line.slice(1));
    expect(old).toEqual(lines.slice(first, first + Number(count)));
    expect(now).toHaveLength(Number(nowCount));
    result.push(...now);
    at = first + old.length;
  }
  return [...result, ...lines.slice(at)].join('');
}

const ugly = `# all of it
global {
    usage-count no;
}
common {
    net {
        protocol C;
    }
}
resource r0 { device minor 0;


  disk /dev/a; # why
    on alpha {
        address 10.0.0.1:7789;
    }
}`;

test('parts that change, with three lines around them', () => {
  const result = formatText(ugly);
  if (result.kind === 'broken') throw new Error('it has no error');
  const diff = unifiedDiff('drbd.conf', ugly, result.text);
  expect(diff).toBe(`--- drbd.conf
+++ drbd.conf
@@ -7,11 +7,11 @@
         protocol C;
     }
 }
-resource r0 { device minor 0;
+resource r0 {
+    device minor 0;
 
-
-  disk /dev/a; # why
+    disk /dev/a; # why
     on alpha {
         address 10.0.0.1:7789;
     }
-}
\\ No newline at end of file
+}
`);
  expect(patched(ugly, diff)).toBe(result.text);
});

test.each([
  ['equal', 'a\nb\n', 'a\nb\n'],
  ['from nothing', '', 'a\nb\n'],
  ['to nothing', 'a\nb', ''],
  ['only empty lines', '\n\n\n', '\n'],
  ['texts that have nothing in common', 'one\ntwo\nthree\n', 'four\nfive\nsix\nseven'],
  ['Windows line ends', 'a;\r\nb;\r\n', 'a;\nb;\n'],
  ['a byte order mark', '\xef\xbb\xbfa;\nb;\nc;\nd;\ne;\n', 'a;\nb;\nc;\nd;\ne;\n'],
  ['far apart', `x  y\n${'same\n'.repeat(20)}  z`, `x y\n${'same\n'.repeat(20)}z\n`],
])('the patch leads from one text to the other: %s', (_, before, after) => {
  const diff = unifiedDiff('f', before, after);
  expect(patched(before, diff)).toBe(after);
  expect(diff === '').toBe(before === after);
});

test('a mark at the start, or a change at each end, leaves the lines between alone', () => {
  const same = 'same;\n'.repeat(20);
  expect(unifiedDiff('f', `\xef\xbb\xbfa;\n${same}`, `a;\n${same}`).match(/^[-+]/gm)).toHaveLength(4);
  expect(unifiedDiff('f', ` a;\n${same} b;\n`, `a;\n${same}b;\n`).match(/^@@/gm)).toHaveLength(2);
});

test('a long file in which every line changes', () => {
  const count = 200_000;
  const before = ' disk  x;\n'.repeat(count);
  const after = 'disk x;\n'.repeat(count);
  expect(unifiedDiff('f', before, after).split('\n')).toHaveLength(2 * count + 4);
});

test('fmt --diff shows it, changes nothing, and ends with 1', async () => {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'drbdadm-diff-'));
  const file = path.join(directory, 'drbd.conf');
  fs.writeFileSync(file, 'resource r0 { device minor 0; }\n');
  const diff = `--- ${file}
+++ ${file}
@@ -1,1 +1,3 @@
-resource r0 { device minor 0; }
+resource r0 {
+    device minor 0;
+}
`;
  expect(await drbdadm('alpha', ['fmt', '--diff', file])).toEqual({ exit: 1, stdout: diff, stderr: '' });
  expect(fs.readFileSync(file, 'latin1')).toBe('resource r0 { device minor 0; }\n');
  expect(await drbdadm('alpha', ['fmt', file])).toMatchObject({ exit: 0 });
  expect(await drbdadm('alpha', ['fmt', '--diff', file])).toEqual({ exit: 0, stdout: '', stderr: '' });
  fs.rmSync(directory, { recursive: true });
});
