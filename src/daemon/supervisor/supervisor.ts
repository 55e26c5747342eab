/** The supervisor of a worker: it holds what must outlive a crash of the worker, starts the next worker, and does the worker's errands. */
import fs from 'node:fs';
import { noteBroughtBack } from '../../host-files/brought-back';
import { lockNow } from '../../host-files/file-lock';
import { decodeSupervisorMessage } from '../../channel/job-codec';
import { noRestartFile, supervisorSocketPath } from '../../host-files/run-directory';
import { type Started, startProgram } from '../../program/run-to-end';
import { errorMessage } from '../../program/system-error';
import { closeOnExec, memoryFile, readMemoryFile, replaceProgram } from '../../system/descriptors';
import { acceptForMessages, listenForMessages } from '../../system/message-socket';
import { watchDescriptor } from '../../system/watch-descriptor';
import { keptName } from '../block-device/front-end';
import { removeStaleDevices, removeUblkDevices } from '../block-device/stale-devices';
import { Channel } from './channel';
import { KeptThings } from './kept-things';
import {
  PLACE,
  STARTED_BY_SUPERVISOR,
  SUPERVISOR_START,
  type SupervisorStart,
  type SupervisorState,
  type ToSupervisor,
  type ToWorker,
  type WorkerSettings,
} from './messages';
import { createServices } from './services';
import { FIRST_WORKER, furtherWorkers, minorsOfWorker, workerFolder } from '../../host-files/worker-files';
import { sendSignal } from '../process/stop-signals';

/** Milliseconds: between two starts of a worker at least, and that the first worker has to report. */
const [START_AGAIN, FIRST_WORD] = [500, 60_000];

type Link = Channel<ToSupervisor, ToWorker>;

export class Supervisor {
  private readonly kept = new KeptThings();
  private readonly isMainProcess: boolean;
  private readonly worker: number;
  private readonly folder: string;
  private listening: number;
  private link: Link | undefined;
  private settings: WorkerSettings | undefined;
  private services: Readonly<Record<string, unknown>> = {};
  /** A worker that was started here and has not reported yet. */
  private starting: Started | undefined;
  private lastStart = -Infinity;
  /** Set from the end of a worker until another one serves: workers that die while they start do not extend it. */
  private deadline: number | undefined;
  private timer: NodeJS.Timeout | undefined;
  /** Set when the host is to end: the exit status. */
  private status: number | undefined;

  constructor(
    private readonly directory: string,
    start: SupervisorStart,
  ) {
    this.isMainProcess = start.isMainProcess === true;
    this.worker = start.worker ?? FIRST_WORKER;
    this.folder = workerFolder(directory, this.worker);
    this.listening = this.listen(start.listening);
    if (start.state !== undefined) this.goOnFrom(start.state);
    else if (start.firstWorker !== undefined) this.startWorker(start.firstWorker, process.env);
    else this.timer = setTimeout(() => this.exit(0), FIRST_WORD);
  }

  private listen(inherited?: number): number {
    const file = supervisorSocketPath(this.folder);
    if (inherited === undefined) fs.rmSync(file, { force: true });
    const fd = inherited ?? listenForMessages(file);
    watchDescriptor(fd, () => {
      const connection = acceptForMessages(fd);
      if (connection >= 0) this.channelOf(connection);
    });
    return fd;
  }
  private channelOf(fd: number): Link {
    const link: Link = new Channel(
      fd,
      (message, sent) => this.onMessage(link, message, sent),
      () => this.link === link && this.onWorkerGone(),
      decodeSupervisorMessage<ToSupervisor>,
    );
    return link;
  }

  private onMessage(link: Link, message: ToSupervisor, fd: number | undefined): void {
    switch (message.type) {
      case 'worker':
        return this.greet(link, message.settings);
      case 'keep':
        return this.kept.keep(message, fd);
      case 'drop':
        return this.kept.drop(message.name);
      case 'serving':
        this.deadline = undefined;
        return;
      case 'ending':
        this.status = message.status;
        return;
      case 'call':
        return void this.call(message.service, message.args).then(
          (value) => link.send({ type: 'result', id: message.id, value }),
          (error: unknown) => link.send({ type: 'result', id: message.id, error: errorMessage(error) }),
        );
      case 'replace':
        return this.become(message.command, link);
    }
  }
  private async call(name: string, args: readonly unknown[]): Promise<unknown> {
    const service = this.services[name];
    if (typeof service !== 'function') throw new Error(`the supervisor is of a release without '${name}'`);
    return (service as (...args: readonly unknown[]) => unknown)(...args);
  }

  private greet(link: Link, settings: WorkerSettings): void {
    const former = this.link;
    const isAskedToEnd = former === undefined && this.status !== undefined;
    this.link = link;
    // It has the lock, so the worker before it is gone, and its last words are all here.
    if (former !== link) former?.receive();
    clearTimeout(this.timer);
    this.starting = undefined;
    this.status = undefined;
    if (JSON.stringify(settings.environment) !== JSON.stringify(this.settings?.environment))
      this.services = createServices(settings.environment, this.worker);
    const left = this.deadline === undefined ? settings.wait : this.deadline - performance.now();
    this.settings = settings;
    for (const { kept, fd } of this.kept.all()) link.send(kept, fd);
    link.send({ type: 'left', milliseconds: Math.max(0, left) });
    if (isAskedToEnd) this.onSignal('SIGTERM');
  }

