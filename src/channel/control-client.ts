// The tools' end of the control socket: pipelined requests, dumps, event streams, starting the daemon on demand.
import net from 'node:net';
import { type ControlEvent, dumpEvents } from '../contract/events';
import { type JournalEntry } from '../contract/journal';
import { type DeviceOpener } from '../contract/openers';
import {
  CONTRACT_VERSION,
  MAX_SERVER_MESSAGE,
  type ChainPlace,
  type ClientMessage,
  type DumpScope,
  type ServerMessage,
} from '../contract/messages';
import { type ControlReply, type ControlRequest } from '../contract/requests';
import { type ResourceSnapshot } from '../contract/snapshot';
import { ControlError, RequestSkipped } from '../program/control-error';
import { errorCode, errorMessage } from '../program/system-error';
import { LineReader } from './line-reader';
import { decodeServerMessage, encodeMessage } from './message-codec';
import { controlSocketExists, controlSocketPath } from '../host-files/run-directory';
import { type ResourceFacts } from '../contract/refusals';
import { NEWS } from '../contract/between-workers';

/** Bytes that are kept back at most: some ten requests. */
const PIECE = 2048;
/** Milliseconds. */
const PATIENCE = 120_000;

/** What a reader of events is told; everything but `onEvent` at most once per request for events. */
export interface EventReader {
  /** `seq` 0: part of a dump. */
  onEvent(event: ControlEvent, seq: number): void;
  onDumpEnd(): void;
  /** Events were lost; ask again with `events()`. */
  onOverrun(lost: number): void;
  /** From a further worker to the first. */
  onNews?(news: readonly object[]): void;
  /** The connection ended. */
  onClosed(error: ControlError): void;
}

interface Waiter {
  /** Time of `performance.now()` after which nobody waits any more. */
  readonly deadline: number;
  readonly timeoutMs: number;
  /** Is given the last message of the answer. */
  readonly onAnswer: (message: ServerMessage, parts: readonly ResourceSnapshot[]) => void;
  readonly onFailure: (error: ControlError | RequestSkipped) => void;
  /** Of a dump. */
  readonly parts: ResourceSnapshot[];
}

type WithoutId<Message> = Message extends unknown ? Omit<Message, 'id'> : never;
export type Question = WithoutId<ClientMessage>;
export type Answer<Type> = Extract<ServerMessage, { readonly type: Type }>;

export const dumpQuestion = (scope: DumpScope | undefined): Question & { readonly type: 'dump' } => ({
  type: 'dump',
  ...(typeof scope === 'string' ? { resource: scope } : scope),
});

const unexpected = (): ControlError => new ControlError('protocol', 'the daemon did not answer the request');

export interface DaemonIdentity {
  readonly pid: number;
  readonly nodeName: string;
  readonly release: string;
}

/** One timer for many waiters; it does not keep the process alive. */
class Alarm {
  private handle: NodeJS.Timeout | undefined;
  private time = Infinity;

  constructor(private readonly onRing: () => void) {}

  /** Rings at this time of `performance.now()`, unless it does earlier. */
  ringAt(time: number): void {
    if (time >= this.time) return;
    clearTimeout(this.handle);
    this.time = time;
    const ring = (): void => {
      this.time = Infinity;
      this.onRing();
    };
    // What has arrived while this process could not run is heard first.
    this.handle = setTimeout(() => setImmediate(ring), time - performance.now()).unref();
  }

  stop(): void {
    clearTimeout(this.handle);
    this.time = Infinity;
  }
}

export class ControlClient {
  private readonly waiting = new Map<number, Waiter>();
  private nextId = 1;
  private greeted = false;
  /** Requests of this event-loop iteration that are not sent yet. */
  private unsent = '';
  private readonly patience = new Alarm(() => this.giveUp());
  private reader: EventReader | undefined;
  /** The id of the request for events that is not answered yet. */
  private awaitedDump: number | undefined;
  private failure: ControlError | undefined;
  private onHello: ((identity: DaemonIdentity) => void) | undefined;
  private onFailed: ((error: ControlError) => void) | undefined;

  private constructor(private readonly socket: net.Socket) {
    const lines = new LineReader(MAX_SERVER_MESSAGE, (line) => this.onLine(line));
    socket.on('data', (chunk: Buffer) => {
      if (this.failure === undefined && !lines.push(chunk)) {
        this.fail(new ControlError('protocol', 'the daemon sent a message that is too long'));
      }
    });
    socket.on('error', (error) => this.fail(new ControlError('closed', errorMessage(error))));
    socket.on('close', () => this.fail(new ControlError('closed', 'the daemon closed the connection')));
  }

