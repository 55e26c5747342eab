/**
 * The socket for long jobs: backups and scrubs. A connection's first request begins a job, which lasts as long as the
 * connection and ends with the worker. The command keeps all files, so that the worker never waits for one.
 *
 * A message is a line of JSON. A line `#N` and N bytes may come before it: its payload.
 */
import net from 'node:net';
import { type ScrubRequest } from './scrub-line';
import { type BackupRequest, type ScratchReply } from './backup-line';
import { LineReader } from './line-reader';
import { socketPath } from '../host-files/run-directory';

export const jobSocketPath = (directory: string): string => socketPath(directory, 'jobs.sock');

export type JobRequest = ScrubRequest | BackupRequest | ScratchReply;
/** The daemon may send this on any connection. It is the last message. */
export interface JobFailure {
  readonly type: 'failed';
  readonly reason: string;
}

/** Bytes of a line or a payload: a piece of each of 31 disks in base64. */
const LONGEST = 64 << 20;
/** Bytes that a side which does not read may leave in the other's memory. */
const MOST_UNSENT = 2 * LONGEST;
const NO_PAYLOAD = Buffer.alloc(0);

export class JobLine<Out> {
  private readonly lines = new LineReader(LONGEST, (line) => this.takeLine(line));
  private payload = NO_PAYLOAD;
  private missing = 0;

  constructor(
    private readonly socket: net.Socket,
    private readonly onMessage: (line: string, payload: Buffer) => void,
    onClosed: () => void,
  ) {
    socket.on('data', (chunk: Buffer) => this.take(chunk));
    socket.on('error', () => undefined);
    socket.on('close', onClosed);
  }

  /** The payload must not change before the other side has answered. */
  send(message: Out, payload: readonly Uint8Array[] = []): void {
    const { socket } = this;
    if (socket.writableLength > MOST_UNSENT) socket.destroy();
    if (!socket.writable) return;
    socket.cork();
    if (payload.length > 0) socket.write(`#${payload.reduce((sum, { length }) => sum + length, 0)}\n`);
    for (const bytes of payload) socket.write(bytes);
    socket.write(`${JSON.stringify(message)}\n`);
    socket.uncork();
  }
  /** After what has been sent. */
  end(): void {
    this.socket.end();
  }
  destroy(): void {
    this.socket.destroy();
  }

  private take(chunk: Buffer): void {
    for (let at = 0; at < chunk.length && !this.socket.destroyed;) {
      if (this.missing > 0) {
        const copied = chunk.copy(this.payload, this.payload.length - this.missing, at);
        this.missing -= copied;
        at += copied;
      } else {
        const end = chunk.indexOf(10, at) + 1 || chunk.length;
        if (!this.lines.push(chunk.subarray(at, end))) this.destroy();
        at = end;
      }
    }
  }
  private takeLine(line: string): void {
    const { payload } = this;
    const announced = /^#\d+$/.test(line) ? Number(line.slice(1)) : Infinity;
    if (announced <= LONGEST) [this.payload, this.missing] = [Buffer.allocUnsafe(announced), announced];
    else {
      this.payload = NO_PAYLOAD;
      this.onMessage(line, payload);
    }
  }
}

/** The command's end. `workerFolder`: of the worker that has the resource. */
export const connectJob = <News>(
  workerFolder: string,
  onNews: (news: News | JobFailure, payload: Buffer) => void,
  onClosed: () => void,
): JobLine<JobRequest> =>
  new JobLine(
    net.connect(jobSocketPath(workerFolder)),
    (line, payload) => onNews(JSON.parse(line) as News, payload),
    onClosed,
  );
