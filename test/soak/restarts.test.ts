/**
 * A mounted ext4 under load, with the text of `udrbd init`: daemons are reloaded and killed during one other fault or operation.
 * None of those alone causes an I/O error, so there may be none at all, and no flushed record may be lost.
 * UDRBD_SOAK_SECONDS (240, for all layouts together), UDRBD_SOAK_LAYOUT, UDRBD_SOAK_FAULT and UDRBD_SOAK_SEED say how long and which.
 */
import path from 'node:path';
import { type LabHost } from '../../src/lab/lab-host';
import { RandomStream } from '../../src/simulation/world/random-stream';
import { oldKernel, testWith } from '../e2e/device-lab';
import { pause, until } from '../until';
import { someRestart } from './mounted/daemon-restarts';
import { type Layout, MountedCluster, PATIENCE } from './mounted/mounted-cluster';
import { type OtherFault, otherFaults } from './mounted/other-faults';
import { RecordWriter } from './mounted/record-writer';

const LAYOUTS: Readonly<Record<string, Layout>> = {
  init: { neighbour: 'before' },
  'init-manager': { hasManager: true, neighbour: 'after' },
  'init-tiebreaker': { hasTiebreaker: true, neighbour: 'before' },
  'init-tiebreaker-manager': { hasTiebreaker: true, hasManager: true },
  'init-proxy': { hasProxies: true },
};
const RESTARTS_PER_FAULT = 4;
const { UDRBD_SOAK_SECONDS = 240, UDRBD_SOAK_SEED = Date.now() % 100_000 } = process.env;
const { UDRBD_SOAK_LAYOUT, UDRBD_SOAK_FAULT } = process.env;
const chosen = Object.entries(LAYOUTS).filter(([name]) => name === (UDRBD_SOAK_LAYOUT ?? name));
const SECONDS = Number(UDRBD_SOAK_SECONDS) / chosen.length;

const onMachine = testWith('restarts under a mounted file system', ['mkfs.ext4', 'pgrep'], oldKernel());
const log = (line: string): void =>
  void process.stderr.write(`${new Date().toISOString().slice(11, 23)} ${line}\n`);

class Soak {
  readonly counts = new Map<string, number>();
  /** When the round began. */
  since = '';
  private writers: RecordWriter[] = [];
  private kindsLeft: string[] = [];

  constructor(
    private readonly cluster: MountedCluster,
    private readonly random: RandomStream,
  ) {}

  private count(what: string, number = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + number);
  }
  /** Each kind once before any comes again. */
  private nextFault(primary: LabHost): OtherFault {
    const all = otherFaults(this.cluster, primary, this.random);
    if (this.kindsLeft.length === 0)
      this.kindsLeft = UDRBD_SOAK_FAULT?.split(',') ?? [...new Set(all.map(({ kind }) => kind))];
    const [kind] = this.kindsLeft.splice(this.random.below(this.kindsLeft.length), 1);
    return this.random.pick(all.filter((fault) => fault.kind === kind));
  }
  private checkWriters(): void {
    expect(this.writers.flatMap(({ failure }) => failure ?? [])).toEqual([]);
  }
  private async ioGoesOn(): Promise<void> {
    const goals = this.writers.map(({ flushed }) => flushed + 2);
    const hasMoved = ({ flushed, failure }: RecordWriter, index: number): boolean =>
      failure !== undefined || flushed >= (goals[index] ?? 0);
    await until('I/O goes on', () => this.writers.every(hasMoved), PATIENCE);
    this.checkWriters();
  }
  private async restartsDuring(fault: OtherFault): Promise<void> {
    const { cluster, random } = this;
    const hosts = cluster.lab.hosts.filter((host) => host !== fault.spared);
    for (let left = RESTARTS_PER_FAULT; left > 0; left--) {
      await pause(random.below(random.pick([100, 2000])));
      const restart = someRestart(cluster, hosts, random);
      log(`  ${restart.name}`);
      for (const outcome of await restart.play()) this.count(outcome);
      await this.ioGoesOn();
    }
  }

  /** Ends with the file system mounted on any host with a disk, where the records are read. */
  async round(primary: LabHost): Promise<void> {
    const { cluster, random } = this;
    this.since = new Date().toISOString();
    this.writers = ['one', 'two'].map(
      (name) => new RecordWriter(path.join(cluster.mountPoint, name), random.split(name)),
    );
    await this.ioGoesOn();
    const fault = this.nextFault(primary);
    log(`${primary.name} is Primary; ${fault.kind} ${fault.host?.name ?? ''}`);
    await fault.begin();
    await this.restartsDuring(fault);
    await fault.end();
    await cluster.becomeHealthy();
    await this.ioGoesOn();
    await this.stopWriters();
    this.checkWriters();
    await cluster.unmount();
    await cluster.checkDisks();
    await cluster.mount(random.pick(cluster.withDisks));
    for (const writer of this.writers) expect(await writer.lostRecords()).toEqual([]);
    for (const { flushed } of this.writers) this.count('flushed record', flushed);
    this.count(`round with ${fault.kind}`);
    log(`  longest wait: ${Math.round(Math.max(...this.writers.map(({ longestWait }) => longestWait)))} ms`);
  }
  stopWriters(): Promise<unknown> {
    return Promise.all(this.writers.map((writer) => writer.stop()));
  }
}

/** A round that takes longer is taken from the time of the next layout. */
let end: number | undefined;

for (const [name, layout] of chosen)
  onMachine(
    `${name}: reloads and kills fail no request`,
    async () => {
      log(`${name}: seed ${UDRBD_SOAK_SEED}, ${SECONDS} seconds`);
      end = (end ?? Date.now()) + SECONDS * 1000;
      const cluster = await MountedCluster.create(layout);
      const random = RandomStream.fromSeed(Number(UDRBD_SOAK_SEED)).split(name);
      const soak = new Soak(cluster, random);
      try {
        await cluster.mount(random.pick(cluster.withDisks), true);
        while (Date.now() < end && cluster.primary !== undefined) await soak.round(cluster.primary);
        await cluster.unmount();
      } catch (error) {
        process.stderr.write(`${cluster.logsSince(soak.since)}\n`);
        log(`${name} fails: ${String(error)}`);
        throw error;
      } finally {
        for (const [what, count] of [...soak.counts].sort()) log(`${name}: ${count} x ${what}`);
        await Promise.all([soak.stopWriters(), cluster.destroy()]);
      }
    },
    (SECONDS + 900) * 1000,
  );
