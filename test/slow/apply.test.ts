/** `apply` and `remove` on hosts of this machine. */
import { spawn } from 'node:child_process';
import fs from 'node:fs';
import { isRelease, sample } from '../depth';
import { IMPOSSIBLE } from '../setup/hand-edits';
import { type Machines } from '../setup/machines';
import { machinesWithSsh, typed } from '../setup/over-ssh';
import { until } from '../until';

let machines: Machines;
beforeEach(async () => {
  machines = await machinesWithSsh();
});
afterEach(() => machines.destroy());

const udrbd = (line: string): Promise<string> => machines.must('a', 'env', ...typed(line));
async function refusal(line: string): Promise<string> {
  const { status, output } = await machines.on('a', 'sh', '-c', 'env "$@" </dev/null', 'sh', ...typed(line));
  expect([status, output]).toEqual([1, expect.stringContaining('udrbd: ')]);
  return output;
}
async function change(words: string): Promise<string> {
  await udrbd(`init --from r0 ${words}`);
  return udrbd('apply --yes r0.res');
}
const has = (name: string): boolean => fs.existsSync(machines.file(name));

test('nothing changes before all nodes are ready and the user agrees; a cut run is finished by the next', async () => {
  await machines.init('abc', '--size=16M');
  await machines.must('b', 'mkfs.ext4', '-q', 'b.img', '8M');
  await machines.must('c', 'mkfs.ext4', '-q', 'c.img', '8M');
  expect(await refusal('apply --yes r0.res')).toMatch(/b: .*\(ext4\)[^]*c: .*\(ext4\)/);
  expect(await refusal('apply --data-on=b r0.res')).toMatch(/c +DESTROYS DATA: overwrite[^]*give --yes/);
  expect(['a', 'b', 'c', 'a.img'].filter(has)).toEqual([]);

  fs.writeFileSync(machines.file('b.cut'), 'set-up');
  expect(await refusal('apply --yes --data-on=b r0.res')).toContain('again to continue');
  fs.rmSync(machines.file('b.cut'));
  expect(await udrbd('apply --yes --data-on=b r0.res')).toContain('r0 is ready');
  await machines.must('a', 'cmp', '-n', '8M', 'b.img', 'c.img');
  expect(await udrbd('apply r0')).toContain('There is nothing to change.');

  await udrbd('remove --yes r0');
  expect(['a', 'b', 'c'].flatMap((host) => fs.readdirSync(machines.file(host, 'drbd.d')))).toEqual([]);
  await machines.must('a', 'e2fsck', '-n', 'a.img');
}, 240_000);

test('grown disks are equal, also after a run that was cut short, and no disk is Inconsistent meanwhile', async () => {
  await machines.init('abc', '--size=16M', '--thin');
  await udrbd('apply --yes r0.res');
  await machines.must('a', 'drbdadm', 'primary', 'r0');
  const write = [
    '-f',
    'raw',
    '-c',
    'write -P 7 0 15M',
    `nbd+unix:///?socket=${machines.file('run-a/drbd0.sock')}`,
  ];
  await machines.must('a', 'qemu-io', ...write);
  // As a logical volume grows into what others have left.
  fs.appendFileSync(machines.disk('a'), Buffer.alloc(16 << 20, 'a'));
  fs.appendFileSync(machines.disk('b'), Buffer.alloc(24 << 20, 'b'));
  await udrbd('init --from r0 --size=32M');
  fs.writeFileSync(machines.file('c.cut'), 'grow-disk');
  expect(await refusal('apply --yes r0.res')).toContain('again to continue');
  fs.rmSync(machines.file('c.cut'));
  await udrbd('apply --yes r0.res');

  const [, kib] = /size:(32\d\d\d) /.exec(await machines.must('b', 'drbdsetup', 'status', '-vs')) ?? [];
  const expected = Buffer.alloc(Number(kib) * 1024).fill(7, 0, 15 << 20);
  for (const host of 'abc') {
    expect(expected.compare(fs.readFileSync(machines.disk(host)), 0, expected.length)).toBe(0);
    const log = fs.readFileSync(machines.file(`run-${host}/drbdd.log`), 'utf8');
    expect(log).not.toContain('UpToDate -> Inconsistent');
  }
  expect(fs.statSync(machines.disk('c')).blocks * 512).toBeLessThan(20 << 20);
  expect(await udrbd('apply r0')).toContain('There is nothing to change.');
}, 240_000);

