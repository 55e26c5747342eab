/**
 * Three nodes with three workers each, on a network that breaks links and damages handshakes, while workers stall, crash and reload.
 * Nobody repairs anything. After each round all links are connected, and the reader of `events2` on each node knows the node's state.
 * UDRBD_SOAK_SECONDS (240, of which this takes half) and UDRBD_SOAK_SEED say how long and which faults.
 */
import fs from 'node:fs';
import { labConfiguration, diskFiles } from '../../src/lab/lab-configuration';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { staleFacts } from '../drbdsetup/replayed-events';
import { Cluster } from '../e2e/cluster';
import { Relay } from '../e2e/relay';
import { Running } from '../running';
import { pause, until } from '../until';
import { log, SEED, SOAK_SECONDS } from './healthy-cluster';

const HOSTS = [0, 1, 2];
const SECONDS = SOAK_SECONDS / 2;
const shape = {
  resources: 3,
  volumes: 1,
  options: ['connect-int=2', 'ping-timeout=50', 'socket-check-timeout=1'],
};
/** All of a handshake lies within the first bytes of its streams. */
const HANDSHAKE_BYTES = 500;

async function startCluster(): Promise<Cluster> {
  const cluster = await Cluster.create(HOSTS.length, (hosts) => labConfiguration(hosts, shape));
  // r2 has no secret.
  for (const name of ['r0', 'r1'])
    cluster.editConfig(
      new RegExp(`resource "?${name}"? \\{[^]*?net \\{`),
      `$& cram-hmac-alg sha256; shared-secret "of-${name}";`,
    );
  for (const host of HOSTS) {
    for (const file of diskFiles(cluster.host(host).directory, shape))
      fs.writeFileSync(file, Buffer.alloc(4 << 20));
    await cluster.run(host, 'drbdadm', 'create-md', '--force', '--max-peers=2', 'all');
    await cluster.run(host, 'env', 'UDRBD_WORKERS=3', 'drbdd', '--detach');
    await cluster.run(host, 'drbdadm', 'up', 'all');
  }
  await cluster.run(0, 'drbdadm', 'primary', '--force', 'all');
  await cluster.run(0, 'drbdadm', 'secondary', 'all');
  return cluster;
}

/** As a cluster manager reads: when `events2` ends, it starts another. */
class Reader {
  running: Running | undefined;
  starts = 0;
  private isWanted = true;

  constructor(private readonly env: NodeJS.ProcessEnv) {
    void this.read();
  }
  private async read(): Promise<void> {
    for (; this.isWanted; await pause(500)) {
      this.starts++;
      await (this.running = new Running(['drbdsetup', 'events2'], { env: this.env })).status;
    }
  }
  stop(): void {
    this.isWanted = false;
    this.running?.child.kill();
  }
}

function faultsOf(cluster: Cluster, relay: Relay, random: RandomStream) {
  const resource = (): string => `r${random.below(shape.resources)}`;
  return {
    cut: () => relay.cut(),
    crash: (host: number) => cluster.crash(host, resource()),
    reload: (host: number) => cluster.ask(host, 'drbdd', '--reload'),
    promote: (host: number) =>
      cluster.ask(host, 'sh', '-c', 'drbdadm primary $0 && drbdadm secondary $0', resource()),
    stall: async (host: number) => {
      const pid = cluster.workers(host)[1 + random.below(2)];
      if (pid === undefined) return;
      process.kill(pid, 'SIGSTOP');
      await pause(1000 + random.below(3000));
      process.kill(pid, 'SIGCONT');
    },
  };
}

async function untilAllIsCurrent(cluster: Cluster, readers: readonly Reader[]): Promise<void> {
  for (const [host, reader] of readers.entries()) {
    let problems: string[] = [];
    const isCurrent = async (): Promise<boolean> => {
      const now = (await cluster.ask(host, 'drbdsetup', 'events2', '--now')).stdout;
      const links = now.match(/connection:Connected/g)?.length ?? 0;
      problems = [
        ...(links === 2 * shape.resources ? [] : [now]),
        ...staleFacts(reader.running?.stdout ?? '', now),
      ];
      return problems.length === 0;
    };
    await until(
      () => `${cluster.host(host).name}: ${problems.join('\n')}\n${cluster.logs(60)}`,
      isCurrent,
      120_000,
    );
  }
}

test(
  'links come back and readers stay current without an operator',
  async () => {
    log(`links: seed ${SEED}, ${SECONDS} seconds`);
    const [random, noise] = [
      RandomStream.fromSeed(SEED).split('faults'),
      RandomStream.fromSeed(SEED).split('noise'),
    ];
    const cluster = await startCluster();
    const relay = await Relay.between(cluster, shape.resources);
    const readers = HOSTS.map((host) => new Reader(cluster.env(host)));
    const faults = Object.entries(faultsOf(cluster, relay, random));
    const counts = { rounds: 0, faults: 0, damaged: 0 };
    const damage = (piece: Buffer, offset: number): void => {
      if (offset > HANDSHAKE_BYTES || noise.below(12) > 0) return;
      const at = noise.below(piece.length);
      piece.writeUInt8(piece.readUInt8(at) ^ (1 << noise.below(8)), at);
      counts.damaged++;
    };
    try {
      await untilAllIsCurrent(cluster, readers);
      for (const end = Date.now() + SECONDS * 1000; Date.now() < end; counts.rounds++) {
        relay.onPiece = damage;
        relay.cut();
        for (let left = 4; left > 0; left--, counts.faults++) {
          const [[name, play] = [], host] = [faults[random.below(faults.length)], random.below(HOSTS.length)];
          log(`${name} ${cluster.host(host).name}`);
          await play?.(host);
          await pause(random.below(1000));
        }
        relay.onPiece = () => undefined;
        await untilAllIsCurrent(cluster, readers);
      }
      expect(counts.damaged).toBeGreaterThan(0);
      log(`links: ${JSON.stringify({ ...counts, readers: readers.map(({ starts }) => starts) })}`);
    } finally {
      for (const reader of readers) reader.stop();
      relay.close();
      await cluster.destroy();
    }
  },
  (SECONDS + 600) * 1000,
);
