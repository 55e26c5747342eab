/** Stored votes on real daemons: what they prevent, and what they must not. */
import fs from 'node:fs';
import path from 'node:path';
import { LabUser } from '../e2e/lab-user';
import { until } from '../until';
import { untilWhySays } from '../e2e/why-here';

const LIMIT = 300_000;
const DISKS = ['alpha', 'beta'] as const;
const ALL = [...DISKS, 'gamma'] as const;
const OPTIONS = [
  'quorum=majority',
  'auto-promote=no',
  'on-no-quorum=suspend-io',
  'ping-int=1',
  'ping-timeout=20',
  'connect-int=1',
];

let user: LabUser;
let directory: string;
beforeEach(() => (user = new LabUser()));
afterEach(async () => {
  await user.must('down');
  await user.leave();
}, LIMIT);

const on = (host: string, script: string): Promise<string> =>
  user.must('exec', host, '--', 'sh', '-ec', script);
const onEach = (hosts: readonly string[], script: string): Promise<unknown> =>
  Promise.all(hosts.map((host) => on(host, script)));
const io = (action: 'read' | 'write', pattern: number): string =>
  `qemu-io -f raw -c '${action} -P ${pattern} 0 4k' -c flush "$UDRBD_DEVICE"`;
const asPrimary = (script: string): string => `drbdadm primary r0; ${script}; drbdadm secondary r0`;
const votesOf = (host: string): string => path.join(directory, host, 'run/lib/votes');
const diskOf = (host: string): string => path.join(directory, host, 'disk');
const why = async (host: string): Promise<string> =>
  (await user.attempt('exec', host, '--', 'drbdadm', 'why', 'r0')).text.replace(/\s+/g, ' ');
const untilWhy = (host: string, text: RegExp): Promise<void> => untilWhySays(user, host, 'r0', text);

async function up(...layout: readonly string[]): Promise<void> {
  await user.must('up', '--size', '8M', ...layout, ...OPTIONS.flatMap((option) => ['--option', option]));
  directory = /^\/.*/m.exec(await on('alpha', 'echo "$UDRBD_LAB"'))?.[0] ?? '';
}
/** gamma's vote is then for a UUID that the disks did not have before. */
async function writeUnderNewUuid(pattern: number): Promise<void> {
  const before = fs.readFileSync(`${votesOf('gamma')}/r0.0.vote`, 'utf8').match(/[0-9A-F]{15}/)?.[0];
  await on('alpha', 'drbdadm primary r0');
  await on('beta', 'drbdadm down r0');
  await on('alpha', io('write', pattern));
  await on('beta', 'drbdadm up r0');
  await user.until('connection=Connected', 'beta.disk=UpToDate');
  await on('alpha', 'drbdadm secondary r0');
  expect(fs.readFileSync(`${votesOf('gamma')}/r0.0.vote`, 'utf8')).not.toContain(before);
}

test(
  'a node that restarts without its disk gives no quorum to a disk that lacks its writes',
  async () => {
    await up('--hosts', '2', '--clients', '1');
    await on('alpha', `drbdadm primary r0; ${io('write', 1)}`);
    await user.must('power-off', 'beta');
    await until('alpha has asked gamma about beta', async () =>
      /Connected -> [^]*Committing cluster-wide state change/.test(user.log('alpha')),
    );
    await user.must('cut', 'alpha', 'gamma');
    await user.until('alpha.gamma.connection=Connecting');
    await on('alpha', `timeout 60 ${io('write', 2)}`);
    await user.must('power-off', 'alpha');
    await user.must('heal');
    await user.must('disk', 'alpha', 'fail-reads');
    await user.must('start', 'beta');
    expect((await user.attempt('start', 'alpha')).code).not.toBe(0);
    await on('alpha', 'drbdadm adjust --skip-disk r0');

    await untilWhy('alpha', /beta answers, but the connection is refused/);
    expect((await user.attempt('exec', 'beta', '--', 'drbdadm', 'primary', 'r0')).code).not.toBe(0);

    await user.must('disk', 'alpha', 'mend');
    await on('alpha', 'drbdadm adjust r0');
    await user.until('connection=Connected', 'beta.disk=UpToDate');
    await on('beta', asPrimary(io('read', 2)));
  },
  LIMIT,
);

