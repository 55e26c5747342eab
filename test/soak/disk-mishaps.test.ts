/**
 * Three real daemons under load, while one disk at a time is restored from a snapshot, swapped, cut short or damaged. No flushed write
 * is lost, no Primary reads wrong data, and the disks end equal.
 * UDRBD_SOAK_SECONDS (240; this file takes a quarter, and plays each mishap at least once) and UDRBD_SOAK_SEED say how long and which.
 */
import fs from 'node:fs';
import { drbdadm, startDaemons } from '../../src/lab/in-this-process';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { type LabHost } from '../../src/lab/lab-host';
import { killHost, powerOff, startHost } from '../../src/lab/power';
import { makeReady } from '../../src/lab/ready-cluster';
import { INDEX_INTERNAL, superblockByte } from '../../src/metadata/layout';
import { decodeSuperblock09, encodeSuperblock09 } from '../../src/metadata/superblock-09';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { Cluster } from '../e2e/cluster';
import { pause, until } from '../until';
import { becomeHealthy, BLOCKS, checkDisks, log, optionsOf, SEED, SOAK_SECONDS } from './healthy-cluster';
import { Promoter, type Surroundings } from './promoter';
import { BLOCK_BYTES, WrittenBlocks } from './written-blocks';

interface Round extends Surroundings {
  readonly cluster: Cluster;
  readonly promoters: readonly Promoter[];
}

const placeIn = (image: Buffer): number => superblockByte(image.length, INDEX_INTERNAL);
const superblockIn = (image: Buffer) => decodeSuperblock09(image.subarray(placeIn(image)));
const peersOf = ({ lab }: Round, host: LabHost): LabHost[] => lab.hosts.filter((peer) => peer !== host);

/** The disk and the votes, as in the snapshot of a virtual machine. */
async function restore(round: Round, host: LabHost): Promise<void> {
  const { lab, cluster } = round;
  const [state, saved] = [`${host.runDirectory}/lib`, `${host.directory}/saved`];
  const pid = cluster.daemon(host);
  process.kill(pid, 'SIGSTOP');
  const image = fs.readFileSync(host.disk);
  fs.cpSync(state, saved, { recursive: true });
  process.kill(pid, 'SIGCONT');
  const [before] = superblockIn(image).diskRecord?.timeline ?? [];
  await until('the peers know that the disk has moved on', () =>
    peersOf(round, host).every((peer) => {
      const [theirs] = superblockIn(fs.readFileSync(peer.disk)).diskRecord?.timeline ?? [];
      return (theirs?.confirmed ?? 0) > (theirs?.uuid === before?.uuid ? (before?.reached ?? 0) : 0);
    }),
  );
  await powerOff(lab, [host]);
  fs.writeFileSync(host.disk, image);
  fs.rmSync(state, { recursive: true });
  fs.renameSync(saved, state);
  await pause(round.random.below(3000));
  await startHost(lab, host);
}

/** With a clone that has been another resource's: the same UUIDs, and other data. */
async function swap({ lab }: Round, host: LabHost): Promise<void> {
  await killHost(host);
  const clone = fs.readFileSync(host.disk).fill(0x5a, 0, BLOCKS * BLOCK_BYTES);
  clone.set(
    encodeSuperblock09({ ...superblockIn(clone), label: { resource: 'clone', volume: 0 } }),
    placeIn(clone),
  );
  fs.renameSync(host.disk, `${host.disk}.own`);
  fs.writeFileSync(host.disk, clone, { mode: 0o600 });
  await expect(startHost(lab, host)).rejects.toThrow('is the disk of resource clone');
  fs.renameSync(`${host.disk}.own`, host.disk);
  await drbdadm(lab, host, 'adjust', 'r0');
}

async function shorten({ lab, random, cluster }: Round, host: LabHost): Promise<void> {
  const { size } = fs.statSync(host.disk);
  fs.truncateSync(host.disk, random.below(BLOCKS) * BLOCK_BYTES);
  await until('the disk is detached', async () =>
    (await drbdadm(lab, host, 'dstate', 'r0')).stdout.startsWith('Diskless'),
  );
  fs.truncateSync(host.disk, size);
  await cluster.run(host, 'drbdadm', 'create-md', '--force', 'r0');
}

/** Nothing can know of damage before a scrub has found it, so the application pauses until then. The scrub does not repair. */
async function damage(round: Round, host: LabHost): Promise<void> {
  const { cluster, promoters, random, lab } = round;
  await Promise.all(promoters.map((promoter) => promoter.stop()));
  await checkDisks(round);
  const disk = fs.openSync(host.disk, 'r+');
  for (let left = 8; left > 0; left--)
    fs.writeSync(disk, Buffer.alloc(BLOCK_BYTES, 0xee), 0, BLOCK_BYTES, random.below(BLOCKS) * BLOCK_BYTES);
  fs.closeSync(disk);
  expect((await cluster.ask(host, 'udrbd', 'scrub', 'r0')).exitCode).toBe(2);
  for (const promoter of promoters) promoter.start();
  // A new disk copies every block, perhaps from the damaged one.
  await shorten(round, random.pick(peersOf(round, host)));
  await becomeHealthy(round);
  await until('a scrub has repaired the rest', async () => {
    const scrubs = lab.hosts.map((one) => cluster.ask(one, 'udrbd', 'scrub', 'r0', '--repair'));
    return (await Promise.all(scrubs)).some(({ exitCode }) => exitCode === 0);
  });
}

const MISHAPS = [restore, swap, shorten, damage];

test(
  'no restored, swapped, shortened or damaged disk is taken for the good copy',
  async () => {
    const shape = { resources: 1, volumes: 1, options: [...optionsOf('three-disks'), 'verify-alg=crc32c'] };
    const cluster = await Cluster.create(3, (hosts) => labConfiguration(hosts, shape));
    const { lab } = cluster;
    const random = RandomStream.fromSeed(SEED).split('mishaps');
    const around: Surroundings = { lab, log, random, blocks: new WrittenBlocks(BLOCKS), failures: [] };
    const promoters = lab.hosts.map(
      (host, index) => new Promoter({ ...around, random: random.split(host.name) }, host, 100 + 300 * index),
    );
    log(`mishaps: seed ${SEED}`);
    try {
      await startDaemons(lab);
      await makeReady(lab);
      const end = Date.now() + (SOAK_SECONDS / 4) * 1000;
      do
        for (const mishap of MISHAPS) {
          const host = random.pick(lab.hosts);
          for (const promoter of promoters) promoter.start();
          await becomeHealthy(around);
          log(`${mishap.name} ${host.name}`);
          await mishap({ ...around, cluster, promoters }, host);
          await becomeHealthy(around);
          await Promise.all(promoters.map((promoter) => promoter.stop()));
          expect(around.failures).toEqual([]);
          await checkDisks(around);
        }
      while (Date.now() < end);
    } catch (error) {
      process.stderr.write(`${cluster.logs(100)}${around.failures.join('\n')}\n`);
      throw error;
    } finally {
      await Promise.all(promoters.map((promoter) => promoter.stop(true)));
      await cluster.destroy();
    }
  },
  (SOAK_SECONDS + 600) * 1000,
);