test('a node that was off catches up on a larger size', async () => {
  await machines.init('ab', `--tiebreaker=c=${machines.address('c')}`, '--size=16M');
  await udrbd('apply --yes r0.res');
  await machines.must('a', 'drbdadm', 'primary', 'r0');
  await machines.must('b', 'drbdadm', 'down', 'r0');
  expect(await refusal('apply --yes --data-on=b r0')).toContain('would be synced from a');
  fs.writeFileSync(machines.file('b.off'), '');
  await udrbd('init --from r0 --size=32M');
  expect(await refusal('apply --yes r0.res')).toContain('--without b');
  expect(await udrbd('apply --yes --without=b r0.res')).toMatch(/a +set size[^]*grows only when every node/);
  fs.rmSync(machines.file('b.off'));
  await udrbd('apply --yes r0.res');
  expect(await machines.must('b', 'drbdsetup', 'status', '-vs')).toMatch(/size:32\d\d\d /);
  expect(await change(`--disk=b=${machines.disk('other')}`)).toContain('b: + drbdadm detach r0');
  await udrbd('remove --yes --delete-data r0');
  expect(['a.img', 'b.img', 'other.img'].filter(has)).toEqual(['b.img']);
}, 240_000);

test('a rival waits for the lock of a run, which a kill does not leave behind; stale files and edits are refused', async () => {
  await machines.init('ab', '--size=16M');
  await udrbd('apply --yes r0.res');
  await udrbd('init --from r0 --size=24M --output=rival/r0.res');
  await udrbd('init --from r0 --option=max-buffers=8000');
  expect(await refusal('init --from r0 --scrub')).toMatch(/max-buffers 8000[^]*udrbd apply r0.res/);

  const asking = spawn('env', typed('apply rival/r0.res'), {
    env: machines.environment('a'),
    cwd: machines.folder,
  });
  let said = '';
  asking.stderr.on('data', (more: Buffer) => (said += more.toString()));
  await until('it asks', () => said.includes('Type yes'));
  const waiting = udrbd('apply --yes r0.res');
  expect(await udrbd('apply --dry-run r0.res')).toMatch(/all +set net: max-buffers 8000\n/);
  expect(await machines.must('b', 'drbdsetup', 'show')).not.toContain('max-buffers');
  asking.kill('SIGKILL');
  expect(await waiting).not.toMatch(/title|logout/);
  expect(await refusal('apply --yes rival/r0.res')).toContain('udrbd init --from r0');

  await machines.must('b', 'sed', '-i', 's/8000;/9000; # mine/', 'b/drbd.d/r0.res');
  expect(await refusal('apply --yes r0')).toContain("run 'udrbd apply r0' on b");
  expect(await machines.must('b', 'env', ...typed('apply --yes r0'))).toContain('max-buffers 8000 -> 9000');
  expect(fs.readFileSync(machines.file('a/drbd.d/r0.res'), 'utf8')).toContain('9000; # mine');
}, 240_000);

