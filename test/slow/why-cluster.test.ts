/** `why --cluster`, `udrbd report` and `why --from` on real daemons; the plans are typed into a shell as they are printed. */
import fs from 'node:fs';
import path from 'node:path';
import { until } from '../until';
import { Cluster } from '../e2e/cluster';

const MiB = 1024 * 1024;
const NAMES = ['alpha', 'beta', 'gamma'];
const SECRET = 'not-for-everybody-0123';
let cluster: Cluster;
const file = (name: string): string => path.join(cluster.lab.directory, name);
const drbdadm = (index: number, ...words: readonly string[]): Promise<string> =>
  cluster.run(index, 'drbdadm', ...words);
const flat = (text: string): string => text.replaceAll(/\s+/g, ' ');

beforeAll(async () => {
  cluster = await Cluster.ready(3);
  const net = `net { connect-int 1; cram-hmac-alg sha256; shared-secret "${SECRET}"; }`;
  cluster.editConfig(/^resource /m, `common { ${net} }\nresource `);
  for (const index of [0, 1, 2]) await drbdadm(index, 'adjust', 'r0');
  await untilWell();
});
afterAll(() => cluster.destroy());

const untilWell = (): Promise<void> =>
  until(
    'all is well',
    async () => (await cluster.ask(0, 'drbdadm', 'why', '--cluster', '--check', 'r0')).exitCode === 0,
  );
async function untilWhy(index: number, wanted: RegExp, ...flags: readonly string[]): Promise<string> {
  let last = '';
  await until(
    () => `${wanted.source} in: ${last}`,
    async () => wanted.test(flat((last = await drbdadm(index, 'why', ...flags, 'r0')))),
  );
  return last;
}

/** Plan after plan. A step that fails because the hosts have moved on ends its plan, as the text says. */
async function followPlans(...flags: readonly string[]): Promise<void> {
  let text = '';
  await until(
    () => `no plan is left: ${text}`,
    async () => {
      text = await drbdadm(0, 'why', '--cluster', ...flags, 'r0');
      for (const [, host = '', command = ''] of text.matchAll(/^ +\d+\. on (\w+):\n(?:.*\n)*? {4}\$ (.*)$/gm))
        if ((await cluster.ask(NAMES.indexOf(host), 'sh', '-c', command)).exitCode !== 0) break;
      return text.includes('all is as it should be');
    },
  );
}

async function write(index: number, fill: number): Promise<void> {
  await cluster.write(index, 0, Buffer.alloc(4096, fill));
}
const firstBytes = (): readonly (number | undefined)[] =>
  cluster.lab.hosts.map(({ disk }) => fs.readFileSync(disk)[0]);

