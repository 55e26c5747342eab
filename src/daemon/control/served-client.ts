/** One client of the control socket, as the daemon serves it. */
import type net from 'node:net';
import {
  MAX_CLIENT_MESSAGE,
  type ChainPlace,
  type ClientMessage,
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
import { type WorkerQuestion } from '../../contract/between-workers';
import { type JournalEntry } from '../../contract/journal';
import { namespaceOfSocket } from '../../system/network-namespaces';
import { EventFeed, type FeedOutlet } from './event-feed';
import { gather, gatherSnapshots, type OtherWorker, type Snapshots } from './other-workers';

/** Who has sent a request. */
export interface Caller {
  /** The inode of its network namespace; undefined if it has left. */
  namespace(): number | undefined;
  readonly hasLeft: () => boolean;
}

export interface ControlServerCallbacks extends Snapshots {
  /** Answers exactly once, now or later, by calling `respond`. */
  onRequest(request: ControlRequest, respond: (reply: ControlReply) => void, caller: Caller): void;
  /** The first worker asks this further one. */
  onQuestion?(question: WorkerQuestion): Promise<readonly object[]>;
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

export class Client implements FeedOutlet {
  private readonly feed: EventFeed;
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
  /** It is the first worker, and is sent news. */
  isFirstWorker = false;

  constructor(
    private readonly socket: net.Socket,
    private readonly fd: number,
    private readonly callbacks: ControlServerCallbacks,
    private readonly backlog: number,
    private readonly journal: Journal,
    private readonly onFollows: () => void,
  ) {
    this.feed = new EventFeed(this, backlog);
    socket.on('data', (chunk: Buffer) => {
      if (!this.ended && !this.reader.push(chunk)) {
        this.end(`a control message is longer than ${MAX_CLIENT_MESSAGE} bytes`);
      }
    });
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
    this.reportLoss();
    this.takeUp();
  }
  /** Events have not reached it. */
  reportLoss(): void {
    if (!this.held && !this.ended) this.feed.reportLoss();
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
    this.feed.isLive = follows;
    this.reloadId = reloadId;
    this.reader.push(Buffer.from(unread, 'base64'));
  }
  answerReload(reply: ControlReply): void {
    if (this.reloadId !== undefined) this.send({ type: 'reply', id: this.reloadId, reply });
    this.reloadId = undefined;
  }

  /** Whether it wants events at all. */
  get follows(): boolean {
    return this.feed.isLive && !this.ended;
  }

  send(message: ServerMessage): void {
    if (!this.ended) this.write(encodeMessage(message));
  }

  /** What is said in one turn goes out together, but nobody shall wait for the end of a long one. */
  write(text: string): void {
    if (this.unsent === '') process.nextTick(() => this.sendAll());
    this.unsent += text;
    if (this.unsent.length >= LITTLE && !this.socket.writableNeedDrain) this.sendAll();
  }

  private sendAll(): void {
    const text = this.unsent;
    this.unsent = '';
    if (text === '' || this.socket.destroyed) return;
    const ready = this.callbacks.beforeSending?.();
    if (ready === undefined && this.delayed === undefined)
      return void this.socket.write(text, this.onWritten);
    this.delayedLength += text.length;
    const delayed = Promise.all([ready, this.delayed]).then(() => {
      if (this.delayed === delayed) this.delayed = undefined;
      this.delayedLength -= text.length;
      if (!this.socket.destroyed) this.socket.write(text, this.onWritten);
    });
    this.delayed = delayed;
  }

  /** What is on its way to the client, bytes or as good as that. */
  get outstanding(): number {
    return this.socket.writableLength + this.unsent.length + this.delayedLength;
  }

  /** See `EventFeed.publish`. */
  publish(event: string, from?: OtherWorker): void {
    if (!this.held && !this.ended) this.feed.publish(event, from);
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

  /** As `end`, but its descriptor is free at once. */
  turnAway(reason: string): void {
    this.ended = true;
    this.socket.write(encodeMessage({ type: 'closing', reason }));
    this.socket.destroy();
  }

  private readonly onWritten = (): void => {
    if (this.outstanding > 0 || this.socket.destroyed) return;
    this.feed.onDrained();
    this.takeUp();
  };

  /** True while nothing more may be asked: too much is unread or unanswered. */
  private get isFull(): boolean {
    return (
      this.held ||
      this.feed.isGathering ||
      this.outstanding > this.backlog ||
      this.unanswered >= MAX_UNANSWERED
    );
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
        return this.inOrder(id, message.place, (done) => this.ask(message, done));
      case 'dump':
        return this.inOrder(id, message.place, (done) =>
          this.withSnapshots(dumpScope(message), (snapshots) => {
            this.sendDump(snapshots, id);
            done(true);
          }),
        );
      case 'disk-state':
        return this.inOrder(id, message.place, (done) => this.sendDiskState(message.minor, id, done));
      case 'journal':
        return this.sendJournal(message.resource, id);
      case 'facts':
        return this.sendFacts(message.resource, id);
      case 'openers':
        return this.sendOpeners(message.resource, id);
      case 'events':
        return this.beginEvents(message.live, id);
      case 'reload':
        this.reloadId = id;
        return void this.callbacks.reload?.(message.command).then((reply) => this.answerReload(reply));
      case 'worker':
        this.isFirstWorker = true;
        return void this.callbacks
          .onQuestion?.(message.question)
          .then(this.answering((answer) => this.send({ type: 'worker', id, answer })));
    }
  }

  /** The client is not at rest until the result is called. */
  private answering<Value>(answer: (value: Value) => void): (value: Value) => void {
    this.unanswered += 1;
    return (value) => {
      this.unanswered -= 1;
      answer(value);
      if (this.waiting.length > 0) setImmediate(() => this.takeUp());
    };
  }
  private withSnapshots(
    scope: DumpScope | undefined,
    use: (snapshots: Iterable<ResourceSnapshot>) => void,
  ): void {
    gatherSnapshots(this.callbacks, scope, this.answering(use));
  }

  private beginEvents(live: boolean, id: number): void {
    this.feed.isLive = live;
    this.onFollows();
    this.feed.sendDump(
      this.callbacks,
      id,
      this.answering<void>(() => undefined),
    );
  }

  private sendJournal(resource: string, id: number): void {
    const concerned = this.callbacks.others?.concerned(resource) ?? [];
    const own = (): readonly JournalEntry[] => {
      if (concerned.length > 0) return [];
      const devices = [...this.callbacks.snapshots(resource)].flatMap((one) => one.devices);
      return this.journal.of(
        resource,
        devices.map(({ minor }) => minor),
      );
    };
    const answer = this.answering((entries: readonly JournalEntry[]) =>
      this.send({ type: 'journal', id, entries }),
    );
    gather(concerned, (worker) => worker.journal(resource), own, answer);
  }

  private sendFacts(resource: string | undefined, id: number): void {
    const { callbacks } = this;
    gather(
      callbacks.others?.concerned(resource),
      (worker) => worker.facts(resource),
      () => callbacks.facts?.(resource) ?? [],
      this.answering((all) => this.send({ type: 'facts', id, facts: callbacks.others?.inOrder(all) ?? all })),
    );
  }

  private sendOpeners(resource: string | undefined, id: number): void {
    gather(
      this.callbacks.others?.concerned(resource),
      (worker) => worker.openers(),
      () => this.callbacks.openers?.() ?? [],
      this.answering((all) => {
        const openers = all.filter((one) => one.resource === (resource ?? one.resource));
        this.send({ type: 'openers', id, openers });
      }),
    );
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

  private sendDiskState(minor: number, id: number, done: (success: boolean) => void): void {
    this.withSnapshots({ minor }, (snapshots) => {
      const device = [...snapshots].flatMap(({ devices }) => devices).find((one) => one.minor === minor);
      this.send({ type: 'disk-state', id, ...(device && { disk: device.info.disk }) });
      done(true);
    });
  }

  private sendDump(snapshots: Iterable<ResourceSnapshot>, id: number): void {
    let piece = '';
    for (const snapshot of snapshots) {
      piece += encodeMessage({ type: 'part', id, snapshot });
      if (piece.length < PIECE) continue;
      this.write(piece);
      piece = '';
    }
    this.write(piece + encodeMessage({ type: 'dump-end', id }));
  }

  private ask(
    { id, request, namespace }: Extract<ClientMessage, { readonly type: 'request' }>,
    done: (success: boolean) => void,
  ): void {
    const askedAt = Date.now();
    let answer: ((reply: ControlReply) => void) | undefined = this.answering((reply) => {
      answer = undefined;
      this.journal.addRequest(request, reply, askedAt);
      this.send({ type: 'reply', id, reply });
      done(isSuccess(reply.code));
    });
    this.callbacks.onRequest(request, (reply) => answer?.(reply), {
      namespace: () => namespace ?? (this.socket.destroyed ? undefined : (namespaceOfSocket(this.fd) ?? 0)),
      hasLeft: () => this.socket.destroyed,
    });
  }
}
