/** One client of the control socket, as the daemon serves it. */
import type net from 'node:net';
import { dumpEvents } from '../../contract/events';
import {
  MAX_CLIENT_MESSAGE,
  type ChainPlace,
  type DumpScope,
  type ServerMessage,
} from '../../contract/messages';
import { type DeviceOpener } from '../../contract/openers';
import { isSuccess } from '../../contract/codes';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { type FileSpace } from '../../diagnosis/disk-space';
import { ControlError } from '../../program/control-error';
import { type Journal } from '../../host-files/journal';
import { LineReader } from '../../channel/line-reader';
import { decodeClientMessage, encodeMessage } from '../../channel/message-codec';
import { RequestChain } from '../../channel/request-chain';
import { type ResourceFacts } from '../../contract/refusals';

export interface ControlServerCallbacks {
  /** Answers exactly once, now or later, by calling `respond`. `from`: descriptor of the connection, -1 if it has ended. */
  onRequest(
    request: ControlRequest,
    respond: (reply: ControlReply) => void,
    from: number,
    hasLeft: () => boolean,
  ): void;
  /** State of one resource (none if unknown), or of all in the order of their creation. */
  snapshots(scope?: DumpScope): Iterable<ResourceSnapshot>;
  facts?(resource?: string): readonly ResourceFacts[];
  openers?(): readonly DeviceOpener[];
  /** Of all attached disks that are files. */
  fileSpace?(): Promise<readonly FileSpace[]>;
  /** Somebody wants events from now on, or nobody any more: then none need be published. */
  onFollowed?(followed: boolean): void;
  /** What is about to be sent waits for this: who has an answer finds its lines in the log. */
  beforeSending?(): Promise<unknown> | undefined;
  /** Resolves only if this daemon serves on; else the next one answers (`answerReload`). */
  reload?(command: readonly string[]): Promise<ControlReply>;
  /** A client has left. */
  onLeft?(): void;
}

export interface KeptClient {
  readonly fd: number;
  readonly follows: boolean;
  /** Of the `reload` that it waits for. */
  readonly reloadId: number | undefined;
  /** What was read from the socket and not attended to, in base64. */
  readonly unread: string;
}

/** Milliseconds after its last message for which a client's chain may still go on. */
const CHAIN_ENDS = 200;

const MAX_UNANSWERED = 4096;

/** Dumps are written in pieces of about this many characters: one write a message would cost more than its text. */
const PIECE = 64 * 1024;

/** Bytes of answers that are kept back at most: some ten. */
const LITTLE = 1024;

function dumpScope(message: { resource?: string; minor?: number }): DumpScope | undefined {
  return message.minor === undefined ? message.resource : { minor: message.minor };
}

export class Client {
  private live = false;
  private lost = 0;
  private unanswered = 0;
  private ended = false;
  private held = false;
  private reloadId: number | undefined;
  private readonly reader = new LineReader(MAX_CLIENT_MESSAGE, (line) => this.onLine(line));
  private lastAsked = performance.now();
  private chain: RequestChain | undefined;
  /** Output of this event-loop iteration that is not sent yet. */
  private unsent = '';
  /** Resolves when the last text that waits for `beforeSending` has gone to the socket. */
  private delayed: Promise<void> | undefined;
  private delayedLength = 0;
  /** Messages that arrived while the client's answers, unread by it, filled its share of memory. */
  private readonly waiting: string[] = [];
  /** Outstanding bytes up to which events are queued: a dump does not count against its reader. */
  private allowance: number;

  constructor(
    private readonly socket: net.Socket,
    private readonly fd: number,
    private readonly callbacks: ControlServerCallbacks,
    private readonly backlog: number,
    private readonly journal: Journal,
    private readonly onFollows: () => void,
  ) {
    this.allowance = backlog;
    socket.on('data', (chunk: Buffer) => {
      if (!this.ended && !this.reader.push(chunk)) {
        this.end(`a control message is longer than ${MAX_CLIENT_MESSAGE} bytes`);
      }
    });
    socket.on('drain', () => this.onDrained());
    socket.on('error', () => socket.destroy());
  }

  /** Milliseconds since it asked for anything; 0 while it waits for an answer or for events. */
  get idle(): number {
    return this.follows || this.unanswered > 0 || this.reloadId !== undefined || this.outstanding > 0
      ? 0
      : performance.now() - this.lastAsked;
  }

