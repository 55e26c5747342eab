/** The worker's connection to its supervisor. The worker starts one if there is none, and tells a new one all that is to be kept. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { noRestartFile, supervisorSocketPath } from '../../host-files/run-directory';
import { errorMessage } from '../../program/system-error';
import { type Log } from '../../engine/ports';
import { connectForMessages, listenForMessages } from '../../system/message-socket';
import { reapAll, startProgram } from '../../system/processes';
import { Channel } from '../supervisor/channel';
import {
  type Kept,
  SUPERVISOR_START,
  type ToSupervisor,
  type ToWorker,
  type WorkerSettings,
} from '../supervisor/messages';
import { type Services } from '../supervisor/services';
import { supervisorCommand } from './own-programs';
import { FIRST_WORKER, workerFolder } from '../../host-files/worker-files';

/** Milliseconds: that a supervisor is waited for where the worker can do without, and at most between two starts of one. */
const [PATIENCE, LONGEST_PAUSE] = [5_000, 10_000];

/** What a worker that died has left. The descriptors are the receiver's. */
export interface Remains {
  readonly texts: ReadonlyMap<string, string>;
  readonly descriptors: ReadonlyMap<string, number>;
  /** Milliseconds for which requests may still wait. */
  readonly left: number;
}

/** The owner of a descriptor drops it before closing it. */
export interface KeptDescriptors {
  keep(name: string, fd: number): void;
  drop(name: string): void;
}

