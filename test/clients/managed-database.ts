/** PostgreSQL on n1 to n3 with the files of `udrbd init --manager`, and the faults of its Primary. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { type Manager } from '../../src/setup/cluster';
import { until } from '../until';
import { Site } from './site';

export const NODES = ['n1', 'n2', 'n3'];
export const FAULTS = ['power cut', 'cut link', 'hanging disk'] as const;
export type Fault = (typeof FAULTS)[number];

/** Debian's own programs of these names are Perl, which takes a tenth of a second to start. */
export const CLIENTS = '/usr/lib/postgresql/17/bin';
const PSQL = `setpriv --reuid postgres ${CLIENTS}/psql -qAt -v ON_ERROR_STOP=1`;
const FOLDER = '/var/lib/postgresql';

const run = (program: string, ...words: string[]): string =>
  execFileSync(program, words, { encoding: 'utf8' }).trim();

/** A loop device over a file in a file system of its own: while that is frozen, writes hang. */
class Disk {
  readonly device: string;

  constructor(private readonly folder: string) {
    fs.mkdirSync(folder);
    run('mkfs.ext4', '-q', '-F', `${folder}.img`, '300M');
    run('mount', '-o', 'loop', `${folder}.img`, folder);
    run('truncate', '-s', '200M', `${folder}/disk`);
    this.device = run('losetup', '--find', '--show', `${folder}/disk`);
  }
  hang(): void {
    run('fsfreeze', '--freeze', this.folder);
  }
  resume(): void {
    run('sh', '-c', 'fsfreeze --unfreeze "$0" 2>/dev/null || :', this.folder);
  }
  remove(): void {
    run('losetup', '--detach', this.device);
    run('umount', '-l', this.folder);
  }
}

/** When each part of a fail-over has ended, in milliseconds from the fault. */
export interface FailOver {
  /** The Primary itself if it has gone on without its disk. */
  readonly node: string;
  readonly noticed: number;
  readonly promoted: number;
  readonly mounted: number;
  readonly committed: number;
}

export class ManagedDatabase {
  readonly site = new Site();
  private readonly disks = new Map<string, Disk>();

  constructor(private readonly manager: Manager) {}

  /** `more`: arguments of `init`. */
  async setUp(more = ''): Promise<void> {
    const { site, manager } = this;
    await site.prepare();
    await Promise.all(NODES.map((node) => site.install(node, manager)));
    const nodes = NODES.map((node) => {
      const disk = new Disk(path.join(site.hosts.folder, node));
      this.disks.set(node, disk);
      return `--node ${node}=10.0.0.${node.slice(1)} --disk ${node}=${disk.device}`;
    });
    await site.type(
      'n1',
      `udrbd init db ${nodes.join(' ')} --mount ${FOLDER} --service postgresql@17-main --manager ${manager} ${more}
      udrbd apply db.res`,
    );
    await this.sql(await this.settled(), 'create table commits (n serial)');
  }
  async destroy(): Promise<void> {
    for (const disk of this.disks.values()) disk.resume();
    await this.site.hosts.destroy(() => this.disks.forEach((disk) => disk.remove()));
  }

  sql(node: string, statement: string): Promise<string> {
    return this.site.hosts.run(node, `${PSQL} -c '${statement}'`);
  }

  /** The node that serves, once all disks are UpToDate and the manager has nothing to do. */
  async settled(): Promise<string> {
    const { site } = this;
    let primary: string | undefined;
    for (const node of NODES) {
      await site.becomes(node, 'test "$(drbdsetup status db | grep -c disk:UpToDate)" = 3');
      if (this.manager === 'pacemaker') await site.becomes(node, 'crm_resource --wait --timeout=60s');
    }
    const serves = async (node: string): Promise<void> => {
      if ((await site.hosts.ask(node, `${PSQL} -c select`)).status === 0) primary = node;
    };
    const isServed = (): Promise<boolean> => Promise.all(NODES.map(serves)).then(() => primary !== undefined);
    await until('the database runs', isServed, 180_000);
    return primary ?? '';
  }

