/** One host of ours: a run directory, a disk file and the built programs. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { dropDaemons } from '../../src/lab/daemons';
import { NbdClient } from '../../src/lab/nbd-client';
import { Running } from '../running';
import { until } from '../until';

const BIN = path.join(__dirname, '../../bin');

export class DaemonHost {
  readonly runDirectory: string;
  readonly disk: string;
  readonly socket: string;

  constructor(
    directory: string,
    readonly name: string,
  ) {
    this.runDirectory = path.join(directory, name);
    this.disk = path.join(directory, `${name}.img`);
    this.socket = path.join(this.runDirectory, 'drbd0.sock');
  }
  ask(program: 'drbdsetup' | 'drbdmeta', ...words: readonly string[]): ReturnType<Running['ended']> {
    const env = { ...process.env, UDRBD_RUN_DIR: this.runDirectory, __DRBD_NODE__: this.name };
    return new Running([path.join(BIN, program), ...words], { env, timeout: 60_000 }).ended();
  }
  /** Output of `drbdsetup WORDS`, which must succeed. */
  async setup(...words: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.ask('drbdsetup', ...words);
    if (status !== 0)
      throw new Error(
        `${this.name}: drbdsetup ${words.join(' ')}: ${status}\n${stdout}${stderr}${this.log()}`,
      );
    return stdout;
  }
  async createMetaData(megabytes: number): Promise<void> {
    fs.rmSync(this.disk, { force: true });
    fs.closeSync(fs.openSync(this.disk, 'w'));
    fs.truncateSync(this.disk, megabytes * 1024 * 1024);
    const { status, stderr } = await this.ask(
      'drbdmeta',
      '--force',
      '0',
      'v09',
      this.disk,
      'internal',
      'create-md',
      '3',
    );
    if (status !== 0) throw new Error(`create-md: ${status} ${stderr}`);
  }
  /** Random bytes into each of these blocks of 4 KiB, `bytes` from its start, through the exported device. */
  async write(blocks: readonly number[], bytes = 4096): Promise<void> {
    const client = await NbdClient.open(this.socket);
    for (const block of blocks) await client.write(block * 4096, randomBytes(bytes));
    await client.close();
  }
  log(): string {
    const file = path.join(this.runDirectory, 'drbdd.log');
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
  }
  daemonPid(): number {
    return Number(fs.readFileSync(path.join(this.runDirectory, 'drbdd.pid'), 'utf8'));
  }
  /** Ends the daemon without a chance to clean up. */
  async kill(): Promise<void> {
    const pid = this.daemonPid();
    fs.writeFileSync(path.join(this.runDirectory, 'no-restart'), '');
    process.kill(pid, 'SIGKILL');
    await until('the daemon is gone', () => !fs.existsSync(`/proc/${pid}`));
  }
  stop(): Promise<void> {
    return dropDaemons([this]);
  }
}