  private onWorkerGone(): void {
    const { settings, kept, directory } = this;
    this.link = undefined;
    if (this.status !== undefined || settings === undefined) return this.leave(this.status ?? 1);
    const staysDead = !fs.existsSync(directory) || fs.existsSync(noRestartFile(directory));
    if (staysDead) kept.dropUnused();
    const servesOthers =
      this.isMainProcess || (this.worker === FIRST_WORKER && furtherWorkers(directory).length > 0);
    const isWanted = kept.resources.length > 0 || (servesOthers && !staysDead && settings.wait > 0);
    if (!isWanted) return this.leave(1);
    this.deadline ??= performance.now() + settings.wait;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => void this.giveUp(), this.deadline - performance.now());
    if (staysDead) return void this.failDropped();
    this.noteBroughtBack();
    const again = (): void => {
      if (this.link === undefined) this.startWorker(settings.command, settings.environment);
    };
    setTimeout(again, Math.max(0, this.lastStart + START_AGAIN - performance.now()));
  }

  /** Makes I/O fail on the ublk devices that are not kept; undefined if there are none. */
  private failDropped(): Promise<unknown> | undefined {
    const devices = this.settings?.deviceDirectory;
    const isOurs = minorsOfWorker(this.directory, this.worker);
    const isKept = (minor: number): boolean =>
      !isOurs(minor) || this.kept.descriptor(keptName(minor)) !== undefined;
    return devices === undefined ? undefined : removeUblkDevices(this.directory, devices, isKept);
  }
  private leave(status: number): void {
    this.kept.dropAll();
    const failed = this.failDropped();
    if (failed === undefined) this.exit(status);
    void failed.then(() => this.link === undefined && this.exit(status));
  }

  private noteBroughtBack(): void {
    try {
      noteBroughtBack(this.folder, this.kept.resources);
    } catch (error) {
      process.stderr.write(`udrbd-supervisor: ${errorMessage(error)}\n`);
    }
  }

  private startWorker(command: readonly string[], environment: NodeJS.ProcessEnv): void {
    if (!fs.existsSync(supervisorSocketPath(this.folder))) this.listening = this.listen();
    const place = PLACE.flatMap((name) => this.kept.descriptor(name) ?? []);
    this.lastStart = performance.now();
    const child = startProgram(command, {
      detached: true,
      stdio: ['ignore', 'inherit', 'inherit', ...place],
      env: { ...environment, [STARTED_BY_SUPERVISOR]: place.map((_, index) => 3 + index).join() },
    });
    this.starting = child;
    void child.ended.then(({ code = 1 }) => {
      if (this.starting !== child) return;
      this.starting = undefined;
      if (this.settings === undefined) this.exit(code);
      else this.onWorkerGone();
    });
  }

  /** A service manager or a container tells the process that it has started. Any other sender tells the worker, too. */
  onSignal(signal: NodeJS.Signals): void {
    if (this.link !== undefined) {
      if (this.isMainProcess && this.settings !== undefined) sendSignal(this.settings.pid, signal);
      return;
    }
    this.status = 0;
    if (this.starting === undefined) void this.giveUp();
    // One that stands for another daemon never reports.
    else if (this.settings === undefined) this.starting.kill(signal);
  }

  /** No worker has come: waiting I/O fails, and nothing is left of the block devices. */
  private async giveUp(): Promise<void> {
    const { directory, settings } = this;
    this.starting?.kill('SIGKILL');
    this.starting = undefined;
    this.kept.dropAll();
    try {
      const isAlone = lockNow(fs.openSync(this.folder, 'r')) === 'locked';
      if (isAlone && settings?.deviceDirectory !== undefined)
        await removeStaleDevices(
          directory,
          settings.deviceDirectory,
          [],
          minorsOfWorker(directory, this.worker),
        );
    } catch (error) {
      if (fs.existsSync(this.folder)) process.stderr.write(`udrbd-supervisor: ${errorMessage(error)}\n`);
    }
    this.exit(this.status ?? 1);
  }
  private exit(status: number): never {
    // Threads that wait for a block device end with its FUSE connection.
    this.kept.dropAll();
    process.exit(status);
  }

  private become(command: readonly string[], link: Link): void {
    const { settings, listening, isMainProcess, worker } = this;
    if (settings === undefined) return;
    const state: SupervisorState = { link: link.fd, settings, things: [...this.kept.all()] };
    const file = memoryFile(JSON.stringify(state));
    const start: SupervisorStart = { listening, state: file, isMainProcess, worker };
    try {
      const env = { ...process.env, [SUPERVISOR_START]: JSON.stringify(start) };
      replaceProgram(command, env, [listening, file, ...descriptorsOf(state)]);
    } catch (error) {
      process.stderr.write(`udrbd-supervisor: stays as it is: ${errorMessage(error)}\n`);
      fs.closeSync(file);
    }
  }
  private goOnFrom(file: number): void {
    const state = JSON.parse(readMemoryFile(file)) as SupervisorState;
    fs.closeSync(file);
    closeOnExec(descriptorsOf(state), true);
    for (const { kept, fd } of state.things) this.kept.keep(kept, fd);
    this.settings = state.settings;
    this.services = createServices(state.settings.environment, this.worker);
    this.link = this.channelOf(state.link);
  }
}

const descriptorsOf = ({ link, things }: SupervisorState): number[] => [
  link,
  ...things.flatMap(({ fd }) => fd ?? []),
];
