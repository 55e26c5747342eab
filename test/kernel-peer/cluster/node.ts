/** One node as its administrator sees it, whether the kernel module or udrbd runs there. */
import fs from 'node:fs';
import { type Answer } from '../vm/machine';

export const KiB = 1024;
export const MiB = 1024 * KiB;

/** A range of a volume, filled with lines that hold its label. */
export interface Piece {
  readonly label: string;
  readonly offset: number;
  readonly bytes: number;
  readonly volume?: number;
  /** Of each request that writes it; 1 MiB if not given. */
  readonly blockBytes?: number;
}

export const contentOf = ({ label, bytes }: Piece): Buffer => Buffer.alloc(bytes, `${label}\n`);

export interface Address {
  readonly host: string;
  readonly port: number;
}

/** Scripts and configurations call a node's disks /dev/vda and /dev/vdb. Minor N is volume N of resource r0. */
export abstract class Node {
  constructor(
    readonly name: string,
    /** The images of its disks on this machine. */
    readonly disks: readonly string[],
  ) {}

  /** Leaves the node running, without resources, and with an empty log. */
  abstract start(): Promise<void>;
  /** Ends DRBD without a warning: a power cut, or SIGKILL for the daemon. */
  abstract crash(): Promise<void>;
  abstract ask(script: string): Promise<Answer>;
  /** Makes this text /etc/drbd.d/r0.res, beside Debian's global_common.conf. */
  abstract configure(text: string): Promise<void>;
  /** Writes through the DRBD device, and flushes. */
  abstract write(...pieces: readonly Piece[]): Promise<void>;
  /** Overwrites the piece again and again, and returns when DRBD is gone. */
  abstract writeUntilCrash(piece: Piece): Promise<void>;
  abstract discard(offset: number, bytes: number): Promise<void>;
  /** Whether the DRBD device gives this piece to a reader. */
  abstract reads(piece: Piece): Promise<boolean>;
  abstract growDisk(bytes: number): Promise<void>;
  /** The lines of /proc/drbd. */
  abstract state(): Promise<string>;
  abstract log(): Promise<string>;
  abstract clearLog(): Promise<void>;
  /** What its configuration says: where it listens for the peer with this index. */
  abstract ownAddress(peer: number): Address;
  /** Where this machine reaches that address. */
  abstract outsideAddress(peer: number): Address;

  /** Output of a script that must succeed. */
  async sh(script: string): Promise<string> {
    const { status, stdout, stderr } = await this.ask(`set -e\n${script}`);
    if (status !== 0) throw new Error(`${this.name}: exit code ${status}\n${script}\n${stdout}${stderr}`);
    return stdout;
  }
  /** What is on the backing disk. */
  stored(offset: number, bytes: number, volume = 0): Buffer {
    return fs.readFileSync(this.disks[volume] ?? '').subarray(offset, offset + bytes);
  }
  holds(piece: Piece): boolean {
    return this.stored(piece.offset, piece.bytes, piece.volume).equals(contentOf(piece));
  }
  /** Changes the backing disk behind DRBD's back. */
  plant(piece: Piece): void {
    const disk = fs.openSync(this.disks[piece.volume ?? 0] ?? '', 'r+');
    fs.writeSync(disk, contentOf(piece), 0, piece.bytes, piece.offset);
    fs.closeSync(disk);
  }
}
