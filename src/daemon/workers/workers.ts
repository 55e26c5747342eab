/** The first worker's part in a host with several: it starts and ends the further ones, and passes on their events (docs/internals/workers.md). */
import fs from 'node:fs';
import { isSuccess } from '../../contract/codes';
import { type ControlEvent, dumpEvents } from '../../contract/events';
import { type DumpScope } from '../../contract/messages';
import { type ControlReply } from '../../contract/requests';
import { type Host } from '../../engine/host';
import { type Log } from '../../engine/ports';
import {
  allPlaced,
  FIRST_WORKER,
  furtherWorkers,
  type Placed,
  removePlaced,
  workerFolder,
  workersFolder,
  writePlaced,
} from '../../host-files/worker-files';
import { errorMessage } from '../../program/system-error';
import { reap, startProgram } from '../../system/processes';
import { type OtherWorkers } from '../control/other-workers';
import { type ControlServer } from '../control/server';
import { FurtherWorker } from './further-worker';
import { type OwnResyncs } from './own-resyncs';
import { Placement } from './placement';
import { ResyncDealer } from './resync-turns';
import { Router, type Worker, type WorkerPool } from './router';
import { mostWorkers } from './worker-count';
import { type Parting, REMIND } from '../exports/last-users';

/** Milliseconds for which a further worker stays without a resource. */
const IDLE = 30_000;

export interface WorkersContext {
  readonly directory: string;
  readonly host: Host;
  readonly log: Log;
  readonly control: ControlServer;
  readonly resyncs: OwnResyncs;
  readonly nodeDirectory: string;
  /** How this worker was started. */
  readonly command: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** That command may be about to set up the resources of a dead host itself. */
  readonly startedByCommand: boolean;
  /** Hands a request to this worker's own engine. */
  readonly request: Worker['request'];
}

export class Workers implements OtherWorkers, WorkerPool {
  private readonly further = new Map<number, FurtherWorker>();
  private readonly idle = new Map<number, NodeJS.Timeout>();
  private readonly placement: Placement;
  private readonly dealer: ResyncDealer;
  private readonly own: Worker;
  readonly router: Router;
  readonly nodeDirectory: string;
  /** While this worker hands over, its resources go down and yet stay its own. */
  private isHandingOver = false;
  private isStopping = false;

  /** Only with the lock of the run directory. */
  constructor(private readonly context: WorkersContext) {
    const { directory, host, resyncs } = context;
    const stored = allPlaced(directory);
    this.nodeDirectory = context.nodeDirectory;
    this.own = {
      request: context.request,
      dump: (scope, use) => use(host.snapshots(scope)),
      whenKnown: (go) => go(),
    };
    const remove = (resource: string): void => removePlaced(directory, resource);
    this.placement = new Placement({ write: (placed) => this.write(placed), remove }, stored);
    this.router = new Router(this.placement, this);
    this.dealer = new ResyncDealer(
      () => host.resyncLimit.most,
      (worker, elsewhere) =>
        worker === FIRST_WORKER
          ? resyncs.follow(elsewhere)
          : elsewhere && this.further.get(worker)?.tellResyncs(elsewhere),
    );
    resyncs.report = (claims) => this.dealer.onClaims(FIRST_WORKER, claims);
    this.dealer.greet(FIRST_WORKER);
    host.subscribe((event) => this.isHandingOver || this.placement.onEvent(FIRST_WORKER, event));
    for (const worker of new Set([...furtherWorkers(directory), ...stored.map((one) => one.worker)]))
      if (worker !== FIRST_WORKER) this.adopt(worker, context.startedByCommand);
  }

  /** Before commands are taken: these are about to come back in this worker, and all others that it had are gone. */
  expectOwn(resources: readonly string[]): void {
    for (const placed of [...this.placement.all])
      if (placed.worker === FIRST_WORKER && !resources.includes(placed.name))
        this.placement.onEvent(FIRST_WORKER, {
          kind: 'resource',
          action: 'destroy',
          resource: placed.name,
          continues: false,
        });
    for (const resource of resources) this.placement.prefer(resource, FIRST_WORKER);
  }
  /** The run directory has been made anew. */
  storeAgain(): void {
    if (this.isSingle) return;
    fs.mkdirSync(workersFolder(this.context.directory), { recursive: true, mode: 0o700 });
    this.placement.storeAll();
  }
  private write(placed: Placed): boolean {
    try {
      if (!this.isSingle) writePlaced(this.context.directory, placed);
      return true;
    } catch {
      return false;
    }
  }

