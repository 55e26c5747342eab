/** Three hosts with the text that `udrbd init` writes, and ext4 mounted on one of them. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { complaints } from '../../../src/lab/conditions';
import { destroyLab, type Lab } from '../../../src/lab/lab';
import { disksOf, type LabHost, programDirectory } from '../../../src/lab/lab-host';
import { labStatus } from '../../../src/lab/lab-status';
import { newLab } from '../../../src/lab/new-lab';
import { powerOff } from '../../../src/lab/power';
import { proxiedConnections } from '../../../src/lab/proxied-connections';
import { LabDriver } from '../../e2e/lab-driver';
import { until } from '../../until';

const run = promisify(execFile);
const NAMES = ['alpha', 'beta', 'gamma'];
const SIZE = 64 << 20;
/** Milliseconds: a disk that hangs is detached after a minute. */
export const PATIENCE = 150_000;

export interface Layout {
  readonly hasTiebreaker?: boolean;
  readonly hasManager?: boolean;
  readonly hasProxies?: boolean;
  /** An idle resource comes up before or after r0, so r0 is in the second or the first of two workers. */
  readonly neighbour?: 'before' | 'after';
}

async function writeConfiguration(folder: string, layout: Layout): Promise<string> {
  const hosts = NAMES.map((name, index) => ({ name, address: `127.0.0.${index + 1}` }));
  const nodes = hosts.flatMap(({ name, address }, index) => [
    layout.hasTiebreaker === true && index === 2 ? '--tiebreaker' : '--node',
    `${name}=${address}`,
  ]);
  const manager = layout.hasManager === true ? ['--manager', 'pacemaker'] : [];
  const file = path.join(folder, 'r0.res');
  const rest = ['--disk', '/r0.img', '--size', '1G', '--mount', '/srv', '--output', file];
  await run(path.join(programDirectory(), 'udrbd'), ['init', 'r0', ...nodes, ...manager, ...rest]);
  if (layout.hasProxies === true) {
    const connections = proxiedConnections(0, hosts as LabHost[]);
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace(/connection-mesh {[^}]*}/, connections));
  }
  if (layout.neighbour !== undefined) {
    const own = fs.readFileSync(file, 'utf8');
    const on = hosts.map(({ name, address }, id) => `on ${name} { node-id ${id}; address ${address}:7700; }`);
    const idle = `resource idle {
      options { quorum majority; on-no-quorum suspend-io; }
      device minor 9; disk /idle.img; meta-disk internal;
      ${on.join('\n')}
      connection-mesh { hosts ${NAMES.join(' ')}; }
    }\n`;
    fs.writeFileSync(file, layout.neighbour === 'before' ? idle + own : own + idle);
  }
  return file;
}

export class MountedCluster extends LabDriver {
  protected readonly directory: string;
  readonly mountPoint: string;
  primary: LabHost | undefined;

  private constructor(
    readonly folder: string,
    private readonly created: Lab,
    readonly layout: Layout,
  ) {
    super();
    this.directory = created.directory;
    this.mountPoint = path.join(folder, 'mnt');
    fs.mkdirSync(this.mountPoint);
  }
  static async create(layout: Layout): Promise<MountedCluster> {
    const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'udrbd-soak-'));
    const config = await writeConfiguration(folder, layout);
    const shape = { hosts: 3, clients: 0, resources: 1, volumes: 1, option: [] };
    const lab = await newLab(path.join(folder, 'lab'), { ...shape, size: SIZE, blockDevices: true, config });
    return new MountedCluster(folder, lab, layout);
  }
  async destroy(): Promise<void> {
    await powerOff(this.lab, this.lab.hosts);
    await run('umount', ['--lazy', this.mountPoint]).catch(() => undefined);
    await destroyLab(this.lab);
    await run('rm', ['-rf', '--one-file-system', this.folder]);
  }

  /** Always the same objects: the soak compares hosts by identity. */
  override get lab(): Lab {
    return this.created;
  }
  get withDisks(): LabHost[] {
    return this.lab.hosts.filter((host) => disksOf(host).length > (this.layout.neighbour ? 1 : 0));
  }
  /** That of r0. */
  diskOf(host: LabHost): string {
    return disksOf(host).at(this.layout.neighbour === 'before' ? -1 : 0) ?? '';
  }
  /** Of all hosts, by time. */
  logsSince(time: string): string {
    const linesOf = (host: LabHost): string[] =>
      this.log(host)
        .split('\n')
        .filter((line) => line >= time)
        .map((line) => line.replace(' ', ` ${host.name} `));
    const timeOf = (line: string): number => Date.parse(line.slice(0, 24));
    return this.lab.hosts
      .flatMap(linesOf)
      .sort((one, two) => timeOf(one) - timeOf(two))
      .join('\n');
  }
  async becomeHealthy(): Promise<void> {
    let wrong: readonly string[] = [];
    const isHealthy = async (): Promise<boolean> =>
      (wrong = complaints(await labStatus(this.lab))).length === 0;
    await until(() => wrong.join('; '), isHealthy, PATIENCE);
  }

  /** As a cluster manager does it, or by the mount alone. */
  async mount(host: LabHost, formats = false): Promise<void> {
    const device = path.join(host.directory, 'dev/drbd0');
    if (this.layout.hasManager === true) await this.run(host, 'drbdadm', 'primary', 'r0');
    if (formats) await run('mkfs.ext4', ['-q', device]);
    await run('mount', [device, this.mountPoint]);
    this.primary = host;
  }
  async unmount(): Promise<void> {
    await run('umount', [this.mountPoint]);
    const { primary } = this;
    // A mount namespace that was made meanwhile keeps the file system for as long as it lives.
    const isDemoted = async (): Promise<boolean> =>
      primary === undefined || (await this.ask(primary, 'drbdadm', 'secondary', 'r0')).exitCode === 0;
    await until('the demotion', isDemoted);
    this.primary = undefined;
  }
  /** While it is not mounted. */
  async checkDisks(): Promise<void> {
    const [first = '', ...others] = this.withDisks.map((host) => this.diskOf(host));
    const { stdout } = await run('dumpe2fs', ['-h', first]);
    const number = (name: string): number =>
      Number(new RegExp(`^Block ${name}: +(\\d+)`, 'm').exec(stdout)?.[1]);
    for (const other of others)
      await run('cmp', ['-n', String(number('count') * number('size')), first, other]);
    await run('e2fsck', ['-fn', first]);
  }
}
