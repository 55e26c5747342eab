/** A virtual machine with the kernel module and Debian's drbd-utils. */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { type GuestImage } from '../vm/guest-image';
import { type Answer, Machine } from '../vm/machine';
import { type Address, contentOf, MiB, Node, type Piece } from './node';

/** All peers come from 10.0.2.2, so each needs a port of its own. */
const PORTS = [7790, 7791, 7792];

const device = ({ volume = 0 }: Piece): string => `/dev/drbd${volume}`;

const writing = (piece: Piece, blockBytes: number): string =>
  `yes '${piece.label}' | dd of=${device(piece)} bs=${blockBytes} count=${piece.bytes} seek=${piece.offset} ` +
  'iflag=fullblock,count_bytes oflag=direct,seek_bytes conv=notrunc,fsync status=none';

export class KernelNode extends Node {
  private machine: Machine | undefined;
  private outsidePorts: number[] = [];
  /** Of a disk that has grown; the next start restores it. */
  private firstSize: number | undefined;

  constructor(
    name: string,
    disks: readonly string[],
    private readonly image: GuestImage,
  ) {
    super(name, disks);
  }

  async start(): Promise<void> {
    // The peer goes away at the same time, which can make `down` fail.
    const down = await this.machine?.run('[ ! -e /etc/drbd.conf ] || drbdadm down all');
    if (down?.status !== 0) await this.boot();
    if (this.firstSize !== undefined) await this.resizeDisk(this.firstSize);
    this.firstSize = undefined;
    await this.clearLog();
  }
  async crash(): Promise<void> {
    const { machine } = this;
    this.machine = undefined;
    await machine?.powerOff();
  }
  ask(script: string): Promise<Answer> {
    return this.running().run(script);
  }
  async configure(text: string): Promise<void> {
    await this.sh(`echo 'include "drbd.d/global_common.conf"; include "drbd.d/*.res";' >/etc/drbd.conf
      cat >/etc/drbd.d/r0.res <<'END'\n${text}\nEND`);
  }
  async write(...pieces: readonly Piece[]): Promise<void> {
    await this.sh(
      pieces.map((piece) => writing(piece, piece.blockBytes ?? Math.min(piece.bytes, MiB))).join('\n'),
    );
  }
  async writeUntilCrash(piece: Piece): Promise<void> {
    await this.ask(`while ${writing(piece, 16384)}; do :; done`).catch(() => undefined);
  }
  async discard(offset: number, bytes: number): Promise<void> {
    await this.sh(`blkdiscard -o ${offset} -l ${bytes} /dev/drbd0`);
  }
  async reads(piece: Piece): Promise<boolean> {
    const read = `dd if=${device(piece)} bs=${piece.bytes} count=1 skip=${piece.offset} iflag=direct,skip_bytes`;
    return (await this.sh(`${read} | md5sum`)).startsWith(
      createHash('md5').update(contentOf(piece)).digest('hex'),
    );
  }
  growDisk(bytes: number): Promise<void> {
    this.firstSize ??= fs.statSync(this.disks[0] ?? '').size;
    return this.resizeDisk(bytes);
  }
  private async resizeDisk(bytes: number): Promise<void> {
    await this.running().command(`block_resize disk0 ${bytes}B`);
    await this.sh(`until [ $(blockdev --getsize64 /dev/vda) = ${bytes} ]; do usleep 50000; done`);
  }
  state(): Promise<string> {
    return this.sh('cat /proc/drbd');
  }
  log(): Promise<string> {
    return this.sh('dmesg');
  }
  async clearLog(): Promise<void> {
    await this.sh('dmesg -c >/dev/null');
  }
  ownAddress(peer: number): Address {
    return { host: '10.0.2.15', port: PORTS[peer] ?? 0 };
  }
  outsideAddress(peer: number): Address {
    return { host: '127.0.0.1', port: this.machine === undefined ? 0 : (this.outsidePorts[peer] ?? 0) };
  }

  private async boot(): Promise<void> {
    await this.crash();
    const forwards = PORTS.map((inside) => ({ outside: 0, inside }));
    this.outsidePorts = [];
    this.machine = await Machine.boot(this.image, { name: this.name, disks: this.disks, forwards });
    for (const port of PORTS) this.outsidePorts.push(await this.machine.forwarded(port));
  }
  private running(): Machine {
    if (this.machine === undefined) throw new Error(`${this.name} is off`);
    return this.machine;
  }
}
