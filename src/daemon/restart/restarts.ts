/** How a daemon begins where another one has stopped, and hands over to the next (docs/restarts.md). */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { noteBroughtBack } from '../../host-files/brought-back';
import { ControlError } from '../../program/control-error';
import { ErrorCode } from '../../contract/codes';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { errorMessage } from '../../program/system-error';
import { HandOver, reloadObstacle } from './hand-over';
import { become, type Inheritance } from './inheritance';
import { atMost, type Parts } from './parts';
import { type FormerHost, readRemains, Records } from './records';
import { namesOf, Restore } from './restore';
import { minorsOfWorker, workerFolder } from '../../host-files/worker-files';
import { settingForOneWorker } from '../workers/worker-count';
import { type Workers } from '../workers/workers';
import { settingsOf } from './new-settings';

/** Seconds for which I/O waits for the next daemon, unless UDRBD_RESTART_WAIT says otherwise. */
const [USUAL_WAIT, LONGEST_WAIT] = [20, 3_600];
/** Milliseconds: that resources have to come back after a reload, and that commands wait for that. */
const [RELOAD_PATIENCE, COMMANDS_WAIT] = [20_000, 4_000];
/** Milliseconds that a reload waits for its turn, and at most between two attempts. */
const [TURN_PATIENCE, TRY_AGAIN] = [10_000, 1_000];
/** Milliseconds that the command which has started the daemon has to set up resources itself. */
const STARTER_WAIT = 3_000;

/** Milliseconds; `text` is UDRBD_RESTART_WAIT. */
export function readRestartWait(text: string | undefined): number {
  if (!text) return USUAL_WAIT * 1000;
  if (!/^\d{1,4}$/.test(text) || Number(text) > LONGEST_WAIT)
    throw new ControlError(
      'not-permitted',
      `UDRBD_RESTART_WAIT is not 0 to ${LONGEST_WAIT} seconds: ${text}`,
    );
  return Number(text) * 1000;
}

export interface RestartSettings {
  /** Milliseconds; 0: nothing outlives a crash. */
  readonly wait: number;
  readonly inheritance: Inheritance | undefined;
  /** It only shows that it can start, and needs no supervisor. */
  readonly isTrial: boolean;
  /** `drbdadm up`, perhaps, which would fail on a resource that is there. */
  readonly startedByCommand: boolean;
  /** Options and environment for the next program. */
  readonly options: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

const NOT_RELOADED = /^Not reloaded[^:]*: /;
const refused = (...infoTexts: string[]): ControlReply => ({ code: ErrorCode.InvalidRequest, infoTexts });

export class Restarts {
  readonly records: Records | undefined;
  private busy: string | undefined = 'the daemon is still starting';
  private reloading: Promise<unknown> | undefined;
  private restore: Restore | undefined;
  /** The minors that the worker before this one had. */
  private readonly isOurs: (minor: number) => boolean;
  private isEnding = false;
  /** The worker is taking its resources down, or waits for the others to do so. */
  hasEnded = false;
  private starterLeft = (): void => undefined;

  constructor(
    private readonly parts: Parts,
    private readonly settings: RestartSettings,
    /** Undefined in a further worker. */
    private readonly workers: Workers | undefined,
  ) {
    this.isOurs = minorsOfWorker(parts.directory, parts.worker);
    this.records = settings.wait > 0 ? new Records(parts) : undefined;
  }