  /** Connects to a listening daemon and waits for its greeting. Throws ControlError ('no-daemon' if none). */
  static async open(directory: string): Promise<{ client: ControlClient; daemon: DaemonIdentity }> {
    if (!controlSocketExists(directory)) throw new ControlError('no-daemon', noDaemon(directory));
    const socket = await connect(controlSocketPath(directory), directory);
    const client = new ControlClient(socket);
    const patience = setTimeout(() => setImmediate(() => client.fail(silent(directory))), HELLO_PATIENCE);
    try {
      const daemon = await new Promise<DaemonIdentity>((resolve, reject) => {
        client.onHello = resolve;
        client.onFailed = reject;
      });
      return { client, daemon };
    } finally {
      clearTimeout(patience);
    }
  }

  /**
   * Sends a request; answers may overtake each other. Throws ControlError if the connection ends or time is up, and
   * RequestSkipped if it has a place in a chain and something before it failed.
   */
  async request(request: ControlRequest, timeoutMs = PATIENCE, place?: ChainPlace): Promise<ControlReply> {
    return (await this.ask({ type: 'request', ...(place && { place }), request }, 'reply', timeoutMs)).reply;
  }

  /** State of one resource (empty if unknown) or of all. Throws as `request` does. */
  dump(scope?: DumpScope, timeoutMs = PATIENCE, place?: ChainPlace): Promise<readonly ResourceSnapshot[]> {
    const question = { ...dumpQuestion(scope), ...(place && { place }) };
    return new Promise((resolve, reject) =>
      this.exchange(question, timeoutMs, (_, parts) => resolve(parts), reject),
    );
  }

  /** Disk state of a minor (`DiskState`), undefined if there is none. Throws as `request` does. */
  async diskState(minor: number, timeoutMs = PATIENCE, place?: ChainPlace): Promise<number | undefined> {
    return (await this.ask({ type: 'disk-state', ...(place && { place }), minor }, 'disk-state', timeoutMs))
      .disk;
  }

  /** What happened to a resource, oldest first. Throws as `request` does. */
  async journal(resource: string, timeoutMs = PATIENCE): Promise<readonly JournalEntry[]> {
    return (await this.ask({ type: 'journal', resource }, 'journal', timeoutMs)).entries;
  }

  /** Of one resource, or of all. Throws as `journal` does. */
  async facts(resource?: string, timeoutMs = PATIENCE): Promise<readonly ResourceFacts[]> {
    const question = { type: 'facts', ...(resource !== undefined && { resource }) } as const;
    return (await this.ask(question, 'facts', timeoutMs)).facts;
  }

  /** Has the daemon hand over to the one that `command` starts. Throws as `journal` does. */
  async reload(command: readonly string[], timeoutMs = 300_000): Promise<ControlReply> {
    return (await this.ask({ type: 'reload', command }, 'reply', timeoutMs)).reply;
  }

  /** Who has the devices of one resource open, or of all. Throws as `journal` does. */
  async openers(resource?: string, timeoutMs = PATIENCE): Promise<readonly DeviceOpener[]> {
    const question = { type: 'openers', ...(resource !== undefined && { resource }) } as const;
    return (await this.ask(question, 'openers', timeoutMs)).openers;
  }

  private ask<Type extends ServerMessage['type']>(
    question: Question,
    type: Type,
    timeoutMs: number,
  ): Promise<Answer<Type>> {
    return new Promise((resolve, reject) => {
      const onAnswer = (message: ServerMessage): void =>
        message.type === type ? resolve(message as Answer<Type>) : reject(unexpected());
      this.exchange(question, timeoutMs, onAnswer, reject);
    });
  }

  /** `onAnswer` is called in order with the events: after all that came before the answer, and before any later one. */
  exchange(
    question: Question,
    timeoutMs: number,
    onAnswer: Waiter['onAnswer'],
    onFailure: Waiter['onFailure'],
  ): void {
    if (this.failure !== undefined) return onFailure(this.failure);
    const id = this.nextId++;
    const deadline = performance.now() + timeoutMs;
    this.waiting.set(id, { deadline, timeoutMs, onAnswer, onFailure, parts: [] });
    this.patience.ringAt(deadline);
    this.socket.ref();
    this.send(encodeMessage({ ...question, id }));
  }

  /** Starts or repeats a stream of events on this connection; `live` false: only the dump, and with `resource` only of that one. */
  events(live: boolean, reader: EventReader, resource?: string): void {
    this.reader = reader;
    const failure = this.failure;
    if (failure !== undefined) {
      setImmediate(() => reader.onClosed(failure));
      return;
    }
    if (!live && resource !== undefined) return this.dumpAsEvents(resource, reader);
    // A dump that is still to come is later than any loss that we have heard of.
    if (this.awaitedDump !== undefined) return;
    const id = (this.awaitedDump = this.nextId++);
    this.socket.ref();
    this.send(encodeMessage({ type: 'events', id, live }));
  }
  /** It concerns only the worker that has the resource. */
  private dumpAsEvents(resource: string, reader: EventReader): void {
    const onAnswer: Waiter['onAnswer'] = (_, parts) => {
      for (const event of parts.flatMap(dumpEvents)) reader.onEvent(event, 0);
      reader.onDumpEnd();
    };
    this.exchange(dumpQuestion(resource), PATIENCE, onAnswer, (error) => {
      if (error instanceof ControlError) this.fail(error);
    });
  }