describe('gamma in a split brain with alpha and beta', () => {
  beforeAll(async () => {
    await drbdadm(2, 'disconnect', 'r0');
    await write(2, 2);
    await write(0, 1);
    await drbdadm(2, 'connect', 'r0');
    await untilWhy(2, /split brain with alpha and beta/);
  });

  test('the overviews name it', async () => {
    expect(await drbdadm(2, 'status', '--short')).toMatch(/split brain with alpha and beta/);
    const { exitCode, stderr } = await cluster.ask(0, 'udrbd', 'lab', 'status', '--check');
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringContaining('gamma: r0: split brain with alpha and beta'),
    ]);
  });

  test('JSON and exit codes', async () => {
    const { exitCode, stdout } = await cluster.ask(1, 'drbdadm', 'why', '--cluster', '--json', '--check');
    const { status, resources } = JSON.parse(stdout);
    expect([exitCode, status]).toEqual([2, 'critical']);
    expect(resources[0].plan.at(-1)).toMatchObject({
      host: 'gamma',
      loses: expect.stringMatching(/^all writes on gamma/),
    });
    expect(JSON.parse(await drbdadm(2, 'why', '--json', 'r0')).resources[0].hosts[0].findings[0].id).toBe(
      'split-brain',
    );
    expect(await cluster.ask(0, 'drbdadm', 'why', '--check', 'r9')).toMatchObject({ exitCode: 3 });
  });

  test.each([
    ['--keep=gama', "'gama' is not one of the hosts alpha, beta and gamma.\n"],
    ['--gone=beta', 'beta is not gone: it answers for r0.\n'],
  ])('%s is refused', async (flag, stderr) => {
    expect(await cluster.ask(0, 'drbdadm', 'why', '--cluster', flag, 'r0')).toMatchObject({
      exitCode: 1,
      stderr,
    });
  });

  test('over ssh; a host that does not answer keeps all data', async () => {
    const script = `shift; [ "$1" != "$DOWN" ] || { echo 'ssh: No route to host' >&2; exit 255; }
echo 'Welcome'; exec udrbd lab exec --dir '${cluster.lab.directory}' "$1" -- sh -c "$2"`;
    fs.writeFileSync(file('ssh'), `#!/bin/sh\n${script}\n`, { mode: 0o700 });
    const overSsh = async (down: string): Promise<string> =>
      flat(
        await cluster.run(
          0,
          'env',
          'UDRBD_LAB=',
          `UDRBD_SSH=${file('ssh')}`,
          `DOWN=${down}`,
          'drbdadm',
          'why',
          '--cluster',
          'r0',
        ),
      );
    expect(await overSsh('')).toMatch(/^r0 on alpha, beta, gamma:.*LOST: all writes on gamma/);
    const partial = await overSsh('beta');
    expect(partial).toMatch(
      /beta could not be asked \(ssh: No route to host\), so the state of its data is unknown/,
    );
    expect(partial).not.toMatch(/LOST|discard-my-data/);
  });

  test('from reports, which hold no secret', async () => {
    const archives = NAMES.map((name) => file(`${name}.tar.gz`));
    for (const [index, archive] of archives.entries()) await cluster.run(index, 'udrbd', 'report', archive);
    const unpacked = await cluster.run(0, 'tar', '-xzOf', archives[0] ?? '');
    expect(unpacked).toMatch(/shared-secret\s+"\(removed\)"/);
    expect(unpacked).not.toContain(SECRET);
    expect(flat(await drbdadm(0, 'why', '--from', ...archives))).toMatch(
      /LOST: all writes on gamma.*How it came about:.* alpha .* gamma /,
    );
    expect(await drbdadm(0, 'why', '--from', ...archives.slice(1))).not.toMatch(/LOST/);
    expect((await cluster.ask(0, 'udrbd', 'report', archives[0] ?? '')).stderr).toMatch(
      /^udrbd: The report cannot be written: EEXIST/,
    );
  });

  test('--keep lets the minority win', async () => {
    await followPlans('--keep=gamma');
    expect(firstBytes()).toEqual([2, 2, 2]);
  });
});

test('the newest data on a host that is down, an older disk detached, a new disk without meta-data', async () => {
  await drbdadm(1, 'detach', 'r0');
  await drbdadm(2, 'down', 'r0');
  await write(0, 3);
  await until('alpha is down', async () => (await cluster.ask(0, 'drbdadm', 'down', 'r0')).exitCode === 0);
  for (const size of [0, 16 * MiB]) fs.truncateSync(cluster.host(2).disk, size);
  const first = flat(await drbdadm(1, 'why', '--cluster', 'r0'));
  expect(first).toMatch(/The newest data generation is on alpha\./);
  expect(first).not.toMatch(/LOST/);
  await followPlans();
  expect(firstBytes()).toEqual([3, 3, 3]);
});

test('an option that runs otherwise than configured is noted', async () => {
  await cluster.run(0, 'drbdsetup', 'resource-options', 'r0', '--quorum=majority', '--auto-promote=no');
  await untilWhy(0, /The resource runs with auto-promote \(no, not yes\) and quorum \(majority, not off\)/);
  await drbdadm(0, 'adjust', 'r0');
  await untilWhy(0, /all is as it should be/);
});

