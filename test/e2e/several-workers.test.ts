/** A host whose resources are spread over two workers is still one host to its commands, readers and peers. */
import fs from 'node:fs';
import path from 'node:path';
import { connectToDaemon } from '../../src/channel/client';
import { runningPid } from '../../src/host-files/run-directory';
import { workerFolderOf, workerOf } from '../../src/host-files/worker-files';
import { holdsFiles } from '../../src/lab/daemons';
import { Running } from '../running';
import { until } from '../until';
import { DeviceLab, oldKernel, testWith } from './device-lab';
import { block } from './lab-driver';

const withDevices = testWith('several workers', ['mkfs.ext4'], oldKernel());
const TWO = { UDRBD_WORKERS: '2' };

const runOf = (lab: DeviceLab): string => lab.host('alpha').runDirectory;
const pidOf = (lab: DeviceLab, resource: string): number =>
  runningPid(workerFolderOf(runOf(lab), resource)) ?? -1;
const namesIn = (text: string): string[] =>
  [...text.matchAll(/^exists resource name:(\S+)/gm)].map(([, name = '']) => name);
const allUpToDate = (lab: DeviceLab, count: number): Promise<void> =>
  lab.untilSays(`on alpha drbdsetup status | grep -c ' peer-disk:UpToDate'`, new RegExp(`^${count}\n`));

withDevices('commands and readers see one host', () =>
  DeviceLab.run(
    '--resources 3 --size 8M',
    async (lab) => {
      expect(['r0', 'r1', 'r2'].map((name) => workerOf(runOf(lab), name))).toEqual([1, 2, 1]);
      expect(namesIn(await lab.sh('on alpha drbdsetup events2 --now'))).toEqual(['r0', 'r1', 'r2']);
      const events = new Running(['drbdsetup', 'events2'], { env: lab.env('alpha') });
      await until('the dump', () => events.stdout.includes('exists -'));
      await lab.sh('for r in r1 r0; do on alpha drbdadm primary $r; on alpha drbdadm secondary $r; done');
      const roles = (): string[] =>
        [...events.stdout.matchAll(/^change resource name:(\S+) role:(\w+)/gm)].map((one) =>
          one.slice(1).join(),
        );
      await until('four changes', () => roles().length === 4);
      expect(roles()).toEqual(['r1,Primary', 'r1,Secondary', 'r0,Primary', 'r0,Secondary']);
      events.child.kill();

      expect(await lab.refused('on alpha drbdsetup new-minor r0 1 7')).toContain('(161)');
      expect(await lab.refused('on alpha drbdsetup rename-resource r0 r1')).toContain('already exists');
      const { address, port } = lab.host('alpha');
      const taken = `on alpha drbdsetup new-path r0 1 ipv4:${address}:${port + 1} ipv4:127.0.0.9:9`;
      expect(await lab.refused(taken)).toContain('(102)');

      await lab.sh('on alpha drbdadm disconnect r1');
      expect((await lab.attempt('on alpha drbdadm why r1')).output).toMatch(/disconnect/);
      await lab.sh('on alpha drbdadm connect r1');
      await allUpToDate(lab, 3);
      await lab.write('alpha', 0, block(7), 1);
      await lab.sh('on alpha udrbd backup r1 r1.img && on alpha udrbd scrub r1');
      expect(fs.readFileSync(path.join(lab.folder, 'r1.img')).subarray(0, 4096)).toEqual(block(7));

      const metrics = await lab.sh(`curl -s --unix-socket ${runOf(lab)}/metrics.sock http://x/metrics`);
      for (const name of ['r0', 'r1', 'r2']) expect(metrics).toContain(`name="${name}"`);

      await lab.sh('on alpha drbdsetup rename-resource r1 other && on alpha drbdsetup role other');
      expect(workerOf(runOf(lab), 'other')).toBe(2);
      expect(fs.readdirSync(`${runOf(lab)}/by-res`)).toEqual(['other', 'r0', 'r2']);
      await lab.sh('on alpha drbdsetup down other && on alpha drbdsetup new-minor r0 1 7');

      const workers = lab.workers('alpha');
      process.kill(lab.daemon('alpha'));
      await until('all workers have ended', () => !workers.some(holdsFiles));
      expect(fs.readdirSync(runOf(lab)).filter((name) => /workers|\.sock$/.test(name))).toEqual([]);
    },
    { ...TWO, UDRBD_METRICS: 'socket' },
  ),
);

