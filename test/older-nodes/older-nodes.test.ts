/** The versions of Node on which earlier releases ran. Each is fetched as an npm package. */
import { execFile, spawnSync } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { bin, DeviceLab, oldKernel, testWith } from '../e2e/device-lab';
import { buildRelease } from '../earlier-release';
import { RecordWriter } from '../soak/mounted/record-writer';
import { until } from '../until';

const MAJORS = [20, 22, 24];
const IN_SYNC = 'lab wait --for replication=Established --for disk=UpToDate';
const onMachine = testWith('older Nodes', ['git', 'mkfs.ext4', 'e2fsck'], oldKernel());
const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-nodes-'));

afterAll(() => fs.rmSync(folder, { recursive: true }));
jest.setTimeout(900_000);

async function madeOnce(name: string, make: (place: string) => Promise<unknown>): Promise<string> {
  const place = path.join(folder, name);
  if (fs.mkdirSync(place, { recursive: true }) !== undefined) await make(place);
  return place;
}

/** The folder that has the program. */
async function fetchNode(major: number): Promise<string> {
  const name = `node-${process.platform}-${process.arch}`;
  const script = `echo {} >package.json; npm install --no-audit --no-fund --ignore-scripts ${name}@${major}`;
  const place = await madeOnce(`node${major}`, (cwd) => promisify(execFile)('sh', ['-ec', script], { cwd }));
  return path.join(place, 'node_modules', name, 'bin');
}

test.each(MAJORS)('under Node %i each program says which Node it needs', async (major) => {
  const node = await fetchNode(major);
  const env = { PATH: `${node}:/usr/bin:/bin`, UDRBD_RUN_DIR: folder };
  for (const name of ['drbdadm', 'drbdsetup', 'drbdmeta', 'drbdd', 'drbd-proxy', 'udrbd', 'udrbd-node']) {
    const { status, stderr } = spawnSync(path.join(bin, name), ['--help'], { env, encoding: 'utf8' });
    expect({ name, status, stderr }).toEqual({
      name,
      status: 1,
      stderr: expect.stringMatching(
        `^udrbd needs Node 26 or newer, this is ${major}\\..*${node}/node`,
      ) as string,
    });
  }
});

onMachine.each(
  ['80f28fd7', 'b190ca9c'].flatMap((release) => MAJORS.map((major) => [release, major] as const)),
)(
  '%s on Node %i is reloaded under ext4: its handlers run, no request fails and no record is lost',
  async (release, major) => {
    const former = await madeOnce(release, (place) => buildRelease(release, place));
    const present = `env "PATH=${path.dirname(process.execPath)}:$PATH" ${bin}`;
    const use = async (lab: DeviceLab): Promise<void> => {
      const nodesOf = (host: string): Promise<string> =>
        lab.sh(
          `for pid in $(pgrep -f "^(drbdd|udrbd-supervisor) $UDRBD_LAB/${host}/"); do /proc/$pid/exe -v; done | sort -u`,
        );
      const handlers = ['before-resync-source', 'before-resync-target'].map(
        (name) => `${name} "drbdadm sh-resources >>${lab.folder}/handled";`,
      );
      lab.editConfig(/^resource .*{/m, `$& handlers { ${handlers.join(' ')} }`);
      await lab.sh('on alpha drbdadm primary r0 && mkfs.ext4 -q $A && mount $A mnt');
      const writer = new RecordWriter(path.join(lab.folder, 'mnt/records'), RandomStream.fromSeed(1));
      const reload = async (host: string): Promise<void> => {
        expect(await nodesOf(host)).toMatch(`v${major}.`);
        await lab.sh(`on ${host} ${present}/drbdd --reload && ${IN_SYNC}`);
        const goal = writer.flushed + 20;
        await until('I/O goes on', () => writer.failure !== undefined || writer.flushed >= goal);
        expect(writer.failure).toBeUndefined();
        expect(await nodesOf(host)).toBe(process.version);
        expect(lab.log(host)).not.toMatch(/needs Node|exit code [1-9]/);
      };
      await reload('beta')
        .then(() => reload('alpha'))
        .finally(() => writer.stop());
      expect(await lab.sh('sort -u handled')).toBe('r0');
      await lab.sh('umount mnt');
      await lab.untilSays('on alpha drbdadm secondary r0 && echo demoted', /^demoted$/m);
      await lab.sh('e2fsck -fn $B && cmp $A $B && mount $B mnt');
      expect(await writer.lostRecords()).toEqual([]);
      await lab.sh('umount mnt');
    };
    await DeviceLab.run('--hosts 3 --option quorum=majority --size 64M', use, {
      PROGRAMS: `${former}/bin:${await fetchNode(major)}`,
    });
  },
);
