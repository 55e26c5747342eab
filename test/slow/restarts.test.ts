/** What a reload keeps, when it is refused, and when I/O must fail after a crash. */
import fs from 'node:fs';
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';

const reloads = testWith('reloads', ['mkfs.ext4', 'fio']);
const crashes = testWith('crashes', ['mkfs.ext4'], oldKernel());

/** A busy machine must not look like a lost peer. */
const LAB = '--size 32M --option ping-timeout=100 --option socket-check-timeout=5';
const MOUNT = 'mkfs.ext4 -q $A && mount $A mnt && echo one >mnt/one && sync -f mnt';
const WRITE = 'echo two | dd of=mnt/two conv=fsync status=none';
const SHOW = 'on alpha drbdsetup show --show-defaults';

/** Runs `drbdsetup events2` on the hosts; the result ends it and gives what each has printed. */
async function follow(lab: DeviceLab, hosts: readonly string[]): Promise<() => Promise<string[]>> {
  const ends = hosts.map((host) =>
    lab.attempt(
      `on ${host} sh -c 'echo $$ >${host}.pid; UDRBD_RESIDENT=no exec drbdsetup events2' >${host}.events 2>&1`,
    ),
  );
  for (const host of hosts) await lab.untilSays(`cat ${host}.events`, /^exists -/m);
  return async () => {
    const texts = hosts.map((host) => fs.readFileSync(`${lab.folder}/${host}.events`, 'utf8'));
    await lab.sh(`kill $(cat ${hosts.map((host) => `${host}.pid`).join(' ')})`);
    await Promise.all(ends);
    return texts;
  };
}

const layouts = [
  ['two hosts', '--option c-max-rate=77M --option cram-hmac-alg=sha1 --option shared-secret=word', ['beta']],
  [
    'three hosts with quorum',
    '--hosts 3 --option quorum=majority --option on-no-quorum=io-error',
    ['beta', 'gamma'],
  ],
  ['two hosts with fencing', '--option fencing=resource-and-stonith', ['beta']],
] as const;
for (const [name, options, peers] of layouts)
  reloads(`${name}: a reload keeps process, configuration, role and followers, and no peer may promote`, () =>
    DeviceLab.run(`${LAB} --volumes 2 ${options}`, async (lab) => {
      await lab.sh(MOUNT);
      for (const peer of peers) await lab.untilSays(`on ${peer} drbdadm status`, /alpha role:Primary/);
      const [pid, shown] = [lab.daemon('alpha'), await lab.sh(SHOW)];
      const end = await follow(lab, ['alpha', ...peers]);
      for (const host of ['alpha', ...peers]) await lab.sh(`on ${host} drbdd --reload && ${WRITE}`);
      await lab.sh('on alpha drbdsetup new-resource later 0');
      await lab.untilSays('cat alpha.events', /create resource name:later/);
      const [own = '', ...others] = await end();
      await lab.sh('on alpha drbdsetup down later');
      expect(own).not.toMatch(/destroy|resource name:r0 role:Secondary|quorum:no/);
      // No peer has UpToDate data in the gap. The first to get them back has them from the Primary.
      for (const events of others)
        expect(events.split('may_promote:yes')[0]).toContain('promotion_score:0\n');
      expect([lab.daemon('alpha'), await lab.sh(SHOW)]).toEqual([pid, shown]);
      expect(lab.log('alpha').split('hands over')[1]).not.toMatch(/ fence-peer/);
      // It was promoted by the open, and still knows that.
      await lab.sh('umount mnt');
      await lab.untilSays('on alpha drbdadm role r0', /Secondary/);
      await lab.sh('on alpha drbdadm down r0');
      expect(await lab.sh(`ls lab/alpha/dev; grep ${lab.folder}/lab/alpha /proc/mounts; :`)).toBe('');
    }),
  );

reloads('NBD clients stay connected and verify their data', () =>
  DeviceLab.run(LAB, async (lab) => {
    const job =
      '--rw=randwrite --bsrange=4k-256k --iodepth=16 --verify=crc32c --verify_backlog=32 --verify_state_save=0';
    const client = lab.attempt(
      `fio --name=nbd --ioengine=nbd --uri=nbd+unix:///?socket=lab/alpha/run/drbd0.sock --size=16M ${job} --rate=8M --time_based --runtime=1000 --thread >fio.out 2>&1 & echo $! >fio.pid; wait`,
    );
    await lab.untilSays('on alpha drbdadm role r0', /Primary/);
    for (let round = 0; round < 3; round++) await lab.sh('on alpha drbdd --reload');
    expect(await lab.refused('on alpha drbdadm secondary r0')).toMatch(/opened by fio/);
    await lab.sh('kill -INT $(cat fio.pid)');
    await client;
    expect(await lab.sh('cat fio.out')).toMatch(/err= 0/);
    await lab.untilSays('on alpha drbdadm role r0', /Secondary/);
  }),
);

