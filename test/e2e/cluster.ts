/** A lab with the test's own configuration, whose daemons the test starts and kills. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { noRestartFile } from '../../src/host-files/run-directory';
import { createLab, destroyLab, type LabPlan } from '../../src/lab/lab';
import { hostNames, labConfiguration } from '../../src/lab/lab-configuration';
import { makeReady } from '../../src/lab/ready-cluster';
import { until } from '../until';
import { killDaemons, LabDriver } from './lab-driver';
import { holdsFiles } from '../../src/lab/daemons';

const MiB = 1024 * 1024;
/** Milliseconds: DRBD's default. The daemon warns of shorter turns, too, but a virtual machine that is held up makes those. */
const PING_TIMEOUT = 500;

export class Cluster extends LabDriver {
  protected readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-e2e-'));

  /** Hosts with empty disks; nothing runs yet. The last `diskless` of them have none. */
  static async create(
    hosts: number,
    configuration: LabPlan['configuration'] = labConfiguration,
    diskless = 0,
    more: Pick<LabPlan, 'size' | 'canFail' | 'blockDevices'> = { size: 16 * MiB, canFail: true },
  ): Promise<Cluster> {
    const [cluster, names] = [new Cluster(), hostNames(hosts)];
    const clients = names.slice(hosts - diskless);
    await createLab({ directory: cluster.directory, names, clients, configuration, ...more });
    return cluster;
  }
  /** As `create`, with daemons that cannot be told to fail: they reach their disks as on a real host. */
  static plain(hosts: number, blockDevices: boolean, text: LabPlan['configuration']): Promise<Cluster> {
    return Cluster.create(hosts, text, 0, { size: MiB, blockDevices });
  }
  /** Connected hosts with up-to-date disks. */
  static async ready(hosts: number, configuration?: LabPlan['configuration']): Promise<Cluster> {
    const cluster = await Cluster.create(hosts, configuration);
    try {
      await makeReady(cluster.lab);
      return cluster;
    } catch (error) {
      process.stderr.write(cluster.logs());
      await cluster.destroy();
      throw error;
    }
  }
  /** Waits until `drbdadm dstate` says so on that host. */
  async untilDisks(index: number, wanted: string): Promise<void> {
    let last = '';
    await until(
      () => `${this.host(index).name}: disks are ${last}, not ${wanted}\n${this.logs()}`,
      async () => (last = (await this.ask(index, 'drbdadm', 'dstate', 'r0')).stdout.trim()) === wanted,
    );
  }
  /** All daemons stand still, `meanwhile` is done, and they die with whatever they have started. */
  async killAll(meanwhile: () => void): Promise<void> {
    const daemons = this.lab.hosts.map((_, index) => this.daemon(index));
    for (const pid of daemons) process.kill(pid, 'SIGSTOP');
    meanwhile();
    this.lab.hosts.forEach((_, index) => this.keepDead(index));
    await killDaemons(daemonsBelow(this.lab.directory));
  }
  async kill(...indexes: readonly number[]): Promise<void> {
    for (const index of indexes) this.keepDead(index);
    const all = indexes.flatMap((index) => this.workers(index));
    await killDaemons(indexes.map((index) => this.daemon(index)));
    await until('the further workers have followed', () => !all.some(holdsFiles));
  }
  private keepDead(index: number): void {
    fs.writeFileSync(noRestartFile(this.host(index).runDirectory), '');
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
