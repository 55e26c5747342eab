/** How a daemon begins where another one has stopped, and hands over to the next (docs/restarts.md). */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { ControlError } from '../../control/channel/control-error';
import { ErrorCode } from '../../control/contract/codes';
import { type ControlReply, type ControlRequest } from '../../control/contract/requests';
import { errorMessage } from '../../control/program/system-error';
import { CrashRecords, readCrashRecords } from './crash-records';
import { bringToRest, leavePeers, release, reloadObstacle, takeDown } from './hand-over';
import { become, type Inheritance, whyItDoesNotStart } from './inheritance';
import { type Kept, KeeperLink } from './keeper-link';
import { type Parts } from './parts';
import { RECORD_FORMAT, recordOf, type ResourceRecord } from './resource-record';
import { Restore } from './restore';

/** Seconds for which I/O waits for the next daemon, unless UDRBD_RESTART_WAIT says otherwise. */
const [USUAL_WAIT, LONGEST_WAIT] = [20, 3_600];
/** Milliseconds: that resources have to come back after a reload, and that commands wait for that. */
const [RELOAD_PATIENCE, COMMANDS_WAIT] = [20_000, 4_000];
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
  /** Milliseconds; 0: no keeper. */
  readonly wait: number;
  readonly inheritance: Inheritance | undefined;
  /** A service manager starts the daemon again after a crash. */
  readonly isService: boolean;
  /** `drbdadm up`, perhaps, which would fail on a resource that is there. */
  readonly startedByCommand: boolean;
  /** Options and environment for the next program. */
  readonly options: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
}

const refused = (...infoTexts: string[]): ControlReply => ({ code: ErrorCode.InvalidRequest, infoTexts });

export class Restarts {
  private readonly keeper: KeeperLink;
  readonly records: CrashRecords | undefined;
  private busy: string | undefined = 'the daemon is still starting';
  private reloading: Promise<unknown> | undefined;
  private restore: Restore | undefined;
  private isEnding = false;
  private starterLeft = (): void => undefined;

  constructor(
    private readonly parts: Parts,
    private readonly settings: RestartSettings,
  ) {
    this.keeper = new KeeperLink(parts.directory, settings.wait, parts.log, () => this.records?.updateAll());
    const keeps = settings.wait > 0 && parts.blockDevices !== undefined;
    this.records = keeps ? new CrashRecords(parts, this.keeper, settings.isService) : undefined;
  }

  /** Resolves when commands are taken. Resources may still be on their way back then. */
  async begin(): Promise<void> {
    const { exports, control } = this.parts;
    const { inheritance } = this.settings;
    const kept = await this.keeper.adopt();
    if (inheritance === undefined) return this.afterCrash(kept);
    for (const fd of kept?.descriptors.values() ?? []) fs.closeSync(fd);
    exports.inherit(inheritance.exports);
    await exports.removeStale();
    const problems = await this.afterReload(inheritance.records);
    control.answerReload(
      problems.length === 0 ? { code: ErrorCode.NoError, infoTexts: [] } : refused(...problems),
    );
  }
  /** Of a client. */
  onRequest(request: ControlRequest): void {
    if (request.command === 'secondary') this.restore?.cancel(request.resource);
  }
  onCommandEnded(): void {
    this.starterLeft();
  }