  /** Resolves when commands are about to be taken. Resources may still be on their way back then. */
  async begin(): Promise<void> {
    const { exports, control, supervisor } = this.parts;
    const { inheritance, isTrial } = this.settings;
    if (isTrial) return;
    const own = await supervisor.connect(inheritance?.supervisor);
    if (inheritance === undefined) return this.afterCrash(readRemains(own, this.parts), own.left);
    for (const fd of own.descriptors.values()) fs.closeSync(fd);
    // Before any handler: the former release's supervisor would run it with its own Node, which may be too old.
    if (inheritance.supervisor !== undefined) supervisor.replaceSupervisor();
    exports.inherit(inheritance.exports);
    await exports.removeStale(this.isOurs);
    void this.afterReload({ ...inheritance, bitmaps: new Map() }).then((own) => {
      const problems = [...own, ...(inheritance.problems ?? [])];
      control.answerReload(
        problems.length === 0 ? { code: ErrorCode.NoError, infoTexts: [] } : refused(...problems),
      );
    });
  }
  /** Of a client. */
  onRequest(request: ControlRequest): void {
    if (request.command === 'secondary') this.restore?.cancel(request.resource);
  }
  onCommandEnded(): void {
    this.starterLeft();
  }

  private async afterCrash(former: FormerHost, left: number): Promise<void> {
    const { exports, control, log, directory, worker } = this.parts;
    const count = former.records.length;
    if (count === 0) noteBroughtBack(workerFolder(directory, worker), []);
    exports.inherit(former.exports);
    const restore = this.watch(former, 'crash', left);
    await exports.removeStale(this.isOurs);
    if (count > 0) log.write('notice', `drbdd brings back ${count} resources of a daemon that died`);
    if (this.settings.startedByCommand && count > 0) {
      control.release();
      await atMost(STARTER_WAIT, new Promise<void>((resolve) => (this.starterLeft = resolve)));
    }
    const finished = this.finish(restore, left);
    await atMost(COMMANDS_WAIT, count === 0 ? finished : restore.whenAttached());
    await restore.whenCreated;
    control.release();
  }
  private async afterReload(former: FormerHost): Promise<readonly string[]> {
    const { control, exports, blockDevices } = this.parts;
    const restore = this.watch(former, 'reload', RELOAD_PATIENCE);
    const finished = this.finish(restore, RELOAD_PATIENCE);
    // A cluster manager must not see a Primary on its way back as one without quorum.
    await atMost(COMMANDS_WAIT, finished);
    await restore.whenCreated;
    await blockDevices?.settled();
    exports.release();
    control.release();
    const hasEnded = await atMost(
      RELOAD_PATIENCE,
      finished.then(() => true),
    );
    return hasEnded === true
      ? restore.problems
      : [...restore.problems, 'I/O still waits for quorum or for a disk'];
  }
  private watch(former: FormerHost, after: 'reload' | 'crash', patience: number): Restore {
    const restore = new Restore(this.parts, former, after, performance.now() + patience);
    this.restore = restore;
    this.workers?.expectOwn(namesOf(former.records));
    const { records } = this;
    if (records === undefined) return restore;
    records.isFrozen = false;
    records.formerOf = (resource) => {
      const record = restore.recordForCrash(resource);
      const isOwn = ({ minor }: { readonly minor: number }): boolean =>
        record?.snapshot.devices.some((device) => device.minor === minor) === true;
      return record && [record, former.exports.blockDevices.filter(isOwn)];
    };
    for (const { snapshot } of former.records) {
      const kept = records.formerOf(snapshot.name);
      if (kept !== undefined) records.keep(...kept);
    }
    return restore;
  }
  private async finish(restore: Restore, patience: number): Promise<void> {
    const finished = restore.run((resource) => this.records?.update(resource));
    void atMost(Math.max(patience, COMMANDS_WAIT), finished).then(() => this.parts.supervisor.serving());
    this.busy = 'resources are not back from the last restart';
    await finished;
    this.busy = undefined;
  }