test.each([
  ['undoes it', [], false],
  ['follows it with --keep', ['--keep', 'alpha'], true],
])('a shrink that a host has missed is named, and the plan %s', async (_, flags, staysShrunk) => {
  const sizes = (): Promise<readonly number[]> =>
    Promise.all(
      [0, 1, 2].map(async (index) =>
        Number(/"size": (\d+)/.exec(await cluster.run(index, 'drbdsetup', 'status', '--json', 'r0'))?.[1]),
      ),
    );
  const before = await sizes();
  await drbdadm(2, 'down', 'r0');
  await drbdadm(1, 'resize', '--size=8M', 'r0');
  await drbdadm(2, 'up', 'r0');
  const there = flat(await untilWhy(2, /missed a shrink on alpha.*missed a shrink on beta/));
  expect(there).toMatch(/shrunk to 8192 KiB on alpha.*resize --size=8192K r0.*--assume-peer-has-space/);
  expect(there).not.toMatch(/has room for/);
  // Which side refuses first is a race.
  await untilWhy(0, /(gamma missed a shrink|refused by gamma).*why --cluster/);
  await cluster.ask(0, 'drbdadm', 'resize', 'r0');
  expect(flat(await drbdadm(0, 'why', 'r0'))).not.toMatch(/connect all hosts/);
  expect(flat(await drbdadm(0, 'why', '--cluster', 'r0'))).not.toMatch(/make the disk|has room for/);
  await followPlans(...flags);
  expect(await sizes()).toEqual(staysShrunk ? [8192, 8192, 8192] : before);
  await drbdadm(0, 'adjust', 'r0');
  await untilWell();
});

test('a resize without effect says why: a host is missing, or its disk is not larger', async () => {
  const resize = async (): Promise<string> => (await cluster.ask(0, 'drbdadm', 'resize', 'r0')).stderr;
  expect(await resize()).not.toMatch(/unchanged/);
  await drbdadm(2, 'down', 'r0');
  for (const index of [0, 1]) fs.truncateSync(cluster.host(index).disk, 20 * MiB);
  expect(await resize()).toMatch(/The size is unchanged: a node with a disk is not connected/);
  await untilWhy(0, /has not grown.*A host with a disk was not connected/);
  await drbdadm(2, 'up', 'r0');
  await untilWell();
  expect(await resize()).toMatch(/The size is unchanged: a peer's disk is not larger/);
});

test('a new disk that is too small is named with both sizes', async () => {
  await drbdadm(2, 'down', 'r0');
  for (const size of [0, 15 * MiB]) fs.truncateSync(cluster.host(2).disk, size);
  await drbdadm(2, 'create-md', '--force', 'r0');
  await drbdadm(2, 'up', 'r0');
  await untilWhy(
    0,
    /First make the disk of gamma larger.*disk of gamma is too small: it has room for 15\d+ KiB, and the device's size is 16\d+ KiB/,
    '--cluster',
  );
});

test("a copy of another host's disk is attached by following the messages", async () => {
  for (const index of [0, 2]) await drbdadm(index, 'down', 'r0');
  fs.copyFileSync(cluster.host(0).disk, cluster.host(2).disk);
  const upAfter = async (edit: (dump: string) => string): Promise<string> => {
    await drbdadm(2, 'down', 'r0');
    await drbdadm(2, 'apply-al', 'r0');
    fs.writeFileSync(file('dump'), edit(await drbdadm(2, 'dump-md', 'r0')));
    await cluster.run(
      2,
      'drbdmeta',
      '--force',
      '0',
      'v09',
      cluster.host(2).disk,
      'internal',
      'restore-md',
      file('dump'),
    );
    return flat((await cluster.ask(2, 'drbdadm', 'up', 'r0')).stderr);
  };
  expect(await upAfter((dump) => dump)).toMatch(
    /write 'node-id 2;' in the dump, and swap the numbers of 'peer\[0\]' and 'peer\[2\]'/,
  );
  const halfWay = await upAfter((dump) => dump.replace('node-id 0;', 'node-id 2;'));
  expect(halfWay).toMatch(/swap the numbers of 'peer\[2\]'/);
  expect(halfWay).not.toMatch(/create-md/);
  expect(
    await upAfter((dump) => dump.replaceAll(/^peer\[([02])\]/gm, (_, id) => `peer[${2 - Number(id)}]`)),
  ).not.toMatch(/Failure/);
  await followPlans();
  expect(firstBytes()).toEqual([3, 3, 3]);
});
