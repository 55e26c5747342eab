/** Machines for `init` and `join` on this one: each has a name, a loopback address, a configuration and a run directory. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { dropDaemons } from '../../src/lab/daemons';
import { freeAddresses } from '../../src/lab/free-addresses';
import { endDaemons } from '../end-daemons';
import { Running } from '../running';
import { until } from '../until';

const BIN = path.resolve(__dirname, '../../bin');
export const PORT = 7789;

interface Result {
  readonly status: number;
  readonly stdout: string;
  /** Both streams. */
  readonly output: string;
}

export class Machines {
  readonly folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-join-'));
  /** Variables for all commands, and so for the daemons. */
  settings: NodeJS.ProcessEnv = {};
  private readonly used = new Set<string>();
  private addresses: readonly string[] = [];

  static async make(): Promise<Machines> {
    const machines = new Machines();
    machines.addresses = await freeAddresses(4, PORT);
    return machines;
  }

  file = (...names: readonly string[]): string => path.join(this.folder, ...names);
  /** Hosts are called a, b, c and d. */
  address = (host: string): string => this.addresses['abcd'.indexOf(host)] ?? '';
  disk = (host: string): string => this.file(`${host}.img`);
  node = (host: string): string[] => [
    `--node=${host}=${this.address(host)}`,
    `--disk=${host}=${this.disk(host)}`,
  ];

  environment(host: string): NodeJS.ProcessEnv {
    return {
      // With a folder bin-HOST, that host has another release.
      PATH: `${this.file(`bin-${host}`)}:${BIN}:${process.env.PATH}`,
      HOME: process.env.HOME,
      __DRBD_NODE__: host,
      UDRBD_RUN_DIR: this.file(`run-${host}`),
      UDRBD_CONFIG: this.file(host, 'drbd.conf'),
      UDRBD_DEVICE_DIR: this.file(`dev-${host}`),
      UDRBD_RESIDENT: 'no',
      ...this.settings,
    };
  }

  async on(host: string, program: string, ...words: readonly string[]): Promise<Result> {
    this.used.add(host);
    const run = new Running([program, ...words], { env: this.environment(host), cwd: this.folder });
    return { status: (await run.status) ?? 128, stdout: run.stdout, output: run.stdout + run.stderr };
  }
  async must(host: string, program: string, ...words: readonly string[]): Promise<string> {
    const { status, stdout, output } = await this.on(host, program, ...words);
    if (status !== 0)
      throw new Error(`${host}: ${program} ${words.join(' ')}: exit code ${status}\n${output}`);
    return stdout;
  }
  /** Writes r0.res for these hosts. */
  init(hosts: string, ...more: readonly string[]): Promise<string> {
    return this.must('a', 'udrbd', 'init', 'r0', `--port=${PORT}`, ...[...hosts].flatMap(this.node), ...more);
  }
  join(host: string, ...words: readonly string[]): Promise<string> {
    return this.must(host, 'udrbd', 'join', ...(words.length === 0 ? ['r0.res'] : words));
  }
  /** What a join that must fail says. */
  async refusal(host: string, ...words: readonly string[]): Promise<string> {
    const { status, output } = await this.on(host, 'udrbd', 'join', ...words);
    expect([status, output]).toEqual([1, expect.stringContaining('udrbd: ')]);
    return output;
  }
  /** All disks that the host knows of. */
  untilUpToDate(host: string, disks: number): Promise<void> {
    let status = '';
    const look = async (): Promise<boolean> =>
      (status = await this.must(host, 'drbdsetup', 'status')).match(/disk:UpToDate/g)?.length === disks;
    return until(() => `${disks} disks are UpToDate:\n${status}`, look);
  }

  async destroy(): Promise<void> {
    const directories = [...this.used].map((host) => this.file(`run-${host}`));
    await endDaemons(...directories);
    // Another daemon may just be starting, and has no pid file yet.
    await dropDaemons(directories.map((runDirectory) => ({ runDirectory })));
    fs.rmSync(this.folder, { recursive: true, force: true });
  }
}
