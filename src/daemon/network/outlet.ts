/** Where the bytes of a stream leave: without the detour through Node's streams, as long as nothing waits there. */
import fs from 'node:fs';
import type net from 'node:net';
import { type Writable } from 'node:stream';
import { writeQuickly } from '../../system/quick-writes';

/** Taken from the module once: a bundle looks up what is imported with every use. */
const files = fs;

export interface Outlet {
  /** Queues what was not taken at once, and finds the errors. */
  readonly stream: Writable;
  /** Returns how many bytes were taken at once. */
  writeNow(pieces: readonly Uint8Array[]): number;
  /** The same with the first `length` bytes of one piece. */
  writePartNow(piece: Uint8Array, length: number): number;
}

export class SocketOutlet implements Outlet {
  private writtenNow = 0;

  constructor(
    private readonly fd: number,
    readonly stream: net.Socket,
  ) {}

  get bytesWritten(): number {
    return this.writtenNow + this.stream.bytesWritten;
  }
  writeNow(pieces: readonly Uint8Array[]): number {
    const [only] = pieces;
    if (only !== undefined && pieces.length === 1) return this.writePartNow(only, only.length);
    const limit = Error.stackTraceLimit;
    // EAGAIN is no surprise: an exception without a trace is cheap.
    Error.stackTraceLimit = 0;
    try {
      return this.counted(files.writevSync(this.fd, pieces));
    } catch {
      return 0;
    } finally {
      Error.stackTraceLimit = limit;
    }
  }
  writePartNow(piece: Uint8Array, length: number): number {
    return this.counted(Math.max(0, writeQuickly(this.fd, piece, length)));
  }
  private counted(taken: number): number {
    this.writtenNow += taken;
    return taken;
  }
}
