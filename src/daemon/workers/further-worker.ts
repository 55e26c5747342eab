/** The first worker's end of a further worker: it starts that process, is a client of its control socket, and outlasts its crashes. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { ControlClient, type Answer, dumpQuestion, type Question } from '../../channel/control-client';
import { type ResyncClaim, type ResyncsElsewhere } from '../../contract/between-workers';
import { ErrorCode } from '../../contract/codes';
import { type ControlEvent } from '../../contract/events';
import { type JournalEntry } from '../../contract/journal';
import { type DumpScope, type ServerMessage } from '../../contract/messages';
import { type DeviceOpener } from '../../contract/openers';
import { type ResourceFacts } from '../../contract/refusals';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { type FileSpace } from '../../diagnosis/disk-space';
import { refuse } from '../../engine/admin/answer';
import { isServed } from '../../host-files/host-lock';
import { runningPid } from '../../host-files/run-directory';
import { ControlError } from '../../program/control-error';
import { type OtherWorker, type ResourceDump } from '../control/other-workers';
import { type Caller } from '../control/served-client';
import { foreignNamespaces } from '../namespaces/path-namespaces';
import { hasSupervisor } from '../process/main-process';
import { HURRY, readStubborn, sendSignal, STOP } from '../process/stop-signals';
import { LastKnownState } from './last-known-state';

/** Milliseconds between two looks. */
const LOOK = 10;
/** A worker that has ended so often before it answered is given up. */
const STARTS = 3;
/** Milliseconds. The client of the first worker has its own limit. */
const NO_LIMIT = 2 ** 31 - 1;

export interface WorkerListener {
  /** Starts the process, and returns whether it still runs. */
  start(): () => boolean;
  /** These belong together. */
  onEvents(events: readonly ControlEvent[]): void;
  /** The worker's whole state. `hasGap`: events before it were lost. */
  onDump(events: readonly ControlEvent[], hasGap: boolean): void;
  onClaims(claims: readonly ResyncClaim[]): void;
  onGone(): void;
}

/** `undefined`: the worker has gone, or has crashed over a question that must not be asked twice. */
type OnAnswer = (message: ServerMessage | undefined, parts: readonly ResourceSnapshot[]) => void;

export class FurtherWorker implements OtherWorker {
  /** Set when it has sent its state on this connection. */
  private client: ControlClient | undefined;
  private waiting: (() => void)[] = [];
  private stage: 'serving' | 'ending' | 'gone' = 'serving';
  private hasGap = false;
  private state: LastKnownState | undefined;
  private stubborn: readonly string[] = [];

  constructor(
    readonly number: number,
    private readonly folder: string,
    private readonly listener: WorkerListener,
  ) {
    void this.connect();
  }

  get isEnding(): boolean {
    return this.stage !== 'serving';
  }

  get isKnown(): boolean {
    return this.state !== undefined;
  }
  lastKnown(): readonly ResourceDump[] {
    if (this.state === undefined) this.hasGap = true;
    return this.state?.dumps() ?? [];
  }

  private async connect(): Promise<void> {
    let [starts, runs] = [0, (): boolean => false];
    for (; ; await pause(LOOK)) {
      const client = await this.open();
      if (client !== undefined) return this.follow(client);
      if (runs() || isServed(this.folder)) continue;
      if (this.isEnding ? !hasSupervisor(this.folder) : starts++ === STARTS) return this.giveUp();
      // It brings back what its supervisor still holds, and removes what is left of the rest.
      if (!this.isEnding) runs = this.listener.start();
    }
  }
  private async open(): Promise<ControlClient | undefined> {
    try {
      return (await ControlClient.open(this.folder)).client;
    } catch (error) {
      if (error instanceof ControlError) return undefined;
      throw error;
    }
  }
  private follow(client: ControlClient): void {
    let events: ControlEvent[] = [];
    const again = (): void => {
      [this.hasGap, events] = [true, []];
      this.follow(client);
    };
    client.events(true, {
      onEvent: (event, seq) => {
        events.push(event);
        if (seq === 0 || event.continues) return;
        for (const one of events) this.state?.apply(one);
        this.listener.onEvents(events.splice(0));
      },
      onDumpEnd: () => {
        this.client = client;
        this.state = new LastKnownState(events);
        this.listener.onDump(events.splice(0), this.hasGap);
        this.goOn();
      },
      onNews: (claims) => this.listener.onClaims(claims as readonly ResyncClaim[]),
      onOverrun: again,
      onClosed: () => {
        [this.client, this.hasGap] = [undefined, true];
        void this.connect();
      },
    });
  }
  private giveUp(): void {
    [this.stage, this.state] = ['gone', undefined];
    this.stubborn = readStubborn(this.folder);
    fs.rmSync(this.folder, { recursive: true, force: true });
    this.listener.onGone();
    this.goOn();
  }
  private goOn(): void {
    for (const action of this.waiting.splice(0)) action();
  }
  /** Calls `action` when the worker's state is known, or it has gone. */
  whenKnown(action: () => void): void {
    if (this.client?.usable === true || this.stage === 'gone') action();
    else this.waiting.push(action);
  }

