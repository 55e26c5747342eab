/** The daemon's end of the socket for long jobs (channel/job-line.ts). */
import fs from 'node:fs';
import net from 'node:net';
import { decodeJobRequest } from '../../channel/job-codec';
import { type JobFailure, JobLine, type JobRequest, jobSocketPath } from '../../channel/job-line';
import { errorMessage } from '../../program/system-error';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import { type ListeningSocket, listenPrivately } from '../../system/listening-socket';
import { type InputQueue } from '../network/input-queue';

export interface JobContext {
  readonly directory: string;
  readonly host: Host;
  readonly queue: InputQueue;
  readonly log: Log;
}

/** Its methods are called within inputs. */
export interface Job {
  /** It is cut off before a reload, and its command connects again. */
  readonly yieldsToReload?: boolean;
  /** False for a request that has no place here. */
  take(request: JobRequest, payload: Buffer): boolean;
  /** Called once, also if the job is over. */
  end(reason: string): void;
}

/** Undefined if the request begins no job of this kind. */
export type JobKind = (first: JobRequest, line: JobLine<object>) => Job | undefined;

class Connection {
  readonly line: JobLine<object>;
  job: Job | undefined;
  private isOver = false;

  constructor(
    fd: number,
    private readonly kinds: readonly JobKind[],
    queue: InputQueue,
    onClosed: () => void,
  ) {
    this.line = new JobLine(
      new net.Socket({ fd, readable: true, writable: true }),
      (text, payload) => queue.input(() => this.take(text, payload), 'a request of a long job'),
      () => {
        onClosed();
        queue.input(() => this.end('its command has ended'), 'the end of a long job');
      },
    );
  }

  end(reason: string): void {
    if (this.isOver) return;
    this.isOver = true;
    this.job?.end(reason);
  }
  private take(text: string, payload: Buffer): void {
    if (this.isOver) return;
    let request: JobRequest;
    try {
      request = decodeJobRequest(text);
    } catch (error) {
      return this.refuse(errorMessage(error));
    }
    if (this.job?.take(request, payload) ?? this.begin(request)) return;
    this.refuse(`'${request.type}' is out of place`);
  }
  private begin(request: JobRequest): boolean {
    for (const kind of this.kinds) this.job ??= kind(request, this.line);
    return this.job !== undefined;
  }
  private refuse(problem: string): void {
    const reason = `the daemon does not understand the command (${problem}): run 'drbdd --reload'`;
    this.line.send({ type: 'failed', reason } satisfies JobFailure);
    this.line.end();
    this.end(reason);
  }
}

export class JobServer {
  private readonly connections = new Set<Connection>();
  private readonly listener: ListeningSocket | undefined;
  private holds = 0;

  /** The worker holds the lock of its `folder`. */
  constructor(
    private readonly context: JobContext,
    kinds: readonly JobKind[],
    folder = context.directory,
  ) {
    const { queue, log } = context;
    const accept = ({ fd }: { readonly fd: number }): void => {
      const one: Connection = new Connection(fd, kinds, queue, () => this.connections.delete(one));
      this.connections.add(one);
    };
    try {
      fs.rmSync(jobSocketPath(folder), { force: true });
      this.listener = listenPrivately(jobSocketPath(folder), accept);
    } catch (error) {
      log.write('error', `drbd: no backup or scrub can run: ${errorMessage(error)}`);
    }
  }

  /** No job begins meanwhile. */
  async duringReload<Result>(reload: () => Promise<Result>): Promise<Result> {
    this.holds++;
    this.listener?.pause();
    for (const { job, line } of this.connections)
      if (job === undefined || job.yieldsToReload === true) line.destroy();
    try {
      return await reload();
    } finally {
      if (--this.holds === 0) this.listener?.resume();
    }
  }
  close(): void {
    this.listener?.close();
    this.context.queue.input(() => {
      for (const connection of [...this.connections].reverse()) {
        connection.end('the daemon is stopping');
        connection.line.destroy();
      }
    });
  }
}