  // --- from one daemon to the next

  /** Another daemon could go on with it. */
  get isAtRest(): boolean {
    const mayGoOn = this.chain !== undefined && performance.now() - this.lastAsked < CHAIN_ENDS;
    return this.unanswered === 0 && !mayGoOn;
  }
  hold(): void {
    this.held = true;
  }
  /** It has had no events meanwhile, so it is made to ask for a fresh dump. */
  release(): void {
    if (!this.held) return;
    this.held = false;
    if (this.follows) this.send({ type: 'overrun', lost: this.lost + 1 });
    this.lost = 0;
    this.takeUp();
  }
  /** Undefined if it cannot be handed over: it has gone, or is in the middle of an answer that it does not read. */
  describe(): KeptClient | undefined {
    const { socket } = this;
    // What the stream has buffered comes as 'data'.
    while (socket.readableLength > 0) socket.read();
    if (this.ended || socket.destroyed || this.outstanding > 0) return undefined;
    const lines = Buffer.from(this.waiting.map((line) => `${line}\n`).join(''));
    const unread = Buffer.concat([lines, this.reader.unfinished]).toString('base64');
    return { fd: this.fd, follows: this.follows, reloadId: this.reloadId, unread };
  }
  adopt({ follows, reloadId, unread }: KeptClient): void {
    this.held = true;
    this.live = follows;
    this.reloadId = reloadId;
    this.reader.push(Buffer.from(unread, 'base64'));
  }
  answerReload(reply: ControlReply): void {
    if (this.reloadId !== undefined) this.send({ type: 'reply', id: this.reloadId, reply });
    this.reloadId = undefined;
  }

  /** Whether it wants events at all. */
  get follows(): boolean {
    return this.live && !this.ended;
  }

  send(message: ServerMessage): void {
    if (!this.ended) this.write(encodeMessage(message));
  }

  /** What is said in one turn goes out together, but nobody shall wait for the end of a long one. */
  private write(text: string): void {
    if (this.unsent === '') process.nextTick(() => this.sendAll());
    this.unsent += text;
    if (this.unsent.length >= LITTLE && !this.socket.writableNeedDrain) this.sendAll();
  }

  private sendAll(): void {
    const text = this.unsent;
    this.unsent = '';
    if (text === '' || this.socket.destroyed) return;
    const ready = this.callbacks.beforeSending?.();
    if (ready === undefined && this.delayed === undefined) return void this.socket.write(text);
    this.delayedLength += text.length;
    const delayed = Promise.all([ready, this.delayed]).then(() => {
      if (this.delayed === delayed) this.delayed = undefined;
      this.delayedLength -= text.length;
      if (!this.socket.destroyed && this.socket.write(text) && this.delayedLength === 0) this.onDrained();
    });
    this.delayed = delayed;
  }

  /** What is on its way to the client, bytes or as good as that. */
  private get outstanding(): number {
    return this.socket.writableLength + this.unsent.length + this.delayedLength;
  }

  /** `line` is the encoded event message, the same for every reader. */
  publish(line: string): void {
    if (!this.follows || this.held) return;
    if (this.lost > 0 || this.outstanding > this.allowance) this.lost += 1;
    else this.write(line);
  }

  end(reason: string): void {
    if (this.ended) return;
    this.send({ type: 'closing', reason });
    this.ended = true;
    this.sendAll();
    if (this.delayed === undefined) this.socket.end();
    else void this.delayed.then(() => this.socket.end());
    // A peer that does not read would keep the socket for ever.
    setTimeout(() => this.socket.destroy(), 1000).unref();
  }

  private onDrained(): void {
    this.allowance = this.backlog;
    if (this.lost > 0) {
      const lost = this.lost;
      this.lost = 0;
      this.send({ type: 'overrun', lost });
    }
    this.takeUp();
  }

  /** True while nothing more may be asked: too much is unread or unanswered. */
  private get isFull(): boolean {
    return this.held || this.outstanding > this.backlog || this.unanswered >= MAX_UNANSWERED;
  }

  private onLine(line: string): void {
    if (this.ended) return;
    this.lastAsked = performance.now();
    if (this.isFull || this.waiting.length > 0) {
      this.waiting.push(line);
      this.socket.pause();
    } else this.perform(line);
  }

