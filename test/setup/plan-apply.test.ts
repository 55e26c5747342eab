import { type Survey } from '../../src/setup/apply/node-messages';
import { planApply } from '../../src/setup/apply/plan-apply';
import { managerFiles } from '../../src/setup/init/manager-files';
import { changedCluster, newCluster, onSameNodes } from '../../src/setup/init/plan-cluster';
import { joinedNodes } from '../../src/setup/join/pacemaker';
import { withFileSystemType } from '../../src/setup/join/pacemaker-resources';
import { checkReactorVersion } from '../../src/setup/join/reactor';
import { sparseWarning } from '../../src/setup/sparse-files';

const nothing = { node: [], tiebreaker: [], disk: [], service: [], remove: [] };
const numbers = { minor: 0, port: 7789 };
const node = ['a=192.0.2.1', 'b=192.0.2.2', 'c=192.0.2.3'];
const three = newCluster({ ...nothing, name: 'r0', node, disk: ['/d'] }, numbers, '/etc');
const four = changedCluster({ ...nothing, node: ['d=192.0.2.4'] }, three);

const GIB = 2 ** 30;
const fresh: Survey = {
  isInstalled: false,
  isUp: false,
  isPrimary: false,
  changes: [{ text: 'install the file' }],
  warnings: [],
  room: { now: GIB, grown: GIB },
};
const good: Survey = {
  ...fresh,
  isInstalled: true,
  isUp: true,
  isUpToDate: true,
  hasData: true,
  deviceBytes: GIB,
};
const primary = { ...good, isPrimary: true };

const order = (cluster: typeof three, surveys: Record<string, Survey>): string =>
  planApply(cluster, new Map(Object.entries(surveys)))
    .setUp.map((one) => `${one.step} ${one.node}`)
    .join(', ');

test('running nodes come before a new one, and the Primary is the last of them', () =>
  expect(order(four, { a: primary, b: good, c: good, d: fresh })).toMatch(
    /^set-up b, set-up c, set-up a, set-up d, /,
  ));

test('a mounted file system is not moved, and the mount after a mkfs that was cut short is in the plan', () => {
  const plan = (a: Survey): string[] =>
    planApply(
      { ...three, mount: '/mnt' },
      new Map(
        Object.entries({ a: { ...a, seesPrimary: true }, b: { ...good, changesMount: true }, c: good }),
      ),
    ).lines.map(([, { text }]) => text);
  const fileSystem = { kind: 'ext4', folder: '/srv', bytes: GIB, obstacle: undefined };
  expect(() => plan({ ...primary, fileSystem })).toThrow('umount /srv');
  expect(plan({ ...primary, fileSystem: { ...fileSystem, folder: '/mnt' } })).toEqual(['install the file']);
  expect(plan({ ...primary, needsFileSystem: true })).toContain('mount it on /mnt');
});

test("all nodes have Corosync's new key before one reloads, and none that runs is left with the old secret", () => {
  const renewed = { changesSecret: true, changesKey: true };
  const [a, b] = [
    { ...primary, ...renewed },
    { ...good, ...renewed },
  ];
  expect(order(three, { a, b, c: b })).toMatch(/^(install-key ., ){3}(reload-key ., ){3}set-up/);
  const connected = [{ name: 'c', isPrimary: false }];
  expect(() => order(three, { a: { ...a, connected }, b })).toThrow('would keep the old secret');
});

test('a disk is replaced only when the one before it is in sync', () => {
  const replaced = { ...good, changesDisk: true };
  expect(order(three, { a: primary, b: replaced, c: replaced })).toMatch(
    /^set-up b, await-peers b, set-up c, await-peers c, /,
  );
});

test.each<[string, typeof three, Record<string, Survey>, RegExp]>([
  ['a fourth node while one is off', four, { a: primary, b: good, d: fresh }, /would lose quorum/],
  [
    'another disk while a node is off',
    three,
    { a: primary, b: { ...good, changesDisk: true } },
    /would lose quorum/,
  ],
  [
    'the removal of a node while another is down',
    three,
    { a: primary, b: good, c: { ...good, isUp: false }, d: good },
    /only 2 of 4 disks.* r0 is down on c\./,
  ],
  ['the removal of the Primary', three, { a: good, b: good, c: good, d: primary }, /Move the service/],
  [
    'a new address of the Primary',
    three,
    { a: { ...primary, isMoved: true }, b: good, c: good },
    /Move the service/,
  ],
  [
    'a second source of data',
    three,
    { a: good, b: good, c: { ...fresh, becomesSource: true } },
    /has its data already/,
  ],
  [
    'a small disk',
    four,
    { a: good, b: good, c: good, d: { ...fresh, room: { now: 1024, grown: 1024 } } },
    /d is too small/,
  ],
])('%s is refused', (_, cluster, surveys, message) => expect(() => order(cluster, surveys)).toThrow(message));