  private ask(question: Question, onAnswer: OnAnswer): void {
    const isRepeatable = question.type !== 'request' && question.type !== 'reload';
    const onFailure = (): void => (isRepeatable ? this.ask(question, onAnswer) : onAnswer(undefined, []));
    this.whenKnown(() =>
      this.client === undefined
        ? onAnswer(undefined, [])
        : this.client.exchange(question, NO_LIMIT, onAnswer, onFailure),
    );
  }
  private answer<Type>(question: Question): Promise<Answer<Type> | undefined> {
    return new Promise((resolve) => this.ask(question, (message) => resolve(message as Answer<Type>)));
  }
  private replyOf(message: ServerMessage | undefined): ControlReply {
    if (message?.type === 'reply') return message.reply;
    const text = `Worker ${this.number} of the daemon has ended before it answered. See the daemon's log, and check with 'drbdadm status' whether the command took effect.`;
    return refuse(ErrorCode.InvalidRequest, text);
  }

  request(request: ControlRequest, respond: (reply: ControlReply) => void, caller: Caller): void {
    if (request.command === 'suspend-io')
      return this.whenKnown(() => void this.requestWhileThere(request, caller).then(respond));
    const isForeign = request.command === 'new-path' && foreignNamespaces(request).length > 0;
    const namespace = isForeign ? caller.namespace() : 0;
    if (namespace === undefined) return respond(refuse(ErrorCode.InvalidRequest, 'the caller has left'));
    this.ask({ type: 'request', request, namespace }, (message) => respond(this.replyOf(message)));
  }
  /** The worker undoes this request if its caller leaves, so it gets a connection that ends with the caller's. */
  private async requestWhileThere(request: ControlRequest, caller: Caller): Promise<ControlReply> {
    const client = await this.open();
    const { promise, resolve } = Promise.withResolvers<ServerMessage | undefined>();
    const watch = setInterval(() => caller.hasLeft() && resolve(undefined), LOOK);
    if (client === undefined) resolve(undefined);
    client?.exchange({ type: 'request', request }, NO_LIMIT, resolve, () => resolve(undefined));
    const message = await promise;
    clearInterval(watch);
    client?.close();
    return this.replyOf(message);
  }
  async reload(command: readonly string[]): Promise<ControlReply> {
    return this.replyOf(await this.answer<'reply'>({ type: 'reload', command }));
  }

  dump(scope: DumpScope | undefined, use: (snapshots: readonly ResourceSnapshot[]) => void): void {
    this.ask(dumpQuestion(scope), (_, parts) => use(parts));
  }
  async journal(resource: string): Promise<readonly JournalEntry[]> {
    return (await this.answer<'journal'>({ type: 'journal', resource }))?.entries ?? [];
  }
  async facts(resource?: string): Promise<readonly ResourceFacts[]> {
    const question = { type: 'facts', ...(resource !== undefined && { resource }) } as const;
    return (await this.answer<'facts'>(question))?.facts ?? [];
  }
  async openers(): Promise<readonly DeviceOpener[]> {
    return (await this.answer<'openers'>({ type: 'openers' }))?.openers ?? [];
  }
  async fileSpace(): Promise<readonly FileSpace[]> {
    const message = await this.answer<'worker'>({ type: 'worker', question: { kind: 'file-space' } });
    return (message?.answer ?? []) as readonly FileSpace[];
  }
  tellResyncs(elsewhere: ResyncsElsewhere): void {
    this.ask({ type: 'worker', question: { kind: 'resyncs', elsewhere } }, (message) => {
      if (message?.type === 'worker') this.listener.onClaims(message.answer as readonly ResyncClaim[]);
    });
  }

  /** Has it take its resources down and exit. Resolves with those that it could not take down. */
  async stop(hurry?: AbortSignal): Promise<readonly string[]> {
    await new Promise<void>((resolve) => this.whenKnown(resolve));
    if (this.stage === 'serving') this.stage = 'ending';
    // Again and again: after a crash it is another process.
    for (; this.stage !== 'gone'; await pause(LOOK * 2)) {
      const pid = this.client === undefined ? undefined : runningPid(this.folder);
      if (pid !== undefined) sendSignal(pid, hurry?.aborted === true ? HURRY : STOP);
    }
    return this.stubborn;
  }
}