  get isSingle(): boolean {
    return this.further.size === 0;
  }
  get(worker: number): Worker {
    return this.further.get(worker) ?? this.own;
  }
  concerned(scope?: DumpScope): FurtherWorker[] {
    if (scope === undefined) return [...this.further.values()];
    const worker = this.further.get(this.placement.workerOf(scope));
    return worker === undefined ? [] : [worker];
  }
  inOrder<Item extends { readonly name: string }>(resources: readonly Item[]): Item[] {
    const orderOf = ({ name }: Item): number => this.placement.find(name)?.order ?? Number.MAX_SAFE_INTEGER;
    return resources.toSorted((one, two) => orderOf(one) - orderOf(two));
  }
  noteDump(): void {
    this.router.noteDump();
  }
  reportLoss(): void {
    this.context.control.reportLoss();
  }
  choices(): readonly number[] {
    const most = this.isStopping ? 1 : mostWorkers(this.context.directory, this.context.environment);
    const all = Array.from({ length: most }, (_, index) => FIRST_WORKER + index);
    return all.filter((worker) => this.further.get(worker)?.isEnding !== true);
  }
  start(worker: number): boolean {
    if (worker === FIRST_WORKER || this.further.has(worker)) return true;
    try {
      fs.mkdirSync(workerFolder(this.context.directory, worker), { recursive: true, mode: 0o700 });
    } catch {
      return false;
    }
    const wasSingle = this.isSingle;
    this.adopt(worker);
    if (wasSingle) this.placement.storeAll();
    return true;
  }

  private adopt(number: number, waitsForCommand = false): void {
    const { control, directory } = this.context;
    const worker: FurtherWorker = new FurtherWorker(number, workerFolder(directory, number), {
      start: () => this.startProcess(number, waitsForCommand),
      onEvents: (events) => {
        for (const event of events) this.placement.onEvent(number, event);
        for (const event of events) if (this.isShown(event)) control.publish(event, worker);
        if (events.some(({ action }) => action === 'destroy')) this.endIfIdle(worker);
      },
      onDump: (events, hasGap) => {
        if (hasGap) this.reportLost(number, events);
        waitsForCommand = false;
        this.placement.replace(number, events);
        if (hasGap || events.length > 0) control.reportLoss();
        this.dealer.greet(number);
        this.endIfIdle(worker);
      },
      onClaims: (claims) => this.dealer.onClaims(number, claims),
      onGone: () => this.onGone(number),
    });
    this.further.set(number, worker);
    this.dealer.onClaims(number, []);
  }
  /** With its supervisor a worker loses the configuration. */
  private reportLost(worker: number, dump: readonly ControlEvent[]): void {
    const present = new Set(dump.map(({ resource }) => resource));
    for (const { name, worker: own, requests } of this.placement.all)
      if (own === worker && requests.size === 0 && !present.has(name))
        this.context.log.write(
          'error',
          `drbd ${name}: Has not come back after the end of worker ${worker}. To bring it up again, run: drbdadm up ${name}`,
        );
  }
  readonly isShown = ({ resource }: ControlEvent): boolean => !this.router.moving.has(resource);

  private startProcess(number: number, waitsForCommand: boolean): () => boolean {
    const { command, environment, directory, log } = this.context;
    try {
      const env = {
        ...environment,
        UDRBD_RUN_DIR: directory,
        NOTIFY_SOCKET: undefined,
        UDRBD_STARTED_BY: waitsForCommand ? 'command' : undefined,
      };
      const pid = startProgram([...command, '--worker', String(number)], env, []);
      return () => !reap(pid);
    } catch (error) {
      log.write('error', `drbdd cannot start its worker ${number}: ${errorMessage(error)}`);
      return () => false;
    }
  }
  private endIfIdle(worker: FurtherWorker): void {
    clearTimeout(this.idle.get(worker.number));
    const end = (): void => void (this.placement.countOf(worker.number) === 0 && worker.stop());
    this.idle.set(worker.number, setTimeout(end, IDLE).unref());
  }
  private onGone(number: number): void {
    const { control, directory } = this.context;
    const hadResources = this.placement.countOf(number) > 0;
    clearTimeout(this.idle.get(number));
    this.placement.replace(number, []);
    this.further.delete(number);
    this.dealer.onClaims(number, undefined);
    if (this.isSingle) fs.rmSync(workersFolder(directory), { recursive: true, force: true });
    if (hadResources) control.reportLoss();
  }

  /** Reloads the further workers side by side. Resolves with their replies that tell of a refusal or a problem. */
  async reload(command: readonly string[]): Promise<readonly ControlReply[]> {
    const serving = this.concerned().filter(({ isEnding }) => !isEnding);
    const replies = await Promise.all(serving.map((worker) => worker.reload(command)));
    return replies.filter(({ code }) => !isSuccess(code));
  }
  async whileHandingOver<Result>(work: () => Promise<Result>): Promise<Result> {
    this.isHandingOver = true;
    try {
      return await work();
    } finally {
      this.isHandingOver = false;
      this.placement.replace(FIRST_WORKER, this.context.host.snapshots().flatMap(dumpEvents));
    }
  }
  /** Resolves when all further workers have exited, with the resources that they could not take down. */
  async stop({ hurry, onWaiting }: Parting): Promise<readonly string[]> {
    this.isStopping = true;
    // A service manager extends its time limit for as long as it hears from us.
    const remind = setInterval(onWaiting, REMIND, 'waits for its other workers');
    const stubborn = await Promise.all(this.concerned().map((worker) => worker.stop(hurry)));
    clearInterval(remind);
    return stubborn.flat();
  }
}