interface Call {
  readonly message: ToSupervisor;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class SupervisorLink implements KeptDescriptors {
  /** A call that a supervisor has not answered is made again to the next one. */
  readonly services = new Proxy(
    {},
    {
      get:
        (_, name: string) =>
        (...args: unknown[]) =>
          this.call(name, args),
    },
  ) as Services;
  private channel: Channel<ToWorker, ToSupervisor> | undefined;
  private readonly things = new Map<string, { readonly kept: Kept; readonly fd?: number }>();
  private readonly calls = new Map<string, Call>();
  /** Answers to the program before a reload may still come. */
  private readonly callPrefix = `${Date.now().toString(36)}.`;
  private callCount = 0;
  private greeting: ((message: ToWorker, fd: number | undefined) => void) | undefined;
  private wantsReplacement = false;
  /** The last word on how the worker is, for a new supervisor. */
  private state: ToSupervisor | undefined;
  private drops = 0;
  private failures = 0;

  constructor(
    private readonly directory: string,
    private readonly worker: number,
    private readonly settings: WorkerSettings,
    private readonly log: Log,
  ) {}

  private get socket(): string {
    return supervisorSocketPath(workerFolder(this.directory, this.worker));
  }

  /** Only with the lock of the run directory. `inherited`: the descriptor of the connection, after a reload. */
  async connect(inherited: number | undefined): Promise<Remains> {
    process.on('SIGCHLD', reapAll);
    reapAll();
    if (this.worker === FIRST_WORKER) fs.rmSync(noRestartFile(this.directory), { force: true });
    const remains = { texts: new Map<string, string>(), descriptors: new Map<string, number>(), left: 0 };
    const fd = inherited ?? this.findSupervisor();
    if (fd === undefined) this.startSupervisor();
    else
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, PATIENCE * 4);
        this.greeting = (message, sent) => {
          if (message.type === 'keep' && sent !== undefined) remains.descriptors.set(message.name, sent);
          if (message.type === 'keep' && message.text !== undefined)
            remains.texts.set(message.name, message.text);
          if (message.type !== 'left') return;
          remains.left = message.milliseconds;
          this.greeting = undefined;
          clearTimeout(timer);
          resolve();
        };
        this.use(fd);
      });
    this.greeting = undefined;
    return remains;
  }
  private findSupervisor(): number | undefined {
    try {
      return connectForMessages(this.socket, 'now');
    } catch {
      return undefined;
    }
  }
  private startSupervisor(): void {
    const file = this.socket;
    let listening: number | undefined;
    try {
      fs.rmSync(file, { force: true });
      listening = listenForMessages(file);
      const start = {
        UDRBD_RUN_DIR: this.directory,
        [SUPERVISOR_START]: JSON.stringify({ listening, worker: this.worker }),
      };
      startProgram(supervisorCommand(), { ...this.settings.environment, ...start }, [listening]);
      this.use(connectForMessages(file, 'now'));
    } catch (error) {
      this.lost(`cannot start its supervisor (${errorMessage(error)})`);
    } finally {
      if (listening !== undefined) fs.closeSync(listening);
    }
  }
  private use(fd: number): void {
    this.channel = new Channel(
      fd,
      (message, sent) => this.onMessage(message, sent),
      () => this.lost('has lost its supervisor'),
    );
    this.channel.unref();
    this.tellAll();
  }
  private tellAll(): void {
    this.send({ type: 'worker', settings: this.settings });
    for (const { kept, fd } of this.things.values()) this.send(kept, fd);
    if (this.state !== undefined) this.send(this.state);
    for (const { message } of this.calls.values()) this.send(message);
  }
  private lost(what: string): void {
    this.channel = undefined;
    this.greeting?.({ type: 'left', milliseconds: 0 }, undefined);
    this.log.write(
      'warning',
      `drbdd ${what}, which runs handlers and holds devices across a crash, and starts another`,
    );
    setTimeout(() => this.startSupervisor(), Math.min(LONGEST_PAUSE, 10 * 2 ** this.failures++));
  }
  private send(message: ToSupervisor, fd?: number): void {
    this.channel?.send(message, fd);
  }

  private onMessage(message: ToWorker, fd: number | undefined): void {
    this.failures = 0;
    if (message.type === 'result') {
      const call = this.calls.get(message.id);
      this.calls.delete(message.id);
      if (message.error === undefined) call?.resolve(message.value ?? undefined);
      else call?.reject(new Error(message.error));
      this.replaceWhenIdle();
    } else if (this.greeting !== undefined) this.greeting(message, fd);
    else if (fd !== undefined) fs.closeSync(fd);
  }
  private call(service: string, args: readonly unknown[]): Promise<unknown> {
    const id = `${this.callPrefix}${this.callCount++}`;
    const message = { type: 'call', id, service, args } as const;
    this.send(message);
    return new Promise((resolve, reject) => this.calls.set(id, { message, resolve, reject }));
  }

  keep(name: string, fd: number): void {
    this.store({ kept: { type: 'keep', name }, fd });
  }
  keepText(name: string, text: string, needs: readonly string[] | undefined): void {
    if (this.things.get(name)?.kept.text !== text) this.store({ kept: { type: 'keep', name, text, needs } });
  }
  private store(thing: { readonly kept: Kept; readonly fd?: number }): void {
    if (this.settings.wait === 0) return;
    this.things.set(thing.kept.name, thing);
    this.send(thing.kept, thing.fd);
  }
  drop(name: string): void {
    this.things.delete(name);
    this.drops++;
    this.send({ type: 'drop', name });
  }
  /** Resolves when the supervisor has closed what was dropped: after `down`, the file system of a disk can be unmounted. */
  dropped(): Promise<unknown> | undefined {
    const { drops } = this;
    return drops === 0 ? undefined : this.heard().then(() => this.drops === drops && (this.drops = 0));
  }
  /** Resolves when the supervisor has all that was sent, or seems to hang. */
  async heard(): Promise<void> {
    const late = new AbortController();
    const timeout = pause(PATIENCE, undefined, { signal: late.signal }).catch(() => undefined);
    await Promise.race([this.services.nothing(), timeout]);
    late.abort();
  }

  serving(): void {
    if (this.state === undefined) this.send((this.state = { type: 'serving' }));
  }
  /** After a reload: the supervisor becomes this release's, when it has nothing to do. */
  replaceSupervisor(): void {
    this.wantsReplacement = true;
    this.replaceWhenIdle();
  }
  private replaceWhenIdle(): void {
    if (!this.wantsReplacement || this.calls.size > 0 || this.channel === undefined) return;
    this.wantsReplacement = false;
    this.send({ type: 'replace', command: supervisorCommand() });
  }
  /** For the next program of this process; undefined while the supervisor is being started. */
  get descriptor(): number | undefined {
    return this.channel?.fd;
  }
  /** No worker is to follow this one, however it ends. */
  ending(status: number): void {
    this.send((this.state = { type: 'ending', status }));
  }
  /** Afterwards the supervisor holds nothing, and no other daemon finds it. It ends with this process. */
  async dismiss(): Promise<void> {
    for (const name of this.things.keys()) this.drop(name);
    await this.heard();
    fs.rmSync(this.socket, { force: true });
  }
}
