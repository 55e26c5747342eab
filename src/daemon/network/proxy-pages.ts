/**
 * Writes a stream straight into the buffer of this host's drbd-proxy, in place of the TCP connection to it. That is one
 * copy, and no system call for most writes (docs/internals/proxy.md, "Pages lent to drbdd").
 */
import fs from 'node:fs';
import type net from 'node:net';
import { Writable } from 'node:stream';
import { PAGE, PageFile, type SharedPage } from '../../channel/page-file';
import { connectionName, type LineListener, NEW, PageLine, WAKE_UP } from '../../channel/page-line';
import { type Log } from '../../engine/ports';
import { connectForMessages, type Message } from '../../system/message-socket';
import { type Outlet } from './outlet';

/** Where the proxy of this host listens, if one runs. */
export interface LocalProxy {
  readonly pageSocket: string;
  readonly log: Log;
}

export class ProxyPages extends Writable implements Outlet, LineListener {
  readonly stream = this;
  private readonly line: PageLine;
  private file: PageFile | undefined;
  /** To make a page's views costs more than to keep them. */
  private readonly known = new Map<number, SharedPage>();
  private readonly lent: SharedPage[] = [];
  /** Bytes of the first lent page. */
  private filled = 0;
  /** Waits for further pages. */
  private rest: { readonly bytes: Uint8Array; readonly done: () => void } | undefined;
  private hasBegun = false;

  /** Asks the proxy for pages. Undefined if none listens. */
  static ask({ pageSocket, log }: LocalProxy, fd: number, socket: net.Socket): ProxyPages | undefined {
    const name = connectionName(fd, socket);
    if (name === undefined) return undefined;
    try {
      return new ProxyPages(connectForMessages(pageSocket, 'now'), name, socket, log);
    } catch {
      return undefined;
    }
  }
  private constructor(
    fd: number,
    name: string,
    private readonly socket: net.Socket,
    private readonly log: Log,
  ) {
    super();
    this.line = new PageLine(fd, this);
    this.line.send({ text: name });
    socket.once('close', () => this.destroy());
  }

  /** From now on the stream is written here, after `sent` bytes by TCP. False while the proxy has lent nothing. */
  begin(sent: number): boolean {
    this.hasBegun = this.lent.length > 0 && this.line.send({ text: String(sent) });
    return this.hasBegun;
  }

  onMessage({ text, fd }: Message): void {
    if (fd !== undefined) this.file = new PageFile(fd);
    try {
      for (const word of text.split(' ')) this.lent.push(this.pageOf(word));
    } catch (error) {
      return this.giveUp(error);
    }
    const { rest } = this;
    this.rest = undefined;
    if (rest !== undefined) this.writeOrKeep(rest.bytes, rest.done);
  }
  private giveUp(error: unknown): void {
    const cause = error instanceof Error ? error.message : String(error);
    const outcome = this.hasBegun ? 'The connection ends' : 'The connection stays with TCP';
    this.log.write(
      'error',
      `drbdd: cannot map the buffer of drbd-proxy: ${cause}. ${outcome}; check drbdd's limits for open files and address space.`,
    );
    this.destroy();
  }
  private pageOf(word: string): SharedPage {
    const number = Number(word);
    const page = this.known.get(number) ?? this.file?.page(number);
    if (page === undefined) throw new Error('its file has not arrived');
    this.known.set(number, page);
    if (word.startsWith(NEW)) page.makePresent();
    return page;
  }
  onLineClosed(): void {
    this.destroy();
  }

  writeNow(pieces: readonly Uint8Array[]): number {
    let taken = 0;
    for (const piece of pieces) taken += this.copy(piece);
    if (taken > 0 && this.filled > 0) this.publish();
    return taken;
  }
  writePartNow(piece: Uint8Array, length: number): number {
    return this.writeNow([piece.subarray(0, length)]);
  }
  private copy(piece: Uint8Array): number {
    let done = 0;
    for (let page = this.lent[0]; page !== undefined && done < piece.length; page = this.lent[0]) {
      const count = Math.min(piece.length - done, PAGE - this.filled);
      page.bytes.set(count === piece.length ? piece : piece.subarray(done, done + count), this.filled);
      done += count;
      this.filled += count;
      if (this.filled < PAGE) break;
      this.publish();
      this.lent.shift();
      this.filled = 0;
    }
    return done;
  }
  private publish(): void {
    if (this.lent[0]?.setFilled(this.filled) === true) this.line.send({ text: WAKE_UP });
  }
  private writeOrKeep(bytes: Uint8Array, done: () => void): void {
    const taken = this.writeNow([bytes]);
    if (taken === bytes.length) done();
    else this.rest = { bytes: bytes.subarray(taken), done };
  }

  override _write(bytes: Uint8Array, _: unknown, done: () => void): void {
    this.writeOrKeep(bytes, done);
  }
  override _final(done: () => void): void {
    // The end of the TCP connection tells the proxy that the pages hold all there is.
    this.hasBegun = false;
    this.socket.end();
    done();
  }
  override _destroy(_: unknown, done: () => void): void {
    this.lent.length = 0;
    this.known.clear();
    this.line.close();
    if (this.file !== undefined) {
      this.file.unmap();
      fs.closeSync(this.file.fd);
    }
    if (this.hasBegun) this.socket.destroy();
    this.rest?.done();
    done();
  }
}
