/**
 * The explorer's promisedLayouts on real daemons, with overlapping faults and a cluster manager: no flushed write is lost, what a
 * Primary has read changes only by its writes, UpToDate disks end equal, the cluster gets healthy
 * without an operator, and no disk is synced as a whole.
 * UDRBD_SOAK_SECONDS (240, for all promisedLayouts together), UDRBD_SOAK_LAYOUT and UDRBD_SOAK_SEED say how long and which.
 */
import { startDaemons } from '../../src/lab/in-this-process';
import { labConfiguration } from '../../src/lab/lab-configuration';
import { makeReady } from '../../src/lab/ready-cluster';
import { promisedLayouts } from '../../src/simulation/explorer/layouts';
import { parseHistory } from '../../src/simulation/history/parse-history';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { Cluster } from '../e2e/cluster';
import { becomeHealthy, BLOCKS, checkDisks, log, optionsOf, SEED, SOAK_SECONDS } from './healthy-cluster';
import { playFaults } from './overlapping-faults';
import { Promoter, type Surroundings } from './promoter';
import { WrittenBlocks } from './written-blocks';

const { UDRBD_SOAK_LAYOUT } = process.env;
const chosen = [...promisedLayouts].filter(([name]) => name === (UDRBD_SOAK_LAYOUT ?? name));
const SECONDS = SOAK_SECONDS / chosen.length;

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
    log(`${name}: seed ${SEED}, ${SECONDS} seconds`);
    const { nodes, firstPrimary } = parseHistory(lines.join('\n')).layout;
    const shape = { resources: 1, volumes: 1, options: optionsOf(name) };
    const cluster = await Cluster.create(
      nodes.length,
      (hosts) => labConfiguration(hosts, shape),
      nodes.filter(({ diskless }) => diskless).length,
    );
    const { lab } = cluster;
    const random = RandomStream.fromSeed(SEED).split(name);
    const around: Surroundings = { lab, log, random, blocks: new WrittenBlocks(BLOCKS), failures: [] };
    const promoters = lab.hosts.map(
      (host, index) =>
        new Promoter(
          { ...around, random: random.split(host.name) },
          host,
          index === firstPrimary ? 100 : 400 + 100 * index,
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
