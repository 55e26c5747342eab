/** A running 0.3.0 is upgraded, and what any version has stored is opened. Each is built from this clone's history. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { destroyLab } from '../../src/lab/lab';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { deviceSocket } from '../../src/lab/lab-host';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { Cluster } from '../e2e/cluster';
import { bin, DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { buildRelease, LAST_RELEASE } from '../earlier-release';
import { RecordWriter } from '../soak/mounted/record-writer';
import { until } from '../until';

/** The first with backups: raw images, folders of them and raw streams. */
const WITH_BACKUPS = 'b190ca9c';
const WITHOUT_TRACKING = '80f28fd7';
const VERSION_0_2 = '6124d3f8';
const RELEASES = ['a339d68', 'eb1cb5c', WITHOUT_TRACKING, WITH_BACKUPS, VERSION_0_2, LAST_RELEASE];
/** As a daemon of this build names itself in its log. */
const PRESENT = fs.readFileSync(`${bin}/../dist/.built`, 'utf8');
const IN_SYNC = 'lab wait --for replication=Established --for alpha.disk=UpToDate --for beta.disk=UpToDate';
const onMachine = testWith('upgrades', ['git', 'qemu-io', 'mkfs.ext4', 'e2fsck'], oldKernel());
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-former-'));
const inFolder = (script: string, ...words: string[]): Promise<unknown> =>
  promisify(execFile)('bash', ['-ec', script, 'bash', ...words], { cwd: folder });

afterAll(() => fs.rmSync(folder, { recursive: true }));
jest.setTimeout(900_000);

async function programsOf(release: string): Promise<string> {
  const tree = path.join(folder, release);
  if (!fs.existsSync(tree)) {
    fs.mkdirSync(tree);
    await buildRelease(release, tree);
  }
  return path.join(tree, 'bin');
}

onMachine.each(RELEASES)('the disks of %s come up, and the resync that it owed is made', async (release) => {
  const former = ['env', `PATH=${await programsOf(release)}:${process.env.PATH}`, 'drbdadm'];
  const cluster = await Cluster.create(2, (hosts) =>
    labConfiguration(hosts).replace('global {', '$& cmd-timeout-short 120;'),
  );
  const io = (host: number, ...commands: string[]): Promise<string> => {
    const address = `nbd+unix:///?socket=${deviceSocket(cluster.host(host), 0)}`;
    return cluster.run(host, 'qemu-io', '-f', 'raw', ...commands.flatMap((text) => ['-c', text]), address);
  };
  try {
    for (const host of [0, 1])
      for (const command of ['create-md --force r0', 'up r0'])
        await cluster.run(host, ...former, ...command.split(' '));
    for (const command of ['wait-connect r0', 'new-current-uuid --clear-bitmap r0/0', 'primary r0'])
      await cluster.run(0, ...former, ...command.split(' '));
    expect(cluster.logs(1000)).not.toContain(PRESENT);
    await io(0, 'write -P 1 0 8M', 'flush');
    await cluster.run(1, ...former, 'down', 'r0');
    await io(0, 'write -P 2 4M 64k', 'flush');
    // The Primary leaves out-of-sync bits and an activity log that is in use.
    await cluster.kill(0, 1);
    for (const host of [0, 1]) await cluster.run(host, 'drbdadm', 'up', 'r0');
    await cluster.untilDisks(1, 'UpToDate/UpToDate');
    expect(cluster.logs(1000)).toContain(PRESENT);
    await cluster.run(0, 'drbdadm', 'down', 'r0');
    await cluster.run(1, 'drbdadm', 'primary', 'r0');
    await io(1, 'read -P 1 0 4M', 'read -P 2 4M 64k', 'read -P 1 4160k 4032k');
  } finally {
    await destroyLab(cluster.lab);
  }
});