test('a hand edit that apply cannot make is refused, and remove goes by what runs', async () => {
  await machines.init('abc', '--size=16M', '--minor=0');
  await udrbd('apply --yes r0.res');
  const text = fs.readFileSync(machines.file('r0.res'), 'utf8');
  for (const [edit, why] of sample(Object.values(IMPOSSIBLE), 4)) {
    fs.writeFileSync(machines.file('edited.res'), edit(text, 'c'));
    expect(await refusal('apply --yes edited.res')).toMatch(why);
  }
  for (const [edited, why] of [
    [text.replace('disk-timeout', 'size 8M; $&'), "'size 8M' can cut off data"],
    [text.replace('# udrbd: size', '# udrbd: activity-log 320K\n$&'), "activity-log' cannot be changed"],
    [text.replace(`${machines.address('b')}:`, `${machines.address('c')}:`), 'b and c the same address'],
    [text.replaceAll('"c"', '"d"').replace('c.img', 'd.img'), '--remove c'],
  ] as const) {
    fs.writeFileSync(machines.file('edited.res'), edited);
    expect(await refusal('apply --yes edited.res')).toContain(why);
  }
  expect(await refusal('init --from r0 --option=size=8M')).toContain('--size SIZE');
  fs.writeFileSync(machines.file('edited.res'), text.replace('disk-timeout', 'size 8M; $&'));
  expect(await machines.refusal('a', 'edited.res')).toContain('can cut off data');
  for (const host of 'abc') expect(fs.readFileSync(machines.file(host, 'drbd.d/r0.res'), 'utf8')).toBe(text);

  // The same edit in every installed file differs from none of them.
  const install = (content: string): void => {
    for (const host of 'abc') fs.writeFileSync(machines.file(host, 'drbd.d/r0.res'), content);
  };
  install(IMPOSSIBLE['a deleted node'][0](text, 'c'));
  expect(await refusal('apply --yes r0')).toContain('--remove c');
  install(text.replace(`${machines.address('b')}:`, `${machines.address('d')}:`));
  expect(await refusal('apply --yes r0')).toContain(`--node b=${machines.address('d')}`);
  install(text);

  await machines.init('abc', '--size=16M', '--output=fresh/r0.res');
  expect(await refusal('remove --yes fresh/r0.res')).toContain("run 'udrbd remove r0' there");
  await machines.must('c', 'drbdadm', 'primary', 'r0');
  expect(await udrbd('remove --dry-run --without=c r0')).toContain(
    'c is not off: it is connected, and Primary',
  );
  await machines.must('b', 'sh', '-ec', 'echo mine >other.img; sed -i s/b.img/other.img/ b/drbd.d/r0.res');
  expect(await refusal('remove --yes --delete-data r0')).toMatch(/b: r0 runs with the disk .*b\.img/);
  await machines.must('b', 'drbdsetup', 'down', 'r0');
  // Never applied: it has lost c, and has a node that does not exist.
  fs.writeFileSync(machines.file('d.off'), '');
  fs.writeFileSync(machines.file('edited.res'), text.replaceAll('"c"', '"d"'));
  expect(await udrbd('remove --yes --delete-data edited.res')).toContain('removed from a, b and c');
  expect(['a.img', 'b.img', 'c.img', 'other.img'].filter(has)).toEqual(['b.img', 'other.img']);
}, 600_000);

test('apply and remove fail if their steps succeed and a node is not as it should be', async () => {
  await machines.init('ab', '--size=16M');
  await udrbd('apply --yes r0.res');
  await udrbd('init --from r0 --option=max-buffers=8000');
  fs.writeFileSync(machines.file('b.lost'), 'set-up');
  expect(await refusal('apply --yes r0.res')).toMatch(
    /all steps are done, but r0 is not yet as its file says[^]*b +set net: max-buffers 8000/,
  );
  fs.writeFileSync(machines.file('b.lost'), 'remove');
  await udrbd('apply --yes r0.res');
  expect(await refusal('remove --yes r0.res')).toMatch(/are done, but:\n +b: it still has the resource/);
  fs.rmSync(machines.file('b.lost'));
  expect(await udrbd('remove --yes r0.res')).toContain('r0 is removed from b.');
}, 240_000);

test('a moved disk and a cut-off file of a running node are named by apply and by why', async () => {
  await machines.init('ab', '--size=16M');
  await udrbd('apply --yes r0.res');
  // The daemon would detach a deleted one by itself.
  fs.renameSync(machines.disk('b'), machines.file('moved.img'));
  expect(await refusal('apply --yes r0')).toMatch(/b: .*no longer exists.*drbdadm detach r0/);
  fs.truncateSync(machines.file('b/drbd.d/r0.res'), fs.statSync(machines.file('r0.res')).size - 20);
  expect(await refusal('apply --yes r0')).toContain("such as another node's");
  expect(await machines.must('b', 'drbdadm', 'why', 'r0')).toMatch(/Parse\s+error[^]*no\s+longer\s+exists/);
  fs.copyFileSync(machines.file('r0.res'), machines.file('b/drbd.d/r0.res'));
  await machines.must('b', 'drbdadm', 'detach', 'r0');
  expect(await udrbd('apply --yes r0')).toMatch(/b +create \S+b.img[^]*b +get all data/);
  await machines.untilUpToDate('b', 2);
}, 240_000);

