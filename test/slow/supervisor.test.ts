/** Either process of a daemon may be killed, and the one that serves I/O does nothing else. */
import fs from 'node:fs';
import { DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { until } from '../until';

const onMachine = testWith('the supervisor', ['mkfs.ext4', 'blockdev'], oldKernel());
const traced = testWith('what the worker does', ['mkfs.ext4', 'strace']);

/** A busy machine must not look like a lost peer. */
const LAB = '--size 32M --option ping-timeout=100 --option socket-check-timeout=5';
const MOUNT = 'mkfs.ext4 -q $A && mount $A mnt && echo one >mnt/one && sync -f mnt';
const WRITE = 'echo two | dd of=mnt/two conv=fsync status=none';
const PATIENT = { UDRBD_RESTART_WAIT: '600' };
const supervisorOf = (host: string): string => `pgrep -fx "udrbd-supervisor $UDRBD_LAB/${host}/run"`;

async function killWorker(lab: DeviceLab, host: string): Promise<void> {
  const resumed = (): number => lab.log(host).split('r0: Goes on').length;
  const before = resumed();
  process.kill(lab.daemon(host), 'SIGKILL');
  await until(`${host} goes on`, () => resumed() > before || lab.log(host).includes('get I/O errors'));
  expect(lab.log(host)).not.toContain('get I/O errors');
}

onMachine('workers and supervisors are killed in turn, and the file system notices nothing', () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      await lab.sh(MOUNT);
      for (const host of ['alpha', 'beta']) {
        const first = await lab.sh(supervisorOf(host));
        await lab.sh(`kill -9 ${first} && ${WRITE}`);
        await lab.untilSays(supervisorOf(host), new RegExp(`^(?!${first}\n)\\d+\n`));
        // The answer comes through the new supervisor, which has been told everything before.
        await lab.attempt(`on ${host} drbdadm ${host === 'alpha' ? 'primary' : 'secondary'} r0`);
        await killWorker(lab, host);
        await lab.sh(WRITE);
        await lab.untilSays('on alpha drbdadm dstate r0', /^UpToDate\/UpToDate/);
      }
      await lab.sh('umount mnt && on alpha drbdadm secondary r0 && cmp -n 30M lab/alpha/disk lab/beta/disk');
      // Not the 4 MiB of an extent of the activity log.
      expect(Number(/brings back[^]*?will sync (\d+) KB/.exec(lab.log('alpha'))?.[1])).toBeLessThan(4096);
    },
    PATIENT,
  ),
);

const FAILS = '--option quorum=majority --option on-no-quorum=io-error';
const crashes = [
  ['a diskless Primary', `--clients 1 ${FAILS}`, 'gamma', ['gamma', 'alpha']],
  ['a Primary with fencing', '--option fencing=resource-and-stonith', 'alpha', ['alpha']],
  ['a Secondary that the Primary needs for quorum', FAILS, 'alpha', ['beta']],
] as const;
for (const [name, options, primary, killed] of crashes)
  onMachine(`${name} crashes under a writer, which gets no error`, () =>
    DeviceLab.run(
      `${LAB} ${options}`,
      async (lab) => {
        await lab.sh(`A=lab/${primary}/dev/drbd0 && ${MOUNT}`);
        const writer = lab.attempt(`until [ -e stop ]; do ${WRITE} || exit; sleep 0.05; done`);
        try {
          for (const host of killed) {
            await killWorker(lab, host);
            await lab.sh('lab wait --for connection=Connected --for replication=Established && sync -f mnt');
          }
        } finally {
          await lab.sh('touch stop');
        }
        expect(await writer).toEqual({ failed: false, output: '' });
        await lab.sh('umount mnt && cmp -n 30M lab/alpha/disk lab/beta/disk');
        expect(lab.log(primary).split('brings back')[1] ?? '').not.toContain(' fence-peer');
      },
      PATIENT,
    ),
  );

testWith('NBD clients after a crash', ['qemu-io'])(
  'an NBD client that reconnects goes on after a crash',
  () =>
    DeviceLab.run(
      LAB,
      async (lab) => {
        const server = 'driver=nbd,server.type=unix,server.path=lab/alpha/run/drbd0.sock,reconnect-delay=600';
        const first = "echo 'write -P 1 0 64k'; until [ -e killed ]; do sleep 0.05; done";
        const then = "echo 'write -P 2 64k 64k'; echo 'read -P 1 0 64k'";
        const client = lab.attempt(`{ ${first}; ${then}; } | qemu-io --image-opts ${server} >said 2>&1`);
        await lab.untilSays('cat said', /wrote/);
        await lab.sh(`kill -9 ${lab.daemon('alpha')} && touch killed`);
        expect((await client).failed).toBe(false);
        expect(await lab.sh('cat said')).toMatch(/wrote [^]*wrote [^]*read 65536\/65536/);
      },
      PATIENT,
    ),
);

