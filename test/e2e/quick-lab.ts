/**
 * A lab whose commands run in this process: with dozens of cuts, starting programs would take longer than waiting for
 * hosts. Its tests are scenes (./scenes.ts).
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { forgetConnections } from '../../src/drbdsetup/connections';
import { labCommand } from '../../src/lab/commands/lab-command';
import { askDaemon, drbdadm } from '../../src/lab/in-this-process';
import { destroyLab } from '../../src/lab/lab';
import { disksOf } from '../../src/lab/lab-host';
import { newLab, type Wishes } from '../../src/lab/new-lab';
import { type Answer } from '../../src/lab/run-on-host';
import { block, type Host, LabDriver } from './lab-driver';

const MiB = 1024 * 1024;
const BLOCK = 4096;
/** Silence is noticed after seconds: on a busy machine an answer may take one. */
const patience = ['ping-int=1', 'ping-timeout=30', 'connect-int=1', 'socket-check-timeout=1'];
const plain: Wishes = { hosts: 3, clients: 0, resources: 1, volumes: 1, size: 8 * MiB, option: [] };

/** A lab where all is as it should be. Out-of-sync bits between UpToDate disks would start a resync a second later. */
export const well = [
  'connection=Connected',
  'replication=Established',
  'disk=UpToDate',
  'quorum=true',
  'out-of-sync=0',
];
/** What a write has come to: `done`, or the reason why not. */
export const outcome = (write: Promise<unknown>): Promise<string> =>
  write.then(
    () => 'done',
    (error: Error) => error.message,
  );

export class QuickLab extends LabDriver {
  /** Empty until the lab is up. */
  protected directory = '';
  /** How long the log of each host was when the scene began. */
  private logged: ReadonlyMap<string, number> = new Map();

  constructor(
    private readonly wishes: Partial<Wishes> = {},
    private readonly parent?: string,
  ) {
    super();
  }

  /** It comes up with its first scene. */
  async beginScene(): Promise<void> {
    if (this.directory === '') await this.up();
    this.logged = new Map(this.lab.hosts.map(({ name }) => [name, super.log(name).length]));
  }
  /** Makes this the lab of a whole test file: each test begins when all is well, with alpha as Primary. */
  serveEachTest(): void {
    beforeEach(async () => {
      await this.beginScene();
      await this.until(...well);
      await this.on('alpha', 'primary', 'r0');
    });
    afterAll(() => this.down().finally(forgetConnections));
  }
  private async up(): Promise<void> {
    const directory = path.join(fs.mkdtempSync(path.join(this.parent ?? os.tmpdir(), 'udrbd-quick-')), 'lab');
    const option = [...patience, ...(this.wishes.option ?? [])];
    await newLab(directory, { ...plain, ...this.wishes, option });
    this.directory = directory;
  }
  async down(): Promise<void> {
    if (this.directory === '') return;
    await destroyLab(this.lab);
    fs.rmdirSync(path.dirname(this.directory));
  }

  /** `udrbd lab COMMAND ...` */
  async do(command: string, ...words: readonly string[]): Promise<void> {
    await labCommand().parseAsync([command, '--dir', this.directory, ...words], { from: 'user' });
  }
  until(...conditions: readonly string[]): Promise<void> {
    return this.do('wait', '--timeout', '60s', ...conditions.flatMap((condition) => ['--for', condition]));
  }
  /** drbdsetup on that host, whatever comes of it. */
  drbdsetup(host: string, ...words: readonly string[]): Promise<Answer> {
    return askDaemon(this.lab, this.host(host), ...words);
  }
  /** The same, and it has to succeed. */
  async on(host: string, ...words: readonly string[]): Promise<string> {
    return this.outputOf(await this.drbdsetup(host, ...words), host, ['drbdsetup', ...words]);
  }
  async drbdadm(host: string, ...words: readonly string[]): Promise<string> {
    return this.outputOf(await drbdadm(this.lab, this.host(host), ...words), host, ['drbdadm', ...words]);
  }
  /** `connect`, `disconnect` and others that one host does to another. */
  peer(host: string, command: string, peer: string, ...words: readonly string[]): Promise<string> {
    const id = this.lab.hosts.findIndex(({ name }) => name === peer);
    const volume = /^(peer-device-options|get-gi)$/.test(command) ? ['0'] : [];
    return this.on(host, command, 'r0', String(id), ...volume, ...words);
  }
  /** Bytes a second, such as 1M, of every resync. */
  async resyncRate(rate: string): Promise<void> {
    const names = this.lab.hosts.map(({ name }) => name);
    for (const host of names)
      for (const peer of names.filter((name) => name !== host))
        await this.peer(host, 'peer-device-options', peer, '--c-plan-ahead=0', `--resync-rate=${rate}`);
  }

  fill(host: string, blockIndex: number, value: number, minor = 0): Promise<void> {
    return this.write(host, blockIndex * BLOCK, block(value), minor);
  }
  /** What the first blocks of a host's own disk hold, whatever the device would say. */
  onDisk(host: string, count: number): readonly (number | undefined)[] {
    const bytes = Buffer.alloc(count * BLOCK);
    const fd = fs.openSync(disksOf(this.host(host))[0] ?? '', 'r');
    fs.readSync(fd, bytes, 0, bytes.length, 0);
    fs.closeSync(fd);
    return Array.from({ length: count }, (_, at) => bytes[at * BLOCK]);
  }
  /** Fills these blocks of a host's own disk, behind the daemon's back. */
  damage(host: string, blocks: readonly number[], fill: number): void {
    const fd = fs.openSync(disksOf(this.host(host))[0] ?? '', 'r+');
    for (const at of blocks) fs.writeSync(fd, block(fill), 0, BLOCK, at * BLOCK);
    fs.fsyncSync(fd);
    fs.closeSync(fd);
  }
  /** From now on the configuration gives that host no disk. */
  giveUpDisk(host: string): void {
    this.editConfig(new RegExp(`\\bdisk "[^"]*/${host}/[^"]*"`, 'g'), 'disk none');
  }
  /** Since this scene began. */
  override log(host: Host): string {
    return super.log(host).slice(this.logged.get(this.host(host).name));
  }
}