  /** Stops reading for a while: the daemon's queue fills, then it drops events. */
  pause(): void {
    this.socket.pause();
  }
  resume(): void {
    this.socket.resume();
  }

  /** True while requests can be sent. */
  get usable(): boolean {
    return this.failure === undefined;
  }

  close(): void {
    this.reader = undefined;
    this.failure ??= new ControlError('closed', 'the connection was closed');
    this.patience.stop();
    this.socket.destroy();
  }

  /** Those whose time is up get no answer. */
  private giveUp(): void {
    const now = performance.now();
    for (const [id, { deadline, timeoutMs, onFailure }] of this.waiting) {
      if (deadline > now) {
        this.patience.ringAt(deadline);
        continue;
      }
      this.waiting.delete(id);
      this.rest();
      onFailure(new ControlError('timeout', `no answer from the daemon within ${timeoutMs / 1000} s`));
    }
  }

  /** What is asked for in one turn goes out together, but the daemon shall not wait for the end of a long one. */
  private send(text: string): void {
    if (this.unsent === '') setImmediate(() => this.sendAll());
    this.unsent += text;
    if (this.unsent.length >= PIECE) this.sendAll();
  }

  private sendAll(): void {
    const text = this.unsent;
    this.unsent = '';
    if (text !== '' && this.failure === undefined) this.socket.write(text);
  }

  /** An idle connection does not keep the process alive. */
  private rest(): void {
    if (this.waiting.size === 0 && this.reader === undefined) this.socket.unref();
  }

  private onLine(line: string): void {
    if (this.failure !== undefined) return;
    try {
      this.onMessage(decodeServerMessage(line));
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      this.fail(new ControlError('protocol', `${error.message} (from the daemon)`));
    }
  }

  private onMessage(message: ServerMessage): void {
    switch (message.type) {
      case 'hello':
        if (message.version !== CONTRACT_VERSION) {
          const versions = `contract version ${message.version}, this program ${CONTRACT_VERSION}`;
          this.fail(new ControlError('protocol', `the daemon speaks ${versions}: restart the daemon`));
        } else {
          this.greeted = true;
          this.onHello?.(message);
        }
        break;
      case 'part':
        this.waiting.get(message.id)?.parts.push(message.snapshot);
        break;
      case 'disk-state':
        // The asker goes on with its disk before the next answer: the daemon gets its next request while others wait.
        setImmediate(() => this.finish(message));
        break;
      case 'reply':
      case 'journal':
      case 'facts':
      case 'openers':
      case 'dump-end':
      case 'skipped':
        this.finish(message);
        break;
      case 'worker':
        if (message.id === NEWS) this.reader?.onNews?.(message.answer);
        else this.finish(message);
        break;
      case 'event':
        this.reader?.onEvent(message.event, message.seq);
        break;
      case 'overrun':
        this.reader?.onOverrun(message.lost);
        break;
      case 'closing':
        // Before its greeting the daemon refuses us; afterwards it goes away.
        this.fail(new ControlError(this.greeted ? 'closed' : 'refused', message.reason));
        break;
    }
  }

  private finish(message: Extract<ServerMessage, { id: number }>): void {
    const waiter = this.waiting.get(message.id);
    if (waiter !== undefined) {
      this.waiting.delete(message.id);
      this.rest();
      if (message.type === 'skipped') waiter.onFailure(new RequestSkipped());
      else waiter.onAnswer(message, waiter.parts);
    } else if (message.type === 'dump-end' && message.id === this.awaitedDump) {
      this.awaitedDump = undefined;
      this.reader?.onDumpEnd();
    }
  }

  private fail(error: ControlError): void {
    if (this.failure !== undefined) return;
    this.failure = error;
    this.patience.stop();
    this.socket.destroy();
    this.onFailed?.(error);
    for (const waiter of this.waiting.values()) waiter.onFailure(error);
    this.waiting.clear();
    this.reader?.onClosed(error);
  }
}

/** Milliseconds in which a daemon greets, however busy it is. */
const HELLO_PATIENCE = 30_000;
const silent = (directory: string): ControlError =>
  new ControlError(
    'unreachable',
    `the daemon that serves ${directory} does not answer (${HELLO_PATIENCE / 1000} s)`,
  );
export const noDaemon = (directory: string): string => `no daemon serves ${directory}`;

function connect(path: string, directory: string): Promise<net.Socket> {
  return new Promise((resolve, reject) => {
    const socket = net.connect(path);
    socket.once('connect', () => {
      socket.removeAllListeners('error');
      resolve(socket);
    });
    socket.once('error', (error) => {
      const code = errorCode(error);
      if (code === 'ENOENT' || code === 'ECONNREFUSED') {
        reject(new ControlError('no-daemon', noDaemon(directory)));
      } else if (code === 'EACCES' || code === 'EPERM') {
        reject(new ControlError('not-permitted', `Permission denied: ${path}`));
      } else reject(new ControlError('closed', errorMessage(error)));
    });
  });
}
