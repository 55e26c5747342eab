/** What `init --from` keeps of a file, and which file may replace which. */
import fs from 'node:fs';
import path from 'node:path';
import { otherAddresses, withCorosyncNodes, withOwnAddresses } from '../../src/setup/corosync-nodes';
import { fileDifferences } from '../../src/setup/file-differences';
import { asRevision, isHandEdited, isMadeFrom, sealed } from '../../src/setup/file-history';
import { type InitArguments } from '../../src/setup/init/arguments';
import { withCluster, withOption, withTimeouts } from '../../src/setup/init/edit-resource-file';
import { changedManagerFiles, managerFiles } from '../../src/setup/init/manager-files';
import { changedCluster, newCluster } from '../../src/setup/init/plan-cluster';
import { resourceFile } from '../../src/setup/init/resource-file';
import { checksumOf } from '../../src/setup/join-notes';
import { asVersion, comesAfter } from '../../src/setup/manager-history';
import { type ClusterFile, clusterOfText } from '../../src/setup/read-cluster';

const nothing = { node: [], tiebreaker: [], disk: [], service: [], remove: [] };
const node = (name: string): string => `${name}=192.0.2.${'abcde'.indexOf(name) + 1}`;
const read = (text: string): ClusterFile => clusterOfText(text, 'r0.res');

