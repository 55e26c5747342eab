/** Hosts for end-to-end tests: the lab's, driven by the built programs. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { noRestartFile } from '../../src/control/channel/run-directory';
import { daemonOf, holdsFiles } from '../../src/lab/daemons';
import { createLab, destroyLab, type Lab } from '../../src/lab/lab';
import { hostNames, labConfiguration } from '../../src/lab/lab-configuration';
import { type LabHost } from '../../src/lab/lab-host';
import { makeReady } from '../../src/lab/ready-cluster';
import { ask, type Answer } from '../../src/lab/run-on-host';
import { until } from '../until';

const MiB = 1024 * 1024;
/** Milliseconds: DRBD's default. The daemon warns of shorter turns, too, but a virtual machine that is held up makes those. */
const PING_TIMEOUT = 500;

/** Resolves when their sockets and locks are free. */
async function killDaemons(pids: readonly number[]): Promise<void> {
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await until('the daemons are gone', () => !pids.some(holdsFiles));
}

export class Cluster {
  private constructor(readonly lab: Lab) {}

  /** Hosts with empty disks; nothing runs yet. The last `diskless` of them have none. */
  static async create(
    hosts: number,
    configuration: (hosts: readonly LabHost[]) => string = labConfiguration,
    diskless = 0,
  ): Promise<Cluster> {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-e2e-'));
    const names = hostNames(hosts);
    const clients = names.slice(hosts - diskless);
    return new Cluster(
      await createLab({ directory, names, clients, size: 16 * MiB, configuration, canFail: true }),
    );
  }
  /** As `create`, with daemons that cannot be told to fail: they reach their disks as on a real host. */
  static async plain(
    hosts: number,
    blockDevices: boolean,
    configuration: (hosts: readonly LabHost[]) => string,
  ): Promise<Cluster> {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-e2e-'));
    return new Cluster(
      await createLab({ directory, names: hostNames(hosts), size: MiB, configuration, blockDevices }),
    );
  }
  /** Connected hosts with up-to-date disks. */
  static async ready(hosts: number): Promise<Cluster> {
    const cluster = await Cluster.create(hosts);
    try {
      await makeReady(cluster.lab);
      return cluster;
    } catch (error) {
      process.stderr.write(cluster.logs());
      await cluster.destroy();
      throw error;
    }
  }
  host(index: number): LabHost {
    const host = this.lab.hosts[index];
    if (host === undefined) throw new Error(`no host ${index}`);
    return host;
  }
  ask(index: number, ...words: readonly string[]): Promise<Answer> {
    return ask(this.host(index), this.lab.configFile, words);
  }
  /** Output of a command that must succeed. */
  async run(index: number, ...words: readonly string[]): Promise<string> {
    const { exitCode, stdout, stderr } = await this.ask(index, ...words);
    if (exitCode !== 0)
      throw new Error(`${words.join(' ')}: exit code ${exitCode}\n${stdout}${stderr}${this.logs()}`);
    return stdout;
  }
  /** Waits until `drbdadm dstate` says so on that host. */
  async untilDisks(index: number, wanted: string): Promise<void> {
    let last = '';
    try {
      await until(wanted, async () => {
        last = (await this.ask(index, 'drbdadm', 'dstate', 'r0')).stdout.trim();
        return last === wanted;
      });
    } catch {
      throw new Error(`${this.host(index).name}: disks are ${last}, not ${wanted}\n${this.logs()}`);
    }
  }
  /** The daemon's process id. */
  daemon(index: number): number {
    const pid = daemonOf(this.host(index));
    if (pid === undefined) throw new Error(`${this.host(index).name} has no daemon`);
    return pid;
  }
  /** All daemons stand still, `meanwhile` is done, and they die with whatever they have started. */
  async killAll(meanwhile: () => void): Promise<void> {
    const daemons = this.lab.hosts.map((_, index) => this.daemon(index));
    for (const pid of daemons) process.kill(pid, 'SIGSTOP');
    meanwhile();
    this.lab.hosts.forEach((_, index) => this.keepDead(index));
    await killDaemons(daemonsBelow(this.lab.directory));
  }
  kill(...indexes: readonly number[]): Promise<void> {
    for (const index of indexes) this.keepDead(index);
    return killDaemons(indexes.map((index) => this.daemon(index)));
  }
  /** Kills the worker, and resolves when the next one serves. */
  async crash(index: number): Promise<void> {
    const pid = this.daemon(index);
    await killDaemons([pid]);
    await until('the next worker', () => (daemonOf(this.host(index)) ?? pid) !== pid);
  }
  private keepDead(index: number): void {
    fs.writeFileSync(noRestartFile(this.host(index).runDirectory), '');
  }
  /** The last `lines` lines of every daemon. */
  logs(lines = 30): string {
    return this.lab.hosts
      .map(({ name, runDirectory }) => {
        const file = path.join(runDirectory, 'drbdd.log');
        const text = fs.existsSync(file) ? fs.readFileSync(file, 'utf8').trimEnd() : '';
        return `--- ${name}\n${text.split('\n').slice(-lines).join('\n')}\n`;
      })
      .join('');
  }
  async destroy(): Promise<void> {
    const slow = [...this.logs(1000).matchAll(/^.*drbdd was busy for (\d+) ms.*$/gm)]
      .filter(([, milliseconds]) => Number(milliseconds) >= PING_TIMEOUT)
      .map(([line]) => line);
    await destroyLab(this.lab);
    if (slow.length > 0) throw new Error(`Peers that ping had no answer meanwhile:\n${slow.join('\n')}`);
  }
}

/** Process ids of daemons that serve a directory below `directory`. */
export function daemonsBelow(directory: string): readonly number[] {
  return fs
    .readdirSync('/proc')
    .map(Number)
    .filter((pid) => Number.isInteger(pid) && pid > 0)
    .filter((pid) => {
      try {
        const has = (what: string, text: string): boolean =>
          fs.readFileSync(`/proc/${pid}/${what}`, 'latin1').includes(text);
        return has('environ', `UDRBD_RUN_DIR=${directory}`) && has('cmdline', 'drbdd');
      } catch {
        return false;
      }
    });
}