test('init --from corrects an address, replaces a disk, and lends the nodes to another resource', () => {
  const { nodes } = changedCluster({ ...nothing, node: ['b=192.0.2.9'], disk: ['c=/e'] }, three);
  expect(nodes.map(({ id, address, disk }) => `${id} ${address} ${disk}`)).toEqual([
    '0 192.0.2.1 /d',
    '1 192.0.2.9 /d',
    '2 192.0.2.3 /e',
  ]);
  expect(() => changedCluster({ ...nothing, tiebreaker: ['b=192.0.2.2'] }, three)).toThrow('gain or lose');
  expect(onSameNodes({ ...nothing, name: 'r1' }, three).node).toEqual(node);
});

test.each([
  [['xfs'], 'xfs'],
  [['btrfs'], 'btrfs'],
  [[], 'ext4'],
])('Pacemaker mounts a disk with %j as %s', (kinds, type) => {
  const resources = managerFiles({ ...three, manager: 'pacemaker', mount: '/srv' })['.crm'] ?? '';
  expect(withFileSystemType(resources, kinds).match(/fstype=\w+/g)).toEqual([`fstype=${type}`]);
});

test('a node that only Corosync knows has not joined Pacemaker', () => {
  const status = `<status>
    <node_state id="1" uname="a" in_ccm="1700000000" crmd="1700000000" join="member" expected="member">
    <node_state id="2" uname="b" in_ccm="1700000000" crmd="0" join="down" expected="member"/>
    <node_state id="3" join="pending" uname="c"/>`;
  expect(joinedNodes(status)).toEqual(['a']);
});

test('drbd-reactor has to be 1.11 or newer', () => {
  for (const version of ['1.11.0', '1.12.0-rc.1', '2.0.0']) checkReactorVersion(`drbd-reactor ${version}`);
  for (const version of ['1.9.0', '0.12.0', ''])
    expect(() => checkReactorVersion(`drbd-reactor ${version}`)).toThrow('1.11');
});

test('each apply names a file system that is smaller than its volume, and not mounted', () => {
  const warningsAt = (fileSystemBytes: number) =>
    planApply(
      { ...three, mount: '/mnt' },
      new Map(['a', 'b', 'c'].map((name) => [name, { ...good, fileSystemBytes }])),
    ).warnings;
  expect(warningsAt(GIB / 2)).toEqual([expect.stringContaining('Mount it and apply again')]);
  expect(warningsAt(GIB)).toEqual([]);
});

test('a sparse file that is larger than its file system is warned of', () => {
  expect(sparseWarning(`${__dirname}/no/such.img`, 2 ** 50)).toContain('can grow by');
  expect([sparseWarning(`${__dirname}/such.img`, 4096), sparseWarning('/dev/none', 2 ** 50)]).toEqual([
    undefined,
    undefined,
  ]);
});

test('one of two disks is not replaced under a Primary that needs both copies', () => {
  const tiebreaker = node.slice(2);
  const two = newCluster(
    { ...nothing, name: 'r0', node: node.slice(0, 2), tiebreaker, disk: ['/d'] },
    numbers,
    '/etc',
  );
  const others = { b: { ...good, changesDisk: true }, c: { ...good, isUpToDate: false, hasData: false } };
  expect(order(two, { a: primary, ...others })).toContain('set-up b');
  expect(() => order(two, { a: { ...primary, redundancy: 2 }, ...others })).toThrow(
    /would lose quorum.*quorum-minimum-redundancy is 2/,
  );
});

test('blank disks are not declared UpToDate while a node remembers the resource', () => {
  const lost = { ...fresh, isInstalled: true, hasLostDisk: true };
  expect(() => order(three, { a: fresh, b: lost, c: fresh })).toThrow('Missing or blank: /d on b.');
  expect(order(three, { a: good, b: lost, c: good })).toContain('set-up b');
});

test('a new disk may not have larger sectors than the data can be used with', () => {
  const plan = (largestUsable: number): string =>
    order(four, {
      a: { ...good, sectors: { largestUsable } },
      b: good,
      c: good,
      d: { ...fresh, sectors: { ofNewDisk: 4096 } },
    });
  expect(() => plan(512)).toThrow('the new disk of d has sectors of 4096 bytes');
  expect(plan(4096)).toContain('set-up d');
});

test('a disk is overwritten only after the one with the data is attached', () => {
  const wiped = { ...fresh, changes: [{ text: 'overwrite', destroysData: true }] };
  expect(order(three, { a: { ...fresh, becomesSource: true }, b: wiped, c: fresh })).toMatch(
    /^set-up c, set-up a, set-up b/,
  );
});

test('removals may leave a single node, and a new resource needs two', () => {
  expect(changedCluster({ ...nothing, remove: ['a', 'c'] }, three).nodes.map(({ name }) => name)).toEqual([
    'b',
  ]);
  expect(() =>
    newCluster({ ...nothing, name: 'r0', node: node.slice(2), disk: ['/d'] }, numbers, '/etc'),
  ).toThrow('at least two');
});
