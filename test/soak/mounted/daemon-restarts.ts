/** Reloads, and kills of workers and supervisors. Each is over when both processes serve again. */
import { runningPid } from '../../../src/host-files/run-directory';
import { workerFolderOf, workerOf } from '../../../src/host-files/worker-files';
import { type LabHost } from '../../../src/lab/lab-host';
import { type RandomStream } from '../../../src/simulation/world/random-stream';
import { until } from '../../until';
import { type MountedCluster, PATIENCE } from './mounted-cluster';

export interface Restart {
  readonly name: string;
  /** Resolves with what has happened, to be counted. */
  play(): Promise<readonly string[]>;
}

async function reload(cluster: MountedCluster, host: LabHost): Promise<string> {
  const { exitCode, stderr } = await cluster.ask(host, 'drbdd', '--reload');
  if (exitCode === 0) return 'reload';
  const reason = /^drbdd: Not reloaded.*: ([^:\n]+)$/m.exec(stderr.replace(/ \(.*/, ''))?.[1];
  return reason === undefined
    ? `reload with a complaint: ${stderr.trim()}`
    : `refused reload: ${reason.replace(/alpha|beta|gamma/, 'HOST')}`;
}

async function killWorker(cluster: MountedCluster, host: LabHost, resource: string): Promise<string[]> {
  const returned = new RegExp(`${resource}: (?:Goes on|Its users get I/O errors)`);
  const returns = (): number => cluster.log(host).split(returned).length;
  const [before, pid] = [returns(), runningPid(workerFolderOf(host.runDirectory, resource))];
  if (pid === undefined) throw new Error(`${host.name} has no worker`);
  process.kill(pid, 'SIGKILL');
  await until(`${host.name} goes on`, () => returns() > before, PATIENCE);
  return [`killed worker ${workerOf(host.runDirectory, resource) ?? 1}`];
}

async function killSupervisor(cluster: MountedCluster, host: LabHost, resource: string): Promise<string[]> {
  const title = `udrbd-supervisor ${workerFolderOf(host.runDirectory, resource)}`;
  const find = async (): Promise<number> => Number((await cluster.ask(host, 'pgrep', '-fx', title)).stdout);
  let pid = 0;
  // After a reload it replaces itself, and has no title for a moment.
  await until(`${host.name} has a supervisor`, async () => (pid = await find()) > 0);
  process.kill(pid, 'SIGKILL');
  await until(`${host.name} has another supervisor`, async () => ![0, pid].includes(await find()));
  return ['killed supervisor'];
}

export function someRestart(
  cluster: MountedCluster,
  hosts: readonly LabHost[],
  random: RandomStream,
): Restart {
  const host = random.pick(hosts);
  const resource = cluster.layout.neighbour === undefined ? 'r0' : random.pick(['r0', 'r0', 'idle']);
  const worker = {
    name: `kill -9 of ${resource}'s worker on ${host.name}`,
    play: () => killWorker(cluster, host, resource),
  };
  return random.pick<Restart>([
    worker,
    worker,
    {
      name: `kill -9 of ${resource}'s supervisor on ${host.name}`,
      play: () => killSupervisor(cluster, host, resource),
    },
    { name: `reload on ${host.name}`, play: async () => [await reload(cluster, host)] },
    {
      name: `reload on ${hosts.map(({ name }) => name).join(', ')}`,
      play: () => Promise.all(hosts.map((one) => reload(cluster, one))),
    },
  ]);
}