  private async afterCrash(kept: Kept | undefined): Promise<void> {
    const { exports, control, blockDevices, log } = this.parts;
    const deadline = performance.now() + (kept?.left ?? 0);
    const { records, blockDevices: devices } = readCrashRecords(kept ?? { descriptors: new Map(), left: 0 });
    if (blockDevices === undefined) for (const { fd } of devices) fs.closeSync(fd);
    exports.inherit({ sockets: [], blockDevices: devices });
    const restore = this.watch(records);
    await exports.removeStale();
    if (records.length > 0)
      log.write('notice', `drbdd brings back ${records.length} resources of a daemon that died`);
    if (this.settings.startedByCommand && records.length > 0) {
      control.release();
      await Promise.race([new Promise<void>((resolve) => (this.starterLeft = resolve)), pause(STARTER_WAIT)]);
    }
    await restore.setUp('crash');
    control.release();
    const finished = this.finish(restore, deadline);
    if (records.length === 0) await finished;
  }
  private async afterReload(records: readonly ResourceRecord[]): Promise<readonly string[]> {
    const { control, exports, blockDevices } = this.parts;
    const restore = this.watch(records);
    await restore.setUp('reload');
    const finished = this.finish(restore, performance.now() + RELOAD_PATIENCE);
    // A cluster manager must not see a Primary on its way back as a Secondary.
    await Promise.race([finished, pause(COMMANDS_WAIT, undefined, { ref: false })]);
    await blockDevices?.settled();
    exports.release();
    control.release();
    await finished;
    return restore.problems;
  }
  private watch(records: readonly ResourceRecord[]): Restore {
    const restore = new Restore(this.parts, records);
    this.restore = restore;
    if (this.records !== undefined) this.records.isFrozen = (resource) => restore.isWaiting(resource);
    return restore;
  }
  private async finish(restore: Restore, deadline: number): Promise<void> {
    const { records, keeper } = this;
    await restore.finish(deadline, (resource) => records?.update(resource));
    if (records === undefined) keeper.keepOnly(() => false);
    records?.updateAll();
    keeper.serving();
    this.busy = undefined;
  }

  /** Makes this process the daemon that `command` starts. Resolves only if that was refused, and this one serves on. */
  async reload(command: readonly string[]): Promise<ControlReply> {
    if (this.busy !== undefined) return refused(`Not reloaded: ${this.busy}`);
    this.busy = 'another reload is under way';
    const attempt = this.tryReload(command);
    this.reloading = attempt;
    const [reason = '', ...problems] = await attempt;
    this.busy = undefined;
    this.parts.log.write('warning', `drbdd is not reloaded: ${reason}`);
    return refused(`Not reloaded, the old daemon keeps running: ${reason}`, ...problems);
  }
  private async tryReload(command: readonly string[]): Promise<readonly string[]> {
    const { parts } = this;
    const obstacle = reloadObstacle(parts);
    if (obstacle !== undefined) return [obstacle];
    const failure = await whyItDoesNotStart(command, parts.directory);
    if (failure !== undefined) return [`${command.join(' ')} does not start: ${failure}`];
    const unrest = (await bringToRest(parts)) ?? (this.isEnding ? 'the daemon ends' : undefined);
    if (unrest !== undefined) {
      release(parts);
      return [unrest];
    }
    return this.handOver(command);
  }
  /** Where a step fails, this daemon takes everything back as the next one would have. */
  private async handOver(command: readonly string[]): Promise<readonly string[]> {
    const { parts, settings } = this;
    parts.log.write('notice', `drbdd hands over to ${command.join(' ')}`);
    if (this.records !== undefined) this.records.isFrozen = () => true;
    let records = [...parts.host.resources.keys()].flatMap((name) => recordOf(parts.host, name) ?? []);
    let refusal = await leavePeers(parts);
    const exports = parts.exports.giveUp();
    if (refusal === undefined) {
      const downs = await Promise.all(records.map((record) => takeDown(parts, record)));
      records = downs.map(({ record }) => record);
      refusal = downs.find((down) => down.refusal !== undefined)?.refusal;
    }
    await parts.log.written();
    try {
      if (refusal === undefined && !this.isEnding) {
        const inheritance = { format: RECORD_FORMAT, records, exports, control: parts.control.describe() };
        become([...command, ...settings.options], settings.environment, inheritance);
      }
    } catch (error) {
      refusal = errorMessage(error);
    }
    return [refusal ?? 'the daemon ends', ...(await this.afterReload(records))];
  }

  /** The daemon has been asked to end. Resolves when a reload that was under way has been given up. */
  async beforeEnd(): Promise<void> {
    this.isEnding = true;
    await this.reloading;
    this.busy = 'the daemon ends';
  }
  /** No daemon is to go on where this one stops. */
  end(): void {
    if (this.records !== undefined) this.records.isFrozen = () => true;
    this.keeper.keepOnly(() => false);
  }
}
