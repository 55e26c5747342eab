/** A host of udrbd on this machine. It is used through drbdadm and the NBD export. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { dropDaemons, holdsFiles } from '../../../src/lab/daemons';
import { NbdClient } from '../../../src/lab/nbd-client';
import { until } from '../../until';
import { type Answer } from '../vm/machine';
import { type Address, contentOf, MiB, Node, type Piece } from './node';

const BIN = path.join(__dirname, '../../../bin');

export class UdrbdNode extends Node {
  private logStart = 0;

  constructor(
    name: string,
    disks: readonly string[],
    private readonly folder: string,
    private readonly addresses: readonly Address[],
    private readonly globalCommon: string,
  ) {
    super(name, disks);
    fs.mkdirSync(path.join(folder, 'drbd.d'), { recursive: true });
  }

  async start(): Promise<void> {
    await this.crash();
    await this.clearLog();
  }
  async crash(): Promise<void> {
    if (!fs.existsSync(path.join(this.folder, 'run/drbdd.pid'))) return;
    const pid = Number(this.runFile('drbdd.pid'));
    fs.writeFileSync(path.join(this.folder, 'run/no-restart'), '');
    // The supervisor too: it would go on writing to the run directory.
    await dropDaemons([{ runDirectory: path.join(this.folder, 'run') }]);
    await until(`the end of ${this.name}'s daemon`, () => !holdsFiles(pid));
    fs.rmSync(path.join(this.folder, 'run/drbdd.pid'), { force: true });
  }
  ask(script: string): Promise<Answer> {
    const env = {
      ...process.env,
      PATH: `${BIN}:${process.env.PATH}`,
      __DRBD_NODE__: this.name,
      UDRBD_RUN_DIR: path.join(this.folder, 'run'),
      UDRBD_CONFIG: path.join(this.folder, 'drbd.conf'),
      UDRBD_BLOCK_DEVICES: 'no',
      UDRBD_RESIDENT: 'no',
    };
    const options = { env, cwd: this.folder, timeout: 120_000 };
    return new Promise((resolve) => {
      execFile('sh', ['-c', this.withOwnDisks(script)], options, (error, stdout, stderr) =>
        resolve({ status: error === null ? 0 : Number(error.code ?? 125), stdout, stderr }),
      ).stdin?.end();
    });
  }
  async configure(text: string): Promise<void> {
    const files = {
      'drbd.conf': 'include "drbd.d/global_common.conf"; include "drbd.d/*.res";',
      'drbd.d/global_common.conf': this.globalCommon,
      'drbd.d/r0.res': this.withOwnDisks(text),
    };
    for (const [name, content] of Object.entries(files))
      await fs.promises.writeFile(path.join(this.folder, name), content);
  }
  async write(...pieces: readonly Piece[]): Promise<void> {
    for (const piece of pieces) await this.writeInBlocks(piece, piece.blockBytes ?? MiB);
  }
  async writeUntilCrash(piece: Piece): Promise<void> {
    try {
      for (;;) await this.writeInBlocks(piece, 16384);
    } catch {
      // The daemon is gone.
    }
  }
  async discard(offset: number, bytes: number): Promise<void> {
    await this.sh(`qemu-io -f raw 'nbd+unix:///?socket=${this.socket(0)}' -c 'discard ${offset} ${bytes}'`);
  }
  reads(piece: Piece): Promise<boolean> {
    return this.withExport(piece, async (client) =>
      (await client.read(piece.offset, piece.bytes)).equals(contentOf(piece)),
    );
  }
  growDisk(bytes: number): Promise<void> {
    return fs.promises.truncate(this.disks[0] ?? '', bytes);
  }
  state(): Promise<string> {
    return this.sh('drbdsetup proc-drbd');
  }
  log(): Promise<string> {
    return Promise.resolve(this.runFile('drbdd.log').slice(this.logStart));
  }
  async clearLog(): Promise<void> {
    this.logStart += (await this.log()).length;
  }
  ownAddress(peer: number): Address {
    return this.addresses[peer] as Address;
  }
  outsideAddress(peer: number): Address {
    return this.ownAddress(peer);
  }

  private withOwnDisks(text: string): string {
    return text.replaceAll(/\/dev\/vd([ab])/g, (_, letter: string) => this.disks['ab'.indexOf(letter)] ?? '');
  }
  private runFile(name: string): string {
    const file = path.join(this.folder, 'run', name);
    return fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '';
  }
  private socket(volume: number): string {
    return path.join(this.folder, `run/drbd${volume}.sock`);
  }
  private async withExport<T>({ volume = 0 }: Piece, use: (client: NbdClient) => Promise<T>): Promise<T> {
    const client = await NbdClient.open(this.socket(volume));
    try {
      return await use(client);
    } finally {
      await client.close();
    }
  }
  private writeInBlocks(piece: Piece, blockBytes: number): Promise<void> {
    return this.withExport(piece, async (client) => {
      const content = contentOf(piece);
      for (let at = 0; at < piece.bytes; at += blockBytes)
        await client.write(piece.offset + at, content.subarray(at, at + blockBytes));
      await client.flush();
    });
  }
}