test(
  'a disk without quorum of its own votes for a diskless Primary that has regained quorum',
  async () => {
    await up('--hosts', '3', '--clients', '1');
    await on('delta', `drbdadm primary r0; ${io('write', 1)}`);
    await user.must('power-off', 'gamma');
    await user.must('cut', 'alpha', 'beta');
    await user.must('cut', 'delta', 'beta');
    await user.must('cut', 'delta', 'alpha');
    await user.until(
      'delta.connection=Connecting',
      'alpha.connection=Connecting',
      'beta.connection=Connecting',
    );
    for (const host of DISKS) {
      await user.must('heal', 'delta', host);
      await user.until(`delta.${host}.connection=Connected`);
    }
    await on('delta', `timeout 60 ${io('write', 2)}`);
    for (const host of ['alpha', 'beta', 'delta']) await user.must('power-off', host);
    await user.must('disk', 'alpha', 'fail-reads');
    await user.must('start', 'gamma');
    expect((await user.attempt('start', 'alpha')).code).not.toBe(0);
    await on('alpha', 'drbdadm adjust --skip-disk r0');

    await untilWhy('alpha', /gamma answers, but the connection is refused/);
    expect((await user.attempt('exec', 'gamma', '--', 'drbdadm', 'primary', 'r0')).code).not.toBe(0);
  },
  LIMIT,
);

test(
  'a sync target is not promoted on the older data of its source with the vote of a newer disk',
  async () => {
    await up('--hosts', '5');
    await on('alpha', `drbdadm primary r0; ${io('write', 1)}`);
    // The Primary is cut last: otherwise the others may have time to outdate these two.
    for (const host of ALL.toReversed())
      for (const lost of ['delta', 'epsilon']) await user.must('cut', host, lost);
    await on('alpha', `timeout 60 ${io('write', 2)}`);
    for (const host of DISKS) await user.must('power-off', host);
    await user.until('gamma.alpha.connection=Connecting', 'gamma.beta.connection=Connecting');
    await user.until('gamma.disk=UpToDate', 'delta.disk=UpToDate', 'epsilon.disk=UpToDate');
    await on('delta', 'drbdadm pause-sync r0; drbdadm invalidate r0');
    await user.must('heal', 'gamma', 'delta');
    await user.until('delta.gamma.connection=Connected');

    const refusal = await user.attempt('exec', 'delta', '--', 'drbdadm', 'primary', 'r0');
    expect(refusal.text).toContain('Multiple UpToDate peers have different current UUIDs');

    await on('delta', 'drbdadm resume-sync r0');
    await user.until('delta.disk=UpToDate');
    await on('delta', asPrimary(io('read', 2)));
  },
  LIMIT,
);

test(
  'a damaged vote helps no older disk to quorum, and holds up no cluster that is whole',
  async () => {
    const damage = (host: string): void => fs.writeFileSync(`${votesOf(host)}/r0.0.vote`, '{"resource":"r');
    await up('--hosts', '3');
    await on('alpha', `drbdadm primary r0; ${io('write', 1)}`);
    await user.must('power-off', 'gamma');
    await on('alpha', `timeout 60 ${io('write', 2)}`);
    await user.must('power-off', 'beta');
    await user.must('power-off', 'alpha');
    damage('beta');
    await user.must('disk', 'beta', 'fail-reads');
    await user.must('start', 'gamma');
    expect((await user.attempt('start', 'beta')).code).not.toBe(0);
    await on('beta', 'drbdadm adjust --skip-disk r0');
    await untilWhy('beta', /gamma answers, but the connection is refused/);

    await user.must('disk', 'beta', 'mend');
    await on('beta', 'drbdadm adjust r0');
    await user.must('start', 'alpha');
    await user.until('connection=Connected', 'disk=UpToDate');
    for (const host of ALL) await user.must('power-off', host);
    ALL.forEach(damage);
    for (const host of ALL) await user.must('start', host);
    await user.until('connection=Connected', 'disk=UpToDate');
    await on('gamma', asPrimary(io('read', 2)));
    expect(await why('gamma')).not.toMatch(/vote/);
  },
  LIMIT,
);

