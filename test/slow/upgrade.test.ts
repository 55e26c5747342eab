/**
 * A cluster that an earlier release has set up is reloaded into this one, host by host, under a mounted ext4. While both releases
 * run, a host is lost and returns. The earlier release is built from this clone's history.
 */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { bin, DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { RecordWriter } from '../soak/mounted/record-writer';
import { until } from '../until';

/** The first that can be reloaded. */
const RELEASE = '80f28fd7';
const IN_SYNC = 'lab wait --for replication=Established --for alpha.disk=UpToDate --for beta.disk=UpToDate';
const onMachine = testWith('upgrades', ['git', 'mkfs.ext4', 'e2fsck'], oldKernel());
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-former-'));
const inFolder = (script: string, ...words: string[]): Promise<unknown> =>
  promisify(execFile)('bash', ['-ec', script, 'bash', ...words], { cwd: folder });

beforeAll(() => inFolder(`git -C "$1/.." archive ${RELEASE} | tar -x; npm run -s build`, bin), 600_000);
afterAll(() => fs.rmSync(folder, { recursive: true }));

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

// The earlier release refuses the reload of a diskless node that is in use.
onMachine.each([
  ['three disks', '--node', 'alpha', '+beta -gamma +alpha -gamma +gamma'],
  ['a tiebreaker', '--tiebreaker', 'alpha', '+alpha -beta -gamma +gamma -beta +beta'],
  ['a diskless Primary', '--tiebreaker', 'gamma', '+alpha -beta +beta'],
])(
  `from ${RELEASE} with %s, no request fails and no record is lost`,
  async (_, third, primary, steps) => {
    const nodes = `--node alpha=127.0.0.1 --node beta=127.0.0.2 ${third} gamma=127.0.0.3`;
    await inFolder(`rm -f r0.res; bin/udrbd init r0 ${nodes} --disk /r0.img --size 1G --output r0.res`);
    await inFolder(`sed -i '1i global { }' r0.res`);
    const use = async (lab: DeviceLab): Promise<void> => {
      await lab.sh(`mkfs.ext4 -q lab/${primary}/dev/drbd0 && mount lab/${primary}/dev/drbd0 mnt`);
      const writer = new RecordWriter(path.join(lab.folder, 'mnt/records'), RandomStream.fromSeed(1));
      const goesOn = async (): Promise<void> => {
        const goal = writer.flushed + 20;
        await until('I/O goes on', () => writer.failure !== undefined || writer.flushed >= goal);
        expect(writer.failure).toBeUndefined();
      };
      await play(lab, steps, goesOn).finally(() => writer.stop());
      await lab.sh('umount mnt');
      await lab.untilSays('on beta drbdadm status', /^r0 role:Secondary(?![^]*Primary)/);
      await lab.sh('e2fsck -fn $B && cmp $A $B');
      await lab.sh('mount $B mnt');
      expect(await writer.lostRecords()).toEqual([]);
      await lab.sh('umount mnt');
    };
    await DeviceLab.run(`--config ${folder}/r0.res --size 64M`, use, { PROGRAMS: `${folder}/bin`, NEW: bin });
  },
  600_000,
);

onMachine(
  `after ${RELEASE} has had the disk, the next incremental backup is a full one`,
  async () => {
    const backup = 'on beta "$NEW/udrbd" backup r0 chain --incremental';
    const write = 'dd if=/dev/urandom of=$A bs=4k count=1 oflag=direct';
    const use = async (lab: DeviceLab): Promise<void> => {
      await lab.sh(`on alpha drbdadm primary r0 && on beta "$NEW/drbdd" --reload && ${IN_SYNC} && ${backup}`);
      expect(await lab.sh(`${write} && ${backup}`)).toContain('8 KiB changed');
      // The earlier release's lab does not know the supervisor, which would start the daemon again.
      await lab.sh(`"$NEW/udrbd" lab power-off beta && ${write} && lab start beta && ${IN_SYNC}`);
      await play(lab, '+beta', () => Promise.resolve());
      expect(await lab.sh(backup)).toMatch(/a full backup, because .* an earlier release/);
    };
    await DeviceLab.run('--size 16M', use, { PROGRAMS: `${folder}/bin`, NEW: bin });
  },
  600_000,
);

/** The first with backups: raw images, folders of them and raw streams. */
const WITH_BACKUPS = 'b190ca9c';

onMachine(
  `the backups of ${WITH_BACKUPS} restore, and it restores the raw ones of this release`,
  async () => {
    await inFolder(
      `mkdir raw; cd raw; git -C "$1/.." archive ${WITH_BACKUPS} | tar -x; npm run -s build`,
      bin,
    );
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
          each('cat stream$v | put r0/$v -'),
          each('put r0/$v piped$v'),
        ]) {
          await lab.sh(`${fill(0)} && ${fill(1)}`);
          await lab.untilSays('on alpha drbdsetup status --verbose', /^(?![^]*open:yes)[^]*open:no/);
          await lab.sh(`set -e; cd ${name}; put() { on alpha ${program} restore --yes "$@"; }; ${restore}`);
          expect(await lab.sh(sums)).toBe(expected);
        }
      };
      await lab.sh(`on alpha drbdadm primary r0 && mkfs.ext4 -q $A && ${fill(1)}`);
      const expected = await lab.sh(sums);
      await takeAll('udrbd', 'former');
      await play(lab, '+beta +alpha', () => Promise.resolve());
      await restoresAll('"$NEW/udrbd"', 'former', expected);
      await takeAll('"$NEW/udrbd"', 'present');
      await restoresAll('udrbd', 'present', expected);
    };
    await DeviceLab.run('--volumes 2 --size 16M', use, { PROGRAMS: `${folder}/raw/bin`, NEW: bin });
  },
  600_000,
);