  /** Makes this process the daemon that `command` starts. Resolves only if that was refused, and this one serves on. */
  async reload(command: readonly string[]): Promise<ControlReply> {
    const deadline = performance.now() + TURN_PATIENCE;
    while (this.busy !== undefined && this.reloading === undefined && performance.now() < deadline)
      await pause(10);
    const busy = this.reloading === undefined ? this.busy : 'another reload is under way';
    if (busy !== undefined || this.isEnding) return refused(`Not reloaded: ${busy ?? 'the daemon ends'}`);
    const attempt = this.tryReload(command);
    this.reloading = attempt;
    const [reason = '', ...problems] = await attempt;
    this.reloading = undefined;
    this.parts.log.write('warning', `drbdd is not reloaded: ${reason}`);
    return refused(`Not reloaded, the old daemon keeps running: ${reason}`, ...problems);
  }
  private async tryReload(command: readonly string[]): Promise<readonly string[]> {
    const { parts } = this;
    const obstacle = reloadObstacle(parts);
    if (obstacle?.isWorthWaiting === false) return [obstacle.reason];
    const { refusal: first, problems } = await this.reloadOthers(command);
    if (first !== undefined) return [first, ...problems];
    for (const deadline = performance.now() + TURN_PATIENCE; ; await pause(TRY_AGAIN * Math.random())) {
      const handOver = new HandOver(parts, this.records);
      const refusal = await handOver.prepare();
      if (refusal === undefined && !this.isEnding) {
        const work = (): Promise<readonly string[]> => this.handOver(handOver, command, problems);
        return this.workers?.whileHandingOver(work) ?? work();
      }
      await handOver.undo();
      if (refusal === undefined || this.isEnding) return ['the daemon ends'];
      if (!refusal.isWorthWaiting || performance.now() > deadline) return [refusal.reason];
    }
  }
  /** The first worker goes last: as long as it shows the old release, the reload is not complete. */
  private async reloadOthers(
    command: readonly string[],
  ): Promise<{ readonly refusal: string | undefined; readonly problems: readonly string[] }> {
    const { workers, parts } = this;
    if (workers === undefined) return { refusal: undefined, problems: [] };
    const setting = workers.isSingle ? undefined : settingForOneWorker(settingsOf(command));
    if (setting !== undefined) {
      const refusal = `${setting} needs a daemon with one worker. Take all resources down, then restart the daemon`;
      return { refusal, problems: [] };
    }
    const failure = await parts.supervisor.services.whyItDoesNotStart(command).catch(errorMessage);
    if (failure !== undefined)
      return { refusal: `${command.join(' ')} does not start: ${failure}`, problems: [] };
    const texts = (await workers.reload(command)).flatMap(({ infoTexts }) => infoTexts);
    const refusal = texts.find((text) => NOT_RELOADED.test(text))?.replace(NOT_RELOADED, '');
    return { refusal, problems: texts.filter((text) => !NOT_RELOADED.test(text)) };
  }
  /** Where a step fails, this daemon takes everything back as the next one would have. */
  private async handOver(
    handOver: HandOver,
    command: readonly string[],
    problems: readonly string[],
  ): Promise<readonly string[]> {
    const { parts, settings } = this;
    parts.log.write('notice', `drbdd hands over to ${command.join(' ')}`);
    if (this.records !== undefined) this.records.isFrozen = true;
    const { former, refusal } = await handOver.takeAllDown();
    await Promise.all([parts.log.written(), parts.supervisor.heard()]);
    let reason = refusal ?? 'the daemon ends';
    try {
      if (refusal === undefined && !this.isEnding) {
        const { records, exports, disks } = former;
        const descriptors = { control: parts.control.describe(), supervisor: parts.supervisor.descriptor };
        await become([...command, ...settings.options], settings.environment, {
          records,
          exports,
          disks,
          problems,
          ...descriptors,
        });
      }
    } catch (error) {
      reason = errorMessage(error);
    }
    return [reason, ...(await this.afterReload(former))];
  }

  /** The daemon has been asked to end. Resolves when a reload that was under way has been given up. */
  async beforeEnd(): Promise<void> {
    this.isEnding = true;
    await this.reloading;
  }
  /** No daemon is to go on where this one stops. */
  end(): void {
    this.hasEnded = true;
    this.parts.supervisor.ending(1);
  }
}
