/**
 * The explorer's promisedLayouts on real daemons, with overlapping faults and a cluster manager: no flushed write is lost, what a
 * Primary has read changes only by its writes, UpToDate disks end equal, the cluster gets healthy
 * without an operator, and no disk is synced as a whole.
 * UDRBD_SOAK_SECONDS (240, for all promisedLayouts together), UDRBD_SOAK_LAYOUT and UDRBD_SOAK_SEED say how long and which.
 */
import fs from 'node:fs';
import { complaints } from '../../src/lab/conditions';
import { startDaemons } from '../../src/lab/in-this-process';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { disksOf } from '../../src/lab/lab-host';
import { labStatus } from '../../src/lab/lab-status';
import { makeReady } from '../../src/lab/ready-cluster';
import { promisedLayouts } from '../../src/simulation/explorer/layouts';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { Cluster } from '../e2e/cluster';
import { pause, until } from '../until';
import { attach, playFaults } from './overlapping-faults';
import { Promoter, type Surroundings } from './promoter';
import { BLOCK_BYTES, versionIn, WINDOW, WrittenBlocks } from './written-blocks';

/** One activity-log extent of a disk of four: a resync of more than two is a full one. */
const BLOCKS = 1024;
const TIMEOUTS = ['ping-int=1', 'ping-timeout=15', 'connect-int=2'];
const { UDRBD_SOAK_SECONDS = 240, UDRBD_SOAK_SEED = Date.now() % 100_000, UDRBD_SOAK_LAYOUT } = process.env;
const chosen = [...promisedLayouts].filter(([name]) => name === (UDRBD_SOAK_LAYOUT ?? name));
const SECONDS = Number(UDRBD_SOAK_SECONDS) / chosen.length;

const log = (line: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 23)} ${line}\n`);

/** A refused attach is tried again, as LINSTOR does; nothing else is done for the cluster. */
async function becomeHealthy(around: Surroundings): Promise<void> {
  const { lab, blocks } = around;
  let wrong: readonly string[] = [];
  await until(
    () => wrong.join('; '),
    async () => {
      wrong = complaints(await labStatus(lab));
      const detached = lab.hosts.filter(({ name }) => wrong.includes(`${name}: disk is Diskless`));
      for (const host of detached) await attach(around, host).then(() => pause(1000));
      return wrong.length === 0;
    },
  );
  const { writes } = blocks;
  await until('completed writes', () => blocks.writes > writes + 2 * WINDOW);
}

/** Each with its version on each disk. */
function differingBlocks(disks: readonly Buffer[]): string[] {
  return Array.from({ length: BLOCKS }, (_, block) => block).flatMap((block) => {
    const copies = disks.map((disk) => disk.subarray(block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES));
    const areEqual = copies.every((copy) => copies[0]?.equals(copy));
    return areEqual ? [] : [`${block} (${copies.map(versionIn).join('/')})`];
  });
}

/** With the application stopped, and all disks UpToDate. */
async function checkDisks({ lab, blocks }: Surroundings): Promise<void> {
  const read = (): Buffer[] =>
    lab.hosts.flatMap(disksOf).map((file) => fs.readFileSync(file).subarray(0, BLOCKS * BLOCK_BYTES));
  let differing: readonly string[] = [];
  await until(
    () => `equal disks; these blocks differ: ${differing.join(', ')}`,
    () => (differing = differingBlocks(read())).length === 0,
  );
  expect(read().map(blocks.checker()).filter(Boolean)).toEqual([]);
}

const isSplitBrain = (line: string): boolean => /Split-Brain detected.*unresolved|Unrelated data/.test(line);
const isFullSync = (line: string): boolean => Number(/\[(\d+) bits set/.exec(line)?.[1]) > 2 * BLOCKS;

/** A full sync fails the test at its end only, since worse may follow. Its logs are printed at once. */
function checkLogs(cluster: Cluster, fullSyncs: Set<string>): void {
  const lines = cluster.logs(Infinity).split('\n');
  expect(lines.filter(isSplitBrain)).toEqual([]);
  const known = fullSyncs.size;
  for (const line of lines.filter(isFullSync)) fullSyncs.add(line);
  if (fullSyncs.size > known) log(`a full sync:\n${cluster.logs(300)}`);
}

test.each(chosen)(
  '%s keeps the promise',
  async (name, lines) => {
    log(`${name}: seed ${UDRBD_SOAK_SEED}, ${SECONDS} seconds`);
    const { settings, managed } = parseHistory(lines.join('\n'));
    const options = lines
      .filter((line) => !/^(hosts|diskless|manager) /.test(line))
      .map((line) => line.replace(' ', '='));
    const shape = { resources: 1, volumes: 1, options: [...options, ...TIMEOUTS, 'auto-promote=no'] };
    const cluster = await Cluster.create(
      settings.hosts,
      (hosts) => labConfiguration(hosts, shape),
      settings.diskless.size,
    );
    const { lab } = cluster;
    const random = RandomStream.fromSeed(Number(UDRBD_SOAK_SEED)).split(name);
    const around: Surroundings = { lab, log, random, blocks: new WrittenBlocks(BLOCKS), failures: [] };
    const promoters = lab.hosts.map(
      (host, index) =>
        new Promoter(
          { ...around, random: random.split(host.name) },
          host,
          index === managed?.firstPrimary ? 100 : 400 + 100 * index,
        ),
    );
    const fullSyncs = new Set<string>();
    try {
      await startDaemons(lab);
      await makeReady(lab);
      let faults = 0;
      for (const end = Date.now() + SECONDS * 1000; Date.now() < end;) {
        for (const promoter of promoters) promoter.start();
        await becomeHealthy(around);
        faults += await playFaults(around);
        await becomeHealthy(around);
        await Promise.all(promoters.map((promoter) => promoter.stop()));
        expect(around.failures).toEqual([]);
        await checkDisks(around);
        checkLogs(cluster, fullSyncs);
      }
      const { writes, flushes, reads } = around.blocks;
      log(`${name}: ${faults} faults, ${writes} writes, ${flushes} flushes, ${reads} blocks read`);
    } catch (error) {
      process.stderr.write(`${cluster.logs(300)}${around.failures.join('\n')}\n`);
      throw error;
    } finally {
      await Promise.all(promoters.map((promoter) => promoter.stop(true)));
      await cluster.destroy();
    }
    expect([...fullSyncs]).toEqual([]);
  },
  (SECONDS + 600) * 1000,
);