onMachine('whoever has killed the worker can bring the host up, once', () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      for (const command of [
        'on alpha drbdadm up r0',
        'on alpha drbdd --detach && on alpha drbdadm up all',
        'lab start alpha',
      ]) {
        await lab.sh(`kill -9 ${lab.daemon('alpha')} && ${command}`);
        expect(await lab.refused('on alpha drbdadm up r0')).toContain('exists already');
      }
    },
    PATIENT,
  ),
);

onMachine('a disk that has grown, or has another name by now, comes back as it was', () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      await lab.sh(`${MOUNT} && truncate -s 48M lab/*/disk && on alpha drbdd --reload && ${WRITE}`);
      await lab.sh('mv lab/alpha/disk lab/alpha/moved');
      await killWorker(lab, 'alpha');
      await lab.sh(`${WRITE} && on alpha drbdd --reload && ${WRITE} && mv lab/alpha/moved lab/alpha/disk`);
      await lab.untilSays('on alpha drbdadm dstate r0', /^UpToDate\/UpToDate/);
      await lab.sh('on alpha drbdadm -- --assume-clean resize r0');
      expect(Number(await lab.sh('blockdev --getsize64 $A'))).toBeGreaterThan(47 << 20);
      await killWorker(lab, 'alpha');
      await lab.sh(WRITE);
    },
    PATIENT,
  ),
);

onMachine("the user's read-only flag stays, and ours goes, also across a reload", () =>
  DeviceLab.run(
    LAB,
    async (lab) => {
      const visit = 'on beta drbdadm primary r0 && on alpha drbdd --reload && on beta drbdadm secondary r0';
      await lab.sh(`blockdev --setro $A && ${visit}`);
      await lab.untilSays(
        'on alpha drbdadm primary r0 && on alpha drbdadm secondary r0 && echo done',
        /done/,
      );
      expect(await lab.sh('blockdev --getro $A')).toBe('1');
      await lab.sh(`blockdev --setrw $A && ${visit}`);
      await lab.untilSays('blockdev --getro $A', /0/);
    },
    PATIENT,
  ),
);

onMachine('if no worker comes in time, the supervisor removes the block devices', () =>
  DeviceLab.run(
    `${LAB} --hosts 1`,
    async (lab) => {
      await lab.sh(`${MOUNT} && lab kill alpha`);
      await lab.untilSays(`${supervisorOf('alpha')} || echo ended`, /ended/);
      await lab.sh('umount mnt');
      expect(await lab.sh(`ls lab/alpha/dev; grep ${lab.folder}/lab /proc/mounts; :`)).toBe('');
    },
    { UDRBD_RESTART_WAIT: '1' },
  ),
);

traced(
  'the worker starts no program and reads no mount table, while devices are opened and handlers run',
  () =>
    DeviceLab.run(LAB, async (lab) => {
      await lab.sh(`printf '#!/bin/sh\\necho $1 >>${lab.folder}/handlers\\n' >helper && chmod +x helper`);
      await lab.sh('echo $PWD/helper >lab/alpha/run/usermode_helper');
      const tracing = lab.attempt(
        `strace -f -e trace=%process,%file -o trace -p ${lab.daemon('alpha')} 2>said & echo $! >strace.pid; wait`,
      );
      await lab.untilSays('cat said', /attached/);
      await lab.sh(
        `${MOUNT} && on beta drbdadm disconnect r0 && dd if=/dev/zero of=mnt/big bs=1M count=8 conv=fsync`,
      );
      await lab.sh('umount mnt && on alpha drbdadm secondary r0');
      await lab.untilSays('cat handlers', /disconnected/);
      await lab.sh('kill $(cat strace.pid)');
      await tracing;
      const calls = fs.readFileSync(`${lab.folder}/trace`, 'utf8').split('\n');
      expect(calls.filter((call) => call.includes('usermode_helper'))).not.toEqual([]);
      const forbidden =
        /execve|fork|clone3?\((?!.*CLONE_THREAD)|"\/dev\/loop|"\/proc\/\d+\/(?!comm")|"\/proc"/;
      expect(calls.filter((call) => forbidden.test(call))).toEqual([]);
    }),
);
