/** The daemon's end of the scrub line (control/scrub/scrub-line.ts). Nothing of it outlives the worker. */
import fs from 'node:fs';
import net from 'node:net';
import { LineReader } from '../../control/channel/line-reader';
import { errorMessage } from '../../control/program/system-error';
import {
  decodeScrubOrder,
  LONGEST_LINE,
  SAVED,
  scrubLinePath,
  type ScrubNews,
} from '../../control/scrub/scrub-line';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import { type ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { type InputQueue } from '../network/input-queue';
import { Scrub } from './scrub';

interface ScrubContext {
  readonly directory: string;
  readonly host: Host;
  readonly queue: InputQueue;
  readonly log: Log;
}

/** Bytes of news that a command which does not read may leave in our memory. */
const MOST_UNSENT = 2 * LONGEST_LINE;

function serve({ host, queue, log }: ScrubContext, socket: net.Socket): void {
  let scrub: Scrub | undefined;
  let subject = '';
  const tell = (news: ScrubNews): void => {
    if (socket.writableLength > MOST_UNSENT) socket.destroy();
    socket.write(`${JSON.stringify(news)}\n`);
    if (news.type === 'stretch')
      for (const { offset, length, wrong } of news.repaired)
        log.write(
          'warning',
          `drbd ${subject}: scrub has repaired ${length} bytes at ${offset} on ${wrong.join(', ')}`,
        );
  };
  const take = (line: string): void => {
    if (socket.destroyed) return;
    if (scrub !== undefined && line === SAVED) return scrub.saved();
    const order = scrub === undefined ? decodeScrubOrder(line) : undefined;
    if (order === undefined)
      return tell({
        type: 'failed',
        reason: "the daemon does not understand the command: run 'drbdd --reload'",
      });
    subject = `${order.resource}/${order.volume}`;
    scrub = new Scrub(host, order, tell);
  };
  const reader = new LineReader(LONGEST_LINE, (line) => queue.input(() => take(line), 'a scrub'));
  socket.on('data', (chunk: Buffer) => reader.push(chunk) || socket.destroy());
  socket.on('error', () => undefined);
  socket.on('close', () => queue.input(() => scrub?.cancel(), 'the end of a scrub'));
}

export class ScrubServer {
  private readonly sockets = new Set<net.Socket>();
  private readonly listener: ListeningSocket | undefined;
  private holds = 0;

  /** The daemon holds the lock of the run directory. */
  constructor(context: ScrubContext) {
    const accept = ({ fd }: { readonly fd: number }): void => {
      const socket = new net.Socket({ fd, readable: true, writable: true });
      this.sockets.add(socket.on('close', () => this.sockets.delete(socket)));
      serve(context, socket);
    };
    try {
      fs.rmSync(scrubLinePath(context.directory), { force: true });
      this.listener = listenPrivately(scrubLinePath(context.directory), accept);
    } catch (error) {
      context.log.write('error', `drbd: no scrub can run: ${errorMessage(error)}`);
    }
  }

  /** A scrub may have the device open, and may have promoted it. Its command connects again. */
  async without<Result>(work: () => Promise<Result>): Promise<Result> {
    this.holds++;
    this.listener?.pause();
    for (const socket of this.sockets) socket.destroy();
    try {
      return await work();
    } finally {
      if (--this.holds === 0) this.listener?.resume();
    }
  }
  close(): void {
    this.listener?.close();
    for (const socket of this.sockets) socket.destroy();
  }
}