withDevices(
  'a worker that hangs, crashes or is reloaded keeps its mounts, and the other one works meanwhile',
  () =>
    DeviceLab.run(
      '--resources 2 --size 16M',
      async (lab) => {
        const write = (name: string): Promise<string> => lab.sh(`date +%N >>${name}/file && sync -f ${name}`);
        await lab.sh(`mkdir r0 r1; for n in 0 1; do mkfs.ext4 -q \${A%0}$n && mount \${A%0}$n r$n; done`);
        try {
          for (const [victim, other] of [
            ['r1', 'r0'],
            ['r0', 'r1'],
          ] as const) {
            const [pid, untouched] = [pidOf(lab, victim), pidOf(lab, other)];
            process.kill(pid, 'SIGSTOP');
            await write(other);
            await lab.crash('alpha', victim);
            await write(victim);
            expect(pidOf(lab, other)).toBe(untouched);
            await allUpToDate(lab, 2);
          }
          const workers = lab.workers('alpha');
          await lab.sh('on alpha drbdd --reload');
          expect(lab.log('alpha').match(/hands over/g)).toHaveLength(2);
          expect(lab.workers('alpha')).toEqual(workers);
          await Promise.all([write('r0'), write('r1')]);
          expect(namesIn(await lab.sh('on alpha drbdsetup events2 --now'))).toEqual(['r0', 'r1']);

          // As a script simulates a failed host.
          await lab.sh(`touch ${runOf(lab)}/no-restart; kill -9 ${lab.daemon('alpha')}`);
          await until('all workers are dead', () => !workers.some(holdsFiles));
          await lab.sh('on alpha drbdadm up all');
          await Promise.all([write('r0'), write('r1')]);
          expect(await lab.sh('cat r0/file r1/file | wc -l')).toBe('8');

          // The first worker has taken r0 down, and waits for the one whose r1 is still mounted.
          const stopping = lab.workers('alpha');
          await lab.sh(`umount r0 && kill ${lab.daemon('alpha')}`);
          await lab.untilSays('on alpha drbdsetup status r0', /No such resource/);
          expect(await lab.refused('on alpha drbdadm up r0')).toContain('The daemon is stopping');
          await lab.sh('umount r1');
          await until('all workers have ended', () => !stopping.some(holdsFiles));
        } finally {
          await lab.attempt('umount r0 r1');
        }
      },
      TWO,
    ),
);

withDevices('resync-after and the limit on parallel resyncs hold across workers', () =>
  DeviceLab.run(
    '--resources 2 --size 64M --slow-sync 250K',
    async (lab) => {
      const client = await connectToDaemon({ env: lab.env('beta'), start: false });
      const untilStates = (wanted: string[], sorted = false): Promise<void> => {
        let last: string[] = [];
        return until(
          () => `${wanted.join()} in place of ${last.join()}`,
          async () => {
            last = (await client.dump()).map(({ connections }) => {
              const info = connections[0]?.peerDevices[0]?.info;
              if (info?.resyncSuspDependency) return 'after';
              return info?.resyncSuspMaxParallel ? 'limit' : info?.resyncSuspPeer ? 'peer' : 'free';
            });
            return (sorted ? last.toSorted() : last).join() === wanted.join();
          },
        );
      };
      await lab.sh('on beta drbdsetup disk-options 0 --resync-after=1');
      await lab.sh('on beta drbdadm invalidate r1');
      await untilStates(['after', 'free']);
      // In a cycle both would wait for ever.
      await lab.sh('on beta drbdsetup disk-options 1 --resync-after=0');
      await untilStates(['free', 'free']);
      await lab.sh('on beta drbdsetup disk-options 1 --resync-after=-1');
      await untilStates(['after', 'free']);
      await lab.sh('on beta drbdadm disconnect r1');
      await untilStates(['free', 'free']);

      await lab.sh('on beta drbdsetup disk-options 0 --resync-after=-1');
      await lab.sh('UDRBD_MAX_PARALLEL_RESYNCS=1 on beta drbdd --reload --apply-settings');
      await lab.sh('on beta drbdadm connect r1 && on beta drbdadm invalidate r0');
      await untilStates(['free', 'limit'], true);
      await lab.sh('on beta drbdadm disconnect r1');
      await untilStates(['free', 'free']);
      await lab.sh('on beta drbdadm connect r1');
      await untilStates(['free', 'limit']);
      await lab.sh('on beta drbdadm disconnect r0');
      await untilStates(['free', 'free']);
      client.close();
    },
    TWO,
  ),
);