/** `+HOST` is reloaded into this release. `-HOST` is lost, and returns with the earlier one. */
async function play(lab: DeviceLab, steps: string, goesOn: () => Promise<void>): Promise<void> {
  for (const step of steps.split(' ')) {
    const host = step.slice(1);
    const isReload = step.startsWith('+');
    await lab.sh(isReload ? `on ${host} "$NEW/drbdd" --reload` : `lab kill ${host}`);
    await goesOn();
    if (isReload) expect(lab.log(host)).toContain('drbdd hands over');
    else await lab.sh(`lab start ${host}`);
    await lab.sh(IN_SYNC);
  }
}

/** With the resource file that the release's own `udrbd init` writes. */
async function withThreeNodes(third: string, use: (lab: DeviceLab) => Promise<void>): Promise<void> {
  const PROGRAMS = await programsOf(LAST_RELEASE);
  const nodes = `--node alpha=127.0.0.1 --node beta=127.0.0.2 ${third} gamma=127.0.0.3`;
  await inFolder(
    `rm -f r0.res; "$1/udrbd" init r0 ${nodes} --disk /r0.img --size 1G --output r0.res`,
    PROGRAMS,
  );
  await inFolder(`sed -i '1i global { }' r0.res`);
  await DeviceLab.run(`--config ${folder}/r0.res --size 64M`, use, { PROGRAMS, NEW: bin });
}

const LAYOUTS = [
  ['three disks', '--node', 'alpha', '+beta -gamma +alpha -gamma +gamma'],
  ['a tiebreaker', '--tiebreaker', 'alpha', '+alpha -beta -gamma +gamma -beta +beta'],
  ['a diskless Primary', '--tiebreaker', 'gamma', '+alpha -beta +gamma +beta'],
] as const;

onMachine.each(LAYOUTS)(
  '0.3.0 with %s is reloaded host by host under ext4: no request fails and no record is lost',
  async (_, third, primary, steps) => {
    const use = async (lab: DeviceLab): Promise<void> => {
      await lab.sh(`mkfs.ext4 -q lab/${primary}/dev/drbd0 && mount lab/${primary}/dev/drbd0 mnt`);
      const writer = new RecordWriter(path.join(lab.folder, 'mnt/records'), RandomStream.fromSeed(1));
      const goesOn = async (): Promise<void> => {
        const goal = writer.flushed + 20;
        await until('I/O goes on', () => writer.failure !== undefined || writer.flushed >= goal);
        expect(writer.failure).toBeUndefined();
      };
      await play(lab, steps, goesOn).finally(() => writer.stop());
      await lab.untilSays('on alpha "$NEW/drbdsetup" status', /tls:yes[^]*tls:yes/);
      await lab.sh('umount mnt');
      await lab.untilSays('on beta drbdadm status', /^r0 role:Secondary(?![^]*Primary)/);
      await lab.sh('e2fsck -fn $B && cmp $A $B');
      await lab.sh('mount $B mnt');
      expect(await writer.lostRecords()).toEqual([]);
      await lab.sh('umount mnt');
    };
    await withThreeNodes(third, use);
  },
);

const MIXED = ['beta', 'gamma'].flatMap((host) =>
  ['idle', 'verifying'].map((state) => [host, state] as const),
);

onMachine.each(MIXED)(
  '0.3.0 loses its Primary when only %s is upgraded: the %s disks keep a write that one of them missed',
  async (upgraded, state) => {
    const limit = (rate: string): string =>
      `for side in 'beta r0:gamma' 'gamma r0:beta'; do set -- $side
        on $1 drbdadm peer-device-options --c-plan-ahead=0 --resync-rate=${rate} $2/0 || exit; done`;
    await withThreeNodes('--node', async (lab) => {
      await play(lab, `+${upgraded}`, () => Promise.resolve());
      await lab.sh('on alpha drbdadm primary r0 && head -c 64k /dev/urandom > data');
      if (state === 'verifying') {
        await lab.sh(`${limit('250k')} && on beta drbdadm verify r0:gamma`);
        await lab.untilSays('on gamma drbdadm status', /VerifyT/);
      }
      await lab.sh('lab cut alpha gamma && dd if=data of=$A bs=64k oflag=direct conv=fsync');
      await lab.sh('"$NEW/udrbd" lab power-off alpha');
      await lab.untilSays('on beta drbdadm status', /alpha connection:Connecting/);
      // A node may wait for the end of the verify.
      await lab.sh(limit('100M'));
      await lab.untilSays('on gamma drbdadm primary r0 && echo promoted', /^promoted$/m);
      await lab.sh('cmp -n 64k data lab/gamma/dev/drbd0');
      await lab.untilSays('on gamma drbdadm dstate r0', /^UpToDate\/DUnknown\/UpToDate$/m);
      await lab.sh('cmp -n 64k data lab/gamma/dev/drbd0');
    });
  },
);

