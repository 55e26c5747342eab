/** One running worker: engine, ports, exports and control server, started and taken apart in order. */
import { ControlServer } from './control/server';
import { type KeptPlace } from '../host-files/host-place';
import { isSuccess } from '../contract/codes';
import { type ControlReply, type ControlRequest } from '../contract/requests';
import { type Host } from '../engine/host';
import { backupJobs } from './backup/backup-job';
import { type BlockDevices } from './block-device/block-devices';
import { type DeviceExports } from './exports/device-exports';
import { downWithoutPeers } from './process/down-at-shutdown';
import { LostFiles } from './disk/lost-files';
import { type InputQueue } from './network/input-queue';
import { serveResyncLimit } from './module-files/resync-limit';
import { afterLastUsers, type Parting } from './exports/last-users';
import { PLACE } from './supervisor/messages';
import { Restarts } from './restart/restarts';
import { scrubJobs } from './scrub/scrub-job';
import { JobServer } from './jobs/job-server';
import { FIRST_WORKER, workerFolder } from '../host-files/worker-files';
import { noteStubborn } from './process/stop-signals';
import { Workers } from './workers/workers';
import { type DaemonSettings } from './daemon-settings';
import { assemble, handle } from './assemble';
import { controlCallbacks, type Later, ownRequests } from './control-callbacks';

/** Milliseconds that a request of the daemon's own may take. */
const PATIENCE = 10_000;

export class Daemon {
  private constructor(
    private readonly settings: DaemonSettings,
    private readonly queue: InputQueue,
    private readonly host: Host,
    private readonly exports: DeviceExports,
    private readonly control: ControlServer,
    private readonly blockDevices: BlockDevices | undefined,
    private readonly removeParameter: (() => Promise<void>) | undefined,
    private readonly restarts: Restarts,
    private readonly jobs: JobServer,
    private readonly workers: Workers | undefined,
  ) {}

  /** Undefined if another daemon serves the run directory. Throws ControlError if that cannot be used. */
  static async start(settings: DaemonSettings): Promise<Daemon | undefined> {
    const { directory, worker, nodeName, release, log, supervisor } = settings;
    const own = assemble(settings, () => restarts.records);
    const { lab, ports, ask, parts, notes, resyncs } = own;
    const { host, queue, exports, blockDevices, votes } = parts;
    const [folder, isFirst] = [workerFolder(directory, worker), worker === FIRST_WORKER];
    if (!settings.restart.isTrial) await votes.load();
    const removeParameter = await setUpResyncLimit(settings, host, queue);
    const later: Partial<Later> = {};
    const onPlaced = ({ lock, listener }: KeptPlace): void => {
      PLACE.forEach((name, index) => supervisor.keep(name, index === 0 ? lock : listener));
      later.workers?.storeAgain();
    };
    const request = ownRequests(settings, own, later);
    const control = await ControlServer.listen(
      { directory, folder, nodeName, release, held: true, kept: settings.control, onPlaced },
      controlCallbacks(settings, own, later, request),
    );
    if (control === undefined) {
      await removeParameter?.();
      return undefined;
    }
    ports.helpers.publish(directory, isFirst);
    lab?.listen(folder);
    resyncs.report = (claims) => control.tellFirstWorker(claims);
    // No resync takes one of the host's turns before the first worker has dealt them.
    if (!isFirst) resyncs.follow({ claims: [], turns: 0 });
    const {
      command,
      restart: { environment, startedByCommand },
    } = settings;
    const nodeDirectory = settings.blockDevices?.deviceDirectory ?? '/dev';
    const workers = isFirst
      ? new Workers({
          directory,
          host,
          log,
          control,
          resyncs,
          nodeDirectory,
          command,
          environment,
          startedByCommand,
          request,
        })
      : undefined;
    const jobs = new JobServer(parts, [backupJobs(parts), scrubJobs(parts, notes)], folder);
    const restarts: Restarts = new Restarts({ ...parts, control }, settings.restart, workers);
    Object.assign(later, { control, workers, jobs, restarts });
    await restarts.begin();
    if (!settings.restart.isTrial) void parts.knownDisks.rememberAll(host.minors.values());
    void new LostFiles(ports.files, () => host.minors.values(), ask, log).watch();
    if (settings.nbdAddress) exports.listenTcp(settings.nbdAddress);
    return new Daemon(
      settings,
      queue,
      host,
      exports,
      control,
      blockDevices,
      removeParameter,
      restarts,
      jobs,
      workers,
    );
  }

  /**
   * Waits for users of the devices, then demotes, flushes and takes down everything: no resync is needed afterwards.
   * Returns what could not be taken down.
   */
  async stop(parting: Parting): Promise<readonly string[]> {
    const devices = {
      blockDevices: async () => (await this.blockDevices?.uses()) ?? [],
      services: this.settings.supervisor.services,
      unflushed: () => this.exports.unflushedDevices(),
    };
    await this.restarts.beforeEnd();
    const others = this.workers?.stop(parting) ?? [];
    this.blockDevices?.freezes.thawAll();
    await afterLastUsers(devices, parting);
    this.restarts.end();
    this.jobs.close();
    await this.exports.closeAll();
    const stubborn: string[] = [];
    // What was made last may be stacked on what was made before.
    for (const resource of [...this.host.resources.keys()].reverse()) {
      if (!(await this.takeDown(resource))) stubborn.push(resource);
    }
    const { directory, worker } = this.settings;
    if (worker !== FIRST_WORKER) noteStubborn(workerFolder(directory, worker), stubborn);
    stubborn.push(...(await others));
    await this.blockDevices?.closeAll();
    await this.removeParameter?.();
    await this.settings.supervisor.dismiss();
    await this.control.close();
    return stubborn;
  }
  private async takeDown(resource: string): Promise<boolean> {
    const reply = await this.request({ command: 'down', resource });
    if (reply !== undefined && isSuccess(reply.code)) return true;
    for (const text of reply?.infoTexts ?? ['no answer'])
      this.settings.log.write(
        'warning',
        `drbd ${resource}: 'down' failed while the daemon was stopping: ${text}`,
      );
    await this.request({ command: 'secondary', resource, force: true });
    const second = await downWithoutPeers(this.host, resource, (request) => this.request(request));
    return second !== undefined && isSuccess(second.code);
  }
  private request(request: ControlRequest): Promise<ControlReply | undefined> {
    return askPatiently(this.host, this.queue, this.blockDevices, request);
  }
}

/** Undefined if no answer comes in time. */
function askPatiently(
  host: Host,
  queue: InputQueue,
  blockDevices: BlockDevices | undefined,
  request: ControlRequest,
): Promise<ControlReply | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), PATIENCE);
    handle(host, queue, blockDevices, request, (reply) => {
      clearTimeout(timer);
      resolve(reply);
    });
  });
}

/** The parameter's file takes the rights that block devices take. It is there before anybody is told that the daemon runs. */
async function setUpResyncLimit(
  { resyncLimit = 0, faultDirectory, blockDevices }: DaemonSettings,
  host: Host,
  queue: InputQueue,
): ReturnType<typeof serveResyncLimit> {
  host.resyncLimit.most = resyncLimit;
  return faultDirectory && blockDevices ? serveResyncLimit(faultDirectory, host, queue) : undefined;
}