withDevices('resources that share a device for their meta-data, or are stacked, come up in one worker', () =>
  DeviceLab.run(
    '--hosts 1 --resources 0',
    async (lab) => {
      const resource = (name: string, minor: number, disk: string, meta: string): string =>
        `resource ${name} { device minor ${minor}; disk "${disk}"; meta-disk ${meta};
           on alpha { node-id 0; address 127.0.0.1:${7700 + minor}; } }\n`;
      const shared = [0, 1].map((n) =>
        resource(`s${n}`, n, `${lab.folder}/d${n}`, `"${lab.folder}/meta"[${n}]`),
      );
      fs.appendFileSync(lab.lab.configFile, shared.join('') + resource('upper', 2, '/dev/drbd0', 'internal'));
      await lab.sh(`truncate -s 16M d0 d1 && truncate -s 256M meta
        on alpha drbdadm create-md --force s0 s1 && on alpha drbdadm up s0 s1 && on alpha drbdadm primary --force s0
        on alpha drbdadm create-md --force upper`);
      const events = new Running(['drbdsetup', 'events2'], { env: lab.env('alpha') });
      await until('the dump', () => events.stdout.includes('exists -'));
      await lab.sh('on alpha drbdadm up upper && on alpha drbdadm primary --force upper');
      await until('the promotion', () => /name:upper role:Primary/.test(events.stdout));
      events.child.kill();
      expect(events.stdout.match(/^(create|destroy) resource/gm)).toEqual(['create resource']);
      expect(['s0', 's1', 'upper'].map((name) => workerOf(runOf(lab), name) ?? 1)).toEqual([1, 1, 1]);
      expect(await lab.sh('on alpha drbdadm dstate s1')).toBe('Inconsistent');
      await lab.sh('on alpha drbdadm down upper');
    },
    TWO,
  ),
);

withDevices('no command takes a host for empty whose first worker was killed with its supervisor', () =>
  DeviceLab.run(
    '--resources 2 --size 8M',
    async (lab) => {
      await lab.sh('on alpha drbdadm primary r1');
      const [first, second] = lab.workers('alpha');
      const supervisor = `$(pgrep -fx 'udrbd-supervisor ${runOf(lab)}')`;
      process.kill(second ?? NaN, 'SIGSTOP');
      await lab.sh(`kill -STOP ${first} && kill -9 ${supervisor} ${first}`);
      expect(await lab.refused('on alpha drbdsetup down r1')).toContain('Its state is unknown');
      process.kill(second ?? NaN, 'SIGCONT');
      await lab.untilSays('on alpha drbdsetup role r1', /^Primary/);
      await lab.sh('on alpha drbdadm adjust all');
      await allUpToDate(lab, 2);
    },
    TWO,
  ),
);

withDevices('a worker that hangs holds up no question about the resources of another', () =>
  DeviceLab.run(
    '--resources 2 --size 8M',
    async (lab) => {
      const hanging = pidOf(lab, 'r1');
      process.kill(hanging, 'SIGSTOP');
      try {
        expect(await lab.sh('on alpha timeout 25 drbdadm why r0')).toContain('r0');
        expect(namesIn(await lab.sh('on alpha timeout 25 drbdsetup events2 --now r0'))).toEqual(['r0']);
      } finally {
        process.kill(hanging, 'SIGCONT');
      }
    },
    TWO,
  ),
);