  /** Goes on with what was left waiting, then with reading. */
  private takeUp(): void {
    while (!this.ended && !this.isFull) {
      const line = this.waiting.shift();
      if (line === undefined) break;
      this.perform(line);
    }
    if (this.waiting.length === 0 && !this.isFull && this.socket.isPaused()) this.socket.resume();
  }

  private perform(line: string): void {
    try {
      this.onMessage(line);
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      this.end(error.message);
    }
  }

  private onMessage(line: string): void {
    const message = decodeClientMessage(line);
    const { id } = message;
    switch (message.type) {
      case 'request':
        this.inOrder(id, message.place, (done) => this.ask(id, message.request, done));
        break;
      case 'dump':
        this.inOrder(id, message.place, (done) => {
          this.sendDump(dumpScope(message), id, (snapshot) => encodeMessage({ type: 'part', id, snapshot }));
          done(true);
        });
        break;
      case 'disk-state':
        this.inOrder(id, message.place, (done) => {
          this.sendDiskState(message.minor, id);
          done(true);
        });
        break;
      case 'journal': {
        const snapshots = [...this.callbacks.snapshots(message.resource)];
        const minors = snapshots.flatMap(({ devices }) => devices.map(({ minor }) => minor));
        this.send({ type: 'journal', id, entries: this.journal.of(message.resource, minors) });
        break;
      }
      case 'facts':
        this.send({ type: 'facts', id, facts: this.callbacks.facts?.(message.resource) ?? [] });
        break;
      case 'reload':
        this.reloadId = id;
        void this.callbacks.reload?.(message.command).then((reply) => this.answerReload(reply));
        break;
      case 'openers':
        this.send({ type: 'openers', id, openers: this.callbacks.openers?.() ?? [] });
        break;
      case 'events':
        this.live = message.live;
        this.lost = 0;
        this.onFollows();
        this.sendDump(undefined, id, (snapshot) =>
          dumpEvents(snapshot)
            .map((event) => encodeMessage({ type: 'event', seq: 0, event }))
            .join(''),
        );
        this.allowance = this.backlog + this.outstanding;
        break;
    }
  }

  private inOrder(
    id: number,
    place: ChainPlace | undefined,
    begin: (done: (success: boolean) => void) => void,
  ): void {
    if (place === undefined) {
      begin(() => undefined);
      return;
    }
    if (this.chain?.number !== place.chain) this.chain = new RequestChain(place.chain);
    this.unanswered += 1;
    this.chain.add(place, {
      begin: (done) => {
        this.unanswered -= 1;
        // What its client asked for in case something else succeeds, nobody wants any more.
        if (!this.ended && !this.socket.destroyed) begin(done);
      },
      skip: () => {
        this.unanswered -= 1;
        this.send({ type: 'skipped', id });
      },
    });
  }

  private sendDiskState(minor: number, id: number): void {
    for (const { devices } of this.callbacks.snapshots({ minor })) {
      const device = devices.find((candidate) => candidate.minor === minor);
      if (device === undefined) continue;
      this.send({ type: 'disk-state', id, disk: device.info.disk });
      return;
    }
    this.send({ type: 'disk-state', id });
  }

  private sendDump(
    scope: DumpScope | undefined,
    id: number,
    encode: (snapshot: ResourceSnapshot) => string,
  ): void {
    let piece = '';
    for (const snapshot of this.callbacks.snapshots(scope)) {
      piece += encode(snapshot);
      if (piece.length < PIECE) continue;
      this.write(piece);
      piece = '';
    }
    this.write(piece + encodeMessage({ type: 'dump-end', id }));
  }

  private ask(id: number, request: ControlRequest, done: (success: boolean) => void): void {
    let answered = false;
    const askedAt = Date.now();
    this.unanswered += 1;
    const respond = (reply: ControlReply): void => {
      if (answered) return;
      answered = true;
      this.unanswered -= 1;
      this.journal.addRequest(request, reply, askedAt);
      this.send({ type: 'reply', id, reply });
      done(isSuccess(reply.code));
      if (this.waiting.length > 0) setImmediate(() => this.takeUp());
    };
    this.callbacks.onRequest(
      request,
      respond,
      this.socket.destroyed ? -1 : this.fd,
      () => this.socket.destroyed,
    );
  }
}