  /** Ten commits a second in one session. The unit `load` is active until one fails. */
  async startLoad(node: string): Promise<void> {
    const load = `while echo 'insert into commits default values;'; do sleep 0.1; done | ${PSQL}`;
    await this.site.hosts.run(node, `systemd-run --collect -u load sh -c "${load}"`);
  }

  /** When the file system is mounted, and when a client has then committed. */
  private async watch(node: string): Promise<void> {
    const now = 'date +%s%3N >>/run/times';
    const script = `findmnt --poll=mount --first-only ${FOLDER}; ${now}
      until ${PSQL} -c 'insert into commits default values'; do sleep 0.05; done; ${now}`;
    await this.site.hosts.run(node, `: >/run/times; systemd-run --collect -u watch sh -c "${script}"`);
  }

  /** Of the last line with this text in a log whose lines begin with their time. */
  private async timeOf(node: string, log: string, text: string): Promise<number> {
    const line = await this.site.hosts.run(node, `${log} | grep -E '${text}' | tail -n 1`);
    return Date.parse(line.split(' ')[0] ?? '');
  }

  private async takeOver(primary: string, fault: Fault): Promise<FailOver> {
    const { site } = this;
    const others = NODES.filter((node) => node !== primary);
    for (const node of others) await this.watch(node);
    // First, or the end of its processes would close their connections.
    await site.hosts.link(primary, 'cut');
    const began = Date.now();
    if (fault === 'power cut') await site.powerOff(primary);
    const timesOn = (node: string): number[] =>
      (site.hosts.read(node, '/run/times').match(/\d+/g) ?? []).map((time) => Number(time) - began);
    const winner = (): string | undefined => others.find((node) => timesOn(node).length === 2);
    await until('a commit on another node', () => winner() !== undefined, 180_000);
    const node = winner() ?? '';
    const [mounted = NaN, committed = NaN] = timesOn(node);
    const [drbd, corosync] = ['cat /run/udrbd/drbdd.log', 'journalctl -u corosync -o short-iso-precise'];
    const noticed = Math.max(
      await this.timeOf(node, drbd, ` ${primary}: conn\\( Connected ->`),
      this.manager === 'pacemaker' ? await this.timeOf(node, corosync, 'Members left') : 0,
    );
    const promoted = await this.timeOf(node, drbd, 'role\\( Secondary -> Primary');
    for (const other of others) await site.hosts.ask(other, 'systemctl stop watch');
    return { node, noticed: noticed - began, promoted: promoted - began, mounted, committed };
  }

  private async outlastDisk(primary: string): Promise<FailOver> {
    this.disks.get(primary)?.hang();
    const began = Date.now();
    await this.sql(primary, 'insert into commits default values');
    const committed = Date.now() - began;
    const noticed = (await this.timeOf(primary, 'cat /run/udrbd/drbdd.log', 'disk-timeout')) - began;
    return { node: primary, noticed, promoted: noticed, mounted: noticed, committed };
  }

  strike(primary: string, fault: Fault): Promise<FailOver> {
    return fault === 'hanging disk' ? this.outlastDisk(primary) : this.takeOver(primary, fault);
  }

  async repair(node: string, fault: Fault): Promise<void> {
    const { site } = this;
    if (fault === 'hanging disk') {
      this.disks.get(node)?.resume();
      await site.becomes(node, 'systemctl stop load || :; drbdadm attach db');
      return;
    }
    if (fault === 'cut link') await site.becomes(node, '! drbdsetup status db | grep "^db role:Primary"');
    await site.hosts.link(node, 'good');
    if (fault === 'power cut') await site.powerOn(node);
    else await site.hosts.ask(node, 'systemctl stop load');
  }
}