test(
  'votes hold up neither a rollback of all disks, nor a resource that is made anew, and follow a new name',
  async () => {
    await up('--hosts', '2', '--clients', '1');
    await on('alpha', asPrimary(io('write', 1)));
    await onEach(DISKS, 'drbdadm down r0');
    for (const host of DISKS) fs.copyFileSync(diskOf(host), `${diskOf(host)}.snapshot`);
    await onEach(DISKS, 'drbdadm up r0');
    await user.until('connection=Connected', 'alpha.disk=UpToDate', 'beta.disk=UpToDate');
    await writeUnderNewUuid(2);

    await onEach(ALL, 'drbdadm down r0');
    for (const host of DISKS) fs.copyFileSync(`${diskOf(host)}.snapshot`, diskOf(host));
    await onEach(ALL, 'drbdadm up r0');
    await user.until('connection=Connected', 'alpha.disk=UpToDate', 'beta.disk=UpToDate');
    await on('beta', asPrimary(`${io('read', 1)}; ${io('write', 3)}`));

    await onEach(ALL, 'drbdadm down r0');
    await on('alpha', 'drbdadm wipe-md --force r0');
    expect(DISKS.map((host) => fs.readdirSync(votesOf(host)))).toEqual([[], ['r0.0.position', 'r0.0.vote']]);
    await onEach(DISKS, 'drbdadm create-md --force r0');
    await onEach(ALL, 'drbdadm up r0');
    await user.until('connection=Connected');
    await on('alpha', 'drbdadm new-current-uuid --clear-bitmap r0/0');
    await user.until('alpha.disk=UpToDate', 'beta.disk=UpToDate');
    await on('gamma', asPrimary(io('write', 4)));

    await on('alpha', 'drbdadm primary r0; drbdsetup rename-resource r0 r1');
    const before = fs.readFileSync(`${votesOf('alpha')}/r1.0.vote`, 'utf8');
    await on('beta', 'drbdadm down r0');
    await on('alpha', io('write', 5));
    expect(fs.readdirSync(votesOf('alpha')).filter((name) => !name.startsWith('r1.0.position'))).toEqual([
      'r1.0.vote',
    ]);
    expect(fs.readFileSync(`${votesOf('alpha')}/r1.0.vote`, 'utf8')).not.toBe(before);
  },
  LIMIT,
);

test(
  'a node with a bad folder stays away until it can store its vote, and a blank disk waits for the command that `why` prints',
  async () => {
    await up('--hosts', '3');
    fs.rmSync(votesOf('alpha'), { recursive: true, force: true });
    fs.writeFileSync(votesOf('alpha'), 'no folder');
    await on('alpha', 'drbdadm primary r0');
    await user.must('kill', 'gamma');
    const written = on('alpha', `${io('write', 1)}; drbdadm secondary r0`);
    await untilWhy('alpha', /its vote for quorum is not stored.*votes cannot be written/);
    await user.until('beta.alpha.connection=Connecting');
    expect(user.log('alpha').match(/The vote cannot be stored/g)).toHaveLength(1);
    fs.rmSync(votesOf('alpha'));
    await written;
    expect(fs.existsSync(`${votesOf('alpha')}/r0.0.vote`)).toBe(true);
    await user.until('alpha.disk=UpToDate', 'beta.disk=UpToDate');

    await onEach(DISKS, 'drbdadm down r0');
    await on('beta', 'drbdadm wipe-md --force r0; drbdadm create-md --force r0');
    expect(fs.readdirSync(votesOf('beta'))).toEqual([]);
    await onEach(DISKS, 'drbdadm up r0');
    const command = 'drbdadm primary --force r0 && drbdadm secondary r0';
    await untilWhy(
      'beta',
      new RegExp(`its blank disk gives alpha no quorum.*gamma may have newer data.*alpha.*${command}`),
    );
    expect((await user.attempt('exec', 'alpha', '--', 'drbdadm', 'primary', 'r0')).code).not.toBe(0);
    await on('alpha', command);
    await user.until('beta.disk=UpToDate');
    await on('beta', asPrimary(io('read', 1)));
  },
  LIMIT,
);