test('a node with another format of messages is named with the upgrade, and nothing changes', async () => {
  const answer = `echo '{"format":1,"error":"unknown format"}'`;
  await machines.init('ab', '--size=16M');
  fs.writeFileSync(machines.file('earlier'), `#!/bin/sh\n${answer}\n`, { mode: 0o755 });
  machines.settings = { UDRBD_REMOTE_UDRBD: './earlier' };
  expect(await refusal('apply --yes r0.res')).toMatch(
    /b: it has a version of udrbd that cannot.*apt install/,
  );
  expect(['a', 'b', 'a.img'].filter(has)).toEqual([]);
});

(isRelease ? test : test.skip)(
  'the lock of a run that gives no sign of life lapses, and that run changes nothing when it wakes up',
  async () => {
    await machines.init('ab', '--size=16M');
    await udrbd('apply --yes r0.res');
    await udrbd('init --from r0 --size=24M --output=late/r0.res');
    await udrbd('init --from r0 --option=max-buffers=8000');
    const late = spawn('env', typed('apply late/r0.res'), {
      env: machines.environment('a'),
      cwd: machines.folder,
    });
    const ended = new Promise((resolve) => late.on('close', resolve));
    let said = '';
    late.stderr.on('data', (more: Buffer) => (said += more.toString()));
    try {
      await until('it asks', () => said.includes('Type yes'));
      late.kill('SIGSTOP');
      const isDone = async (): Promise<boolean> => {
        const { status, output } = await machines.on('b', 'env', ...typed('apply --yes r0.res'));
        if (status !== 0) expect(output).toContain("'udrbd apply late/r0.res' on a");
        return status === 0;
      };
      await until('the lock has lapsed', isDone, 300_000);
    } finally {
      late.kill('SIGCONT');
      late.stdin.end('yes\n');
    }
    expect([await ended, said]).toEqual([1, expect.stringContaining('lost its lock')]);
    expect(await udrbd('apply r0.res')).toContain('There is nothing to change.');
  },
  600_000,
);

const forRelease = isRelease && process.geteuid?.() === 0 ? test : test.skip;

forRelease(
  'TLS is turned on under a Primary, and a reinstalled node gets all its resources back',
  async () => {
    // Typed on x, which is no node; each node sees its own folder where x has its certificates.
    const onX = (line: string): Promise<string> => machines.must('x', 'env', ...typed(line));
    fs.mkdirSync(machines.file('x/drbd.d'), { recursive: true });
    await machines.init('ab', `--tiebreaker=c=${machines.address('c')}`, '--size=16M');
    await onX('apply --yes r0.res');
    await machines.must('a', 'drbdadm', 'primary', 'r0');
    const log = (): string => fs.readFileSync(machines.file('run-a/drbdd.log'), 'utf8');
    const before = log().length;
    await onX('init --from r0.res --tls');
    fs.writeFileSync(machines.file('a.cut'), 'switch-tls');
    await expect(onX('apply --yes r0.res')).rejects.toThrow('again to continue');
    fs.rmSync(machines.file('a.cut'));
    expect(await onX('apply --yes r0.res')).toContain('one at a time, with TLS');
    expect(log().slice(before)).toContain('conn( Connected -> ');
    expect(log().slice(before)).not.toContain('quorum( yes -> no )');
    expect((await machines.must('b', 'drbdsetup', 'show')).match(/tls\s+yes/g)).toHaveLength(2);

    await onX(
      `init r1 --from r0.res --size=16M --disk=a=${machines.disk('a1')} --disk=b=${machines.disk('b1')}`,
    );
    await onX('apply --yes r1.res');
    await machines.must('b', 'sh', '-ec', 'drbdsetup down all; rm b/drbd.conf b/drbd.d/* b.img b1.img');
    expect(await machines.must('a', 'env', 'UDRBD_SSH=./ssh', 'drbdadm', 'why', '--cluster', 'r1')).toContain(
      'udrbd apply r1',
    );
    // As on a node: without the files that init has written.
    await machines.must('x', 'sh', '-ec', 'cp a/drbd.d/*.res x/drbd.d; cp a/drbd.conf x');
    expect(await onX('apply --yes r1')).toMatch(/r0 here +make a new authority/);
    await machines.untilUpToDate('b', 4);
    expect(await onX('apply r0')).toContain('There is nothing to change.');
  },
  240_000,
);