/** Stops the host's daemon, and starts that of `programs`. */
const restart = (lab: DeviceLab, host: string, programs: string): Promise<string> =>
  lab.sh(`set -e; on ${host} drbdadm down r0; pid=$(cat lab/${host}/run/drbdd.pid); kill $pid
    while grep -qs '^State:.[^Z]' /proc/$pid/status; do sleep 0.1; done
    on ${host} "${programs}/drbdadm" up r0; "${bin}/udrbd" ${IN_SYNC}`);

onMachine(
  `after ${WITHOUT_TRACKING} has had the disk, the next incremental backup is a full one`,
  async () => {
    const backup = 'on beta "$NEW/udrbd" backup r0 chain --incremental';
    const write = 'dd if=/dev/urandom of=$A bs=4k count=1 oflag=direct';
    const use = async (lab: DeviceLab): Promise<void> => {
      await lab.sh(`on alpha drbdadm primary r0 && ${backup}`);
      expect(await lab.sh(`${write} && ${backup}`)).toContain('8 KiB changed');
      await restart(lab, 'beta', await programsOf(WITHOUT_TRACKING));
      await lab.sh(write);
      await restart(lab, 'beta', bin);
      expect(await lab.sh(backup)).toMatch(/a full backup, because .* udrbd 0\.1/);
    };
    await DeviceLab.run('--size 16M', use, { NEW: bin });
  },
);

onMachine.each([WITH_BACKUPS, VERSION_0_2, LAST_RELEASE])('the backups of %s restore', async (release) => {
  const use = async (lab: DeviceLab): Promise<void> => {
    const sums = 'for minor in 0 1; do dd if=${A%0}$minor bs=1M iflag=direct status=none | md5sum; done';
    const fill = (minor: number): string =>
      `head -c 15M /dev/urandom | dd of=\${A%0}${minor} bs=1M conv=fsync`;
    const takeAll = (program: string, name: string): Promise<string> =>
      lab.sh(`set -e; mkdir ${name}; cd ${name}; take() { on beta ${program} backup "$@"; }
          take r0 folder; for v in 0 1; do take r0/$v file$v; take r0/$v - > stream$v; take r0/$v --pipe -- dd of=piped$v; done`);
    const restoresAll = async (program: string, name: string, expected: string): Promise<void> => {
      const each = (script: string): string => `for v in 0 1; do ${script}; done`;
      for (const restore of [
        'put r0 folder',
        each('put r0/$v file$v'),
        each('cat stream$v | put --without-checksum r0/$v -'),
        each('put r0/$v piped$v'),
      ]) {
        await lab.sh(`${fill(0)} && ${fill(1)}`);
        await lab.untilSays('on alpha "$NEW/drbdsetup" status --verbose', /^(?![^]*open:yes)[^]*open:no/);
        await lab.sh(`set -e; cd ${name}; put() { on alpha ${program} restore --yes "$@"; }; ${restore}`);
        expect(await lab.sh(sums)).toBe(expected);
      }
    };
    await lab.sh(`on alpha drbdadm primary r0 && mkfs.ext4 -q $A && ${fill(1)}`);
    const expected = await lab.sh(sums);
    await takeAll('udrbd', 'former');
    for (const host of ['beta', 'alpha']) await restart(lab, host, bin);
    await lab.sh('on alpha "$NEW/drbdadm" primary r0');
    await restoresAll('"$NEW/udrbd"', 'former', expected);
  };
  await DeviceLab.run('--volumes 2 --size 16M', use, {
    PROGRAMS: await programsOf(release),
    NEW: bin,
  });
});