reloads(
  'the running daemon serves on if the new one does not start, or a resource cannot be handed over',
  () =>
    DeviceLab.run(LAB, async (lab) => {
      await lab.sh(MOUNT);
      const broken = await lab.refused('on alpha env UDRBD_DRBDD=/bin/true drbdd --reload');
      expect(broken).toContain('/bin/true does not start');
      await lab.sh(`on alpha drbdadm detach r0 && ${WRITE}`);
      await lab.sh(`on alpha drbdd --reload && ${WRITE}`);
      expect(await lab.refused('on beta drbdd --reload')).toContain('the Primary has no other UpToDate data');
      await lab.sh(`${WRITE} && on alpha drbdadm attach r0`);
      await lab.untilSays('on beta drbdadm dstate r0', /^UpToDate\/UpToDate/);
      // It passes the trial and is gone when it is to be started.
      await lab.sh(`printf '#!/bin/sh\\nrm "$0"\\nexec drbdd "$@"\\n' >once && chmod +x once`);
      expect(await lab.refused('on alpha env UDRBD_DRBDD=$PWD/once drbdd --reload')).toContain('ENOENT');
      await lab.sh(`${WRITE} && on alpha drbdd --reload && ${WRITE}`);
    }),
);

const takeOvers = [
  ['is Primary', 'on beta drbdadm primary r0'],
  [
    'has written and is Secondary again',
    'on beta drbdadm primary r0 && mount $B other && echo beta >other/one && umount other && on beta drbdadm secondary r0',
  ],
] as const;
for (const [name, takeOver] of takeOvers)
  crashes(`after a kill I/O fails if the peer ${name}`, () =>
    DeviceLab.run(
      LAB,
      async (lab) => {
        await lab.sh(`mkdir other && ${MOUNT} && lab kill alpha`);
        const write = lab.attempt(WRITE);
        await lab.untilSays('on beta drbdadm cstate r0', /Connecting/);
        await lab.sh(`${takeOver} && head -c 30M lab/beta/disk >before && lab start alpha`);
        expect((await write).failed).toBe(true);
        await lab.untilLogged(
          'alpha',
          /users get I\/O errors after the restart of drbdd: (beta was promoted|a peer has newer)/,
        );
        await lab.untilSays('on alpha drbdadm dstate r0', /^UpToDate\/UpToDate/);
        await lab.sh('umount mnt && cmp -n 30M before lab/beta/disk && cmp -n 30M before lab/alpha/disk');
        expect(lab.log('alpha').split('brings back')[1]).not.toContain('role( Secondary -> Primary )');
        await lab.sh('on beta drbdadm secondary r0');
        await lab.untilSays('blockdev --getro $A', /0/);
        await lab.sh(`mount $A mnt && ${WRITE}`);
      },
      { UDRBD_RESTART_WAIT: '600' },
    ),
  );

crashes('a peer that cannot be reached may have been promoted: only a command lets I/O go on', () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      await lab.sh(`${MOUNT} && lab kill alpha && lab kill beta && lab start alpha`);
      const write = lab.attempt(WRITE);
      expect(await lab.sh('on alpha drbdadm role r0')).toBe('Secondary');
      await lab.sh('on alpha drbdadm primary r0');
      expect(await write).toEqual({ failed: false, output: '' });
    },
    { UDRBD_RESTART_WAIT: '600' },
  ),
);

crashes('a demotion ends the wait at once', () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      await lab.sh(
        `${MOUNT} && lab kill alpha && lab kill beta && lab start alpha && on alpha drbdadm secondary r0`,
      );
      await lab.refused(WRITE);
      await lab.untilLogged('alpha', /I\/O errors after the restart of drbdd: it was demoted by command/);
    },
    { UDRBD_RESTART_WAIT: '600' },
  ),
);

crashes('without another daemon I/O fails after the wait, and the file system can be unmounted', () =>
  DeviceLab.run(
    `${LAB} --hosts 1`,
    async (lab) => {
      await lab.sh(`${MOUNT} && lab kill alpha`);
      expect(await lab.refused(WRITE)).toMatch(/Input\/output error|Read-only/);
      await lab.sh('umount mnt && lab start alpha && mount $A mnt && grep -q one mnt/one');
    },
    { UDRBD_RESTART_WAIT: '1' },
  ),
);