function first(hosts: string, more: Partial<InitArguments> = {}): ClusterFile {
  const given = { ...nothing, name: 'r0', node: [...hosts].map(node), disk: ['/d'], size: '1G', ...more };
  return read(resourceFile(newCluster(given, { minor: 0, port: 7789 }, '/etc/drbd.d')));
}
function changed(file: ClusterFile, given: Partial<InitArguments>): ClusterFile {
  const former = asRevision(file);
  const cluster = changedCluster({ ...nothing, ...given }, former.cluster);
  const options = given.option ?? [];
  const merged = withCluster(former, cluster);
  const timed = given.timeouts === undefined ? merged : withTimeouts(merged, cluster);
  const text = options.reduce((all, one) => withOption(all, one, cluster), timed);
  return read(sealed(text, cluster, former));
}
const edited = ({ text }: ClusterFile, from: string, to: string): ClusterFile => read(text.replace(from, to));
const withoutHistory = (text: string): string => text.replace(/# udrbd-history.*\n/, '');

const changes: readonly (readonly [string, Partial<InitArguments>])[] = [
  ['ab', { node: [node('c')] }],
  ['ab', { tiebreaker: [node('c')] }],
  ['abc', { remove: ['c'] }],
  ['abc', { remove: ['a'] }],
  ['abc', { node: [node('d'), node('e')] }],
  ['abcd', { remove: ['b'] }],
  ['abc', { node: ['b=192.0.2.9'], disk: ['c=/dépôt'] }],
  ['abc', { size: '10G', scrub: true }],
  ['abc', { tls: true }],
  ['abc', { timeouts: 'long' }],
];

describe.each(changes)('%s with %j', (hosts, given) => {
  test('an unedited file becomes what init would write', () => {
    const { cluster, text } = changed(first(hosts), given);
    expect(withoutHistory(text)).toBe(withoutHistory(resourceFile(cluster)));
  });

  test.each(['\n', '\r\n'])('hand edits stay, with line ends %j', (end) => {
    const mine = [
      ['protocol C;', 'protocol C; max-buffers 8000; # für die neuen Platten'],
      ['disk-timeout 600;', 'disk-timeout 300;'],
      ['verify-alg sha256;', 'verify-alg "a } ; b";'],
      ['meta-disk internal;', 'meta-disk internal;\n    # Ours.\n    startup { wfc-timeout 5; }'],
    ] as const;
    const text = mine.reduce((all, [from, to]) => all.replace(from, to), first(hosts).text);
    const after = changed(read(text.replaceAll('\n', end)), given);
    const expected = mine.reduce((all, [from, to]) => all.replace(from, to), resourceFile(after.cluster));
    const lines = (all: string): string[] => all.split('\n').filter((line) => !/checksum|history/.test(line));
    expect(lines(after.text).sort()).toEqual(lines(expected).sort());
  });
});

test("an option of the user's wins over the one for a new layout, and stays when init's would go", () => {
  const three = changed(first('ab'), { option: ['on-no-quorum=io-error'], node: [node('c')] });
  expect(three.text.match(/on-no-quorum .*/g)).toEqual(['on-no-quorum io-error;']);
  const two = changed(three, { remove: ['c'] });
  expect(two.text).toMatch(/options \{\s*on-no-quorum io-error;\s*\}/);
  expect(
    changed(two, { node: [node('d')] })
      .text.match(/(on-no-)?quorum \S+;/g)
      ?.sort(),
  ).toEqual(['on-no-quorum io-error;', 'quorum majority;']);
});

test('--option sets, replaces and takes out, and refuses what drbdadm would', () => {
  const start = first('ab');
  const set = changed(start, { option: ['max-buffers=8000', 'protocol=A', 'wfc-timeout=5', 'verify-alg='] });
  expect(fileDifferences(start, set).sort()).toEqual([
    'set net: max-buffers 8000',
    'set net: protocol A (was C)',
    'set startup: wfc-timeout 5',
    'unset net: verify-alg (was sha256)',
  ]);
  expect(set.text).not.toContain('every connected disk has it');
  expect(() => changed(start, { option: ['max-bufers=1'] })).toThrow('not an option');
  expect(() => changed(start, { option: ['max-buffers=many'] })).toThrow('is not a number');
  expect(changed(start, { option: ['disk-timeout='] }).text).not.toContain('disk-timeout');
  expect(() => changed(start, { option: ['shared-secret=a'] })).toThrow('cannot set');
});

describe('timeouts', () => {
  const pings = ({ text }: ClusterFile): string => text.match(/ping-\w+ \d+/g)?.join() ?? '';
  const managed = first('abc', { manager: 'pacemaker', mount: '/srv' });

  test('are short under a manager, and else those of DRBD', () =>
    expect([managed, first('abc', { manager: 'reactor', mount: '/srv' }), first('abc')].map(pings)).toEqual([
      'ping-int 1,ping-timeout 30',
      'ping-int 1,ping-timeout 20',
      '',
    ]));

  test('stay as a file has them, until others are asked for', () => {
    const earlier = read(sealed(resourceFile({ ...managed.cluster, timeouts: undefined }), managed.cluster));
    const files = [managed, earlier, edited(managed, 'ping-timeout 30', 'ping-timeout 55')];
    for (const file of files) {
      expect(pings(changed(file, { node: [node('d')] }))).toBe(pings(file));
      expect(pings(changed(file, { timeouts: 'long' }))).toBe('ping-int 5,ping-timeout 100');
      expect(pings(changed(file, { timeouts: 'short' }))).toBe(pings(managed));
    }
  });

  test.each([
    ['', undefined, ''],
    ['    token: 4000\n', undefined, 'token: 4000'],
    ['', 'short', 'token: 2000,token_coefficient: 0'],
    ['    token: 4000\n', 'long', 'token: 7000,token_coefficient: 0'],
  ] as const)('of Corosync with %j and --timeouts %s', (own, asked, expected) => {
    const text = managerFiles(managed.cluster)['.corosync.conf']?.replace(/( +token.*\n)+/, own);
    const next = changedManagerFiles(managed.cluster, () => text, asked)['.corosync.conf'];
    expect(next?.match(/token.*/g)?.join() ?? '').toBe(expected);
  });
});

test('the scrub is on, also for a file of 0.2, until it is turned off', () => {
  const old = read(resourceFile({ ...first('abc').cluster, scrub: undefined }));
  const files = [first('abc'), changed(old, {}), changed(first('abc', { scrub: false }), {})];
  expect(files.map(({ cluster }) => cluster.scrub)).toEqual([true, true, false]);
});

test('a file replaces only what it was made from', () => {
  const one = first('abc');
  const [two, rival] = [changed(one, { node: [node('d')] }), changed(one, { size: '2G' })];
  const [three, afterRival] = [changed(two, { scrub: true }), changed(rival, { scrub: true })];
  const [commented, tuned] = [edited(two, 'net {', 'net { # mine'), edited(two, 'protocol C', 'protocol B')];
  const again = edited(asRevision(tuned), 'protocol B', 'protocol A');
  const files = { one, two, rival, three, afterRival, commented, tuned, again };
  const sources = Object.entries(files).map(([name, file]) => {
    const found = Object.entries(files).filter(
      ([, other]) => other !== file && isMadeFrom(asRevision(file), other),
    );
    return `${name}: ${found.map(([other]) => other).join(' ')}`;
  });
  expect(sources).toEqual([
    'one: ',
    'two: one',
    'rival: one',
    'three: one two',
    'afterRival: one rival',
    'commented: one two',
    'tuned: one two',
    'again: one two tuned',
  ]);
});

test('a node that has missed more revisions than a file remembers gets it, unless its own is edited', () => {
  const old = first('abc');
  let file = old;
  for (let count = 0; count < 30; count++) file = changed(file, { option: [`max-buffers=${1000 + count}`] });
  expect([isMadeFrom(file, old), isMadeFrom(file, edited(old, 'protocol C', 'protocol B'))]).toEqual([
    true,
    false,
  ]);
});

describe.each(['80f28fd7', 'b190ca9c'])('a file of %s', (release) => {
  const old = read(fs.readFileSync(path.join(__dirname, `../../fixtures/init/${release}.res`), 'utf8'));

  test("is no edit, and its next revision has today's options", () => {
    const next = changed(old, { node: [node('d')] });
    expect([isHandEdited(old), isMadeFrom(old, old), isMadeFrom(next, old), isMadeFrom(old, next)]).toEqual([
      false,
      true,
      true,
      false,
    ]);
    expect(checksumOf(next.text)).toBe(checksumOf(resourceFile(next.cluster)));
  });

  test('does not lose a comment without a word', () => {
    const noted = read(`${old.text}# Ask me first.\n`);
    expect(fileDifferences(noted, old)).toEqual(["drop the comment '# Ask me first.'"]);
    expect(fileDifferences(noted, changed(noted, { size: '2G' })).join()).not.toContain('Ask me');
  });

  test('can be edited, and its edit is not overwritten', () => {
    const tuned = edited(old, 'protocol C;', 'protocol C; max-buffers 8000;');
    expect([isMadeFrom(asRevision(tuned), old), isMadeFrom(old, tuned)]).toEqual([true, false]);
    expect(changed(tuned, { size: '2G' }).text).toContain('max-buffers 8000;');
  });
});

test("two nodes of 0.2 get today's fencing, unless they have their own; a later removal of it stays", () => {
  const { cluster } = first('ab');
  const old = read(resourceFile(cluster, false));
  const next = changed(old, {});
  expect(checksumOf(next.text)).toBe(checksumOf(resourceFile(next.cluster)));
  expect(next.text).toMatch(/boots alone[^]*fencing resource-only;[^]*fence-peer "exit 5";/);
  const own = changed(edited(old, 'protocol C;', 'protocol C; fencing resource-and-stonith;'), {});
  expect(own.text).not.toMatch(/boots alone|resource-only|fence-peer/);
  expect(changed(edited(next, 'fencing resource-only;', ''), {}).text).not.toContain('resource-only');
  const handled = changed(edited(old, 'net {', 'handlers { split-brain "/bin/x"; }\n    net {'), {});
  expect(handled.text).toMatch(/handlers { split-brain "\/bin\/x";[^}]*fence-peer "exit 5";/);
  expect(changed(next, { node: [node('c')] }).text).not.toMatch(/boots alone|fenc|handlers/);
});

test("the managers' files keep their edits, and get the new nodes", () => {
  const { cluster } = first('abc', { manager: 'pacemaker', mount: '/srv' });
  const edit = (text = ''): string =>
    text
      .replace('timeout=240s', 'timeout=999s')
      .replace('nodeid: 1\n', 'nodeid: 1\n        ring1_addr: 192.0.2.101\n');
  const next = changedCluster({ ...nothing, node: [node('d'), 'a=192.0.2.11'] }, cluster);
  const files = changedManagerFiles(next, (suffix) => edit(managerFiles(cluster)[suffix]));
  for (const [suffix, text] of Object.entries(managerFiles(next))) expect(files[suffix]).toBe(edit(text));
  const less = changedCluster({ ...nothing, remove: ['b'] }, next);
  expect(withCorosyncNodes(files['.corosync.conf'] ?? '', less, '')).toBe(
    edit(managerFiles(less)['.corosync.conf']),
  );
});

test("a manager's file replaces only what it was made from", () => {
  const plain = 'timeout=1\n';
  const edit = (text: string, value: number): string =>
    asVersion(text.replace(/timeout=\d+/, `timeout=${value}`));
  const one = asVersion(plain);
  const [two, rival] = [edit(one, 2), edit(one, 3)];
  const files = {
    plain,
    one,
    two,
    rival,
    undone: edit(two, 1),
    copied: `\uFEFF${two.replaceAll('\n', '\r\n')}`,
  };
  const sources = Object.entries(files).map(([name, text]) => {
    const found = Object.entries(files).filter(([, other]) => other !== text && comesAfter(text, other));
    return `${name}: ${found.map(([other]) => other).join(' ')}`;
  });
  expect(sources).toEqual([
    'plain: one',
    'one: plain',
    'two: plain one copied',
    'rival: plain one',
    'undone: plain one two copied',
    'copied: plain one two',
  ]);
  let late = one;
  for (let count = 2; count < 40; count++) late = edit(late, count);
  expect([comesAfter(late, one), comesAfter(one, late)]).toEqual([true, false]);
});

test("a ring0_addr of the administrator's stays, and one of init's follows its node", () => {
  const { cluster } = first('abc', { manager: 'pacemaker', mount: '/srv' });
  const written = managerFiles(cluster)['.corosync.conf'] ?? '';
  const present = written.replace('192.0.2.2', '198.51.100.2');
  const next = changedCluster({ ...nothing, node: ['a=192.0.2.11', 'b=192.0.2.12'] }, cluster);
  const nodes = withOwnAddresses(next, present, [written]);
  expect(withCorosyncNodes(present, nodes, '')).toBe(present.replace('192.0.2.1', '192.0.2.11'));
  expect(otherAddresses(present, nodes)).toEqual(['a 192.0.2.11 (not 192.0.2.1)']);
});

test('a corosync.conf that is cut off is refused under its own name', () => {
  const { cluster } = first('abc', { manager: 'pacemaker', mount: '/srv' });
  const text = managerFiles(cluster)['.corosync.conf']?.slice(0, -20) ?? '';
  expect(() => withCorosyncNodes(text, cluster, 'r0.corosync.conf')).toThrow('r0.corosync.conf is cut off');
});

test('a disk for a node that is not there is refused with the names of the nodes', () =>
  expect(() => changed(first('abc'), { disk: ['cc=/x'] })).toThrow(
    'no node cc with a disk, only a, b and c',
  ));

test('every object of Pacemaker has an id of its own', () => {
  const service = ['app@1', 'app_1', 'app_1_2', 'fs', 'clone', 'after'];
  const { cluster } = first('abc', { manager: 'pacemaker', mount: '/srv', service });
  const ids = managerFiles(cluster)['.crm']?.match(/(?<=^[a-z]+ )\S+/gm) ?? [];
  expect([ids.length, new Set(ids).size]).toEqual([14, 14]);
});
