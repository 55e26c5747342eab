/** One running host: engine, ports, exports and control server put together, and taken apart in order. */
import { DebugFiles } from './module-files/debug-files';
import { UserSuspensions } from './user-suspensions';
import { ControlServer, type KeptControl } from './control/server';
import { type KeptPlace } from '../host-files/host-place';
import { isSuccess } from '../contract/codes';
import { type MissingBlockDevice } from '../contract/refusals';
import { missingDeviceText } from '../diagnosis/missing-block-device';
import { type ControlReply, type ControlRequest } from '../contract/requests';
import { handleRequest } from '../engine/admin/handle-request';
import { createHost } from '../engine/create-host';
import { type ExportedDevice } from '../engine/application-io';
import { type Host } from '../engine/host';
import { type Disk, type Disks } from '../engine/ports';
import { awaitPeer } from '../engine/restart/await-peer';
import { belowBackups, withBackups } from './backup/backup-disk';
import { backupJobs } from './backup/backup-job';
import { trackerFinder } from './backup/tracking/trackers';
import { type BlockDeviceSettings } from './block-device/block-device-settings';
import { BlockDevices } from './block-device/block-devices';
import { factsOf, withBlockDevices } from './block-device/engine-facts';
import { afterClosing } from './exports/closing-devices';
import { type DaemonLog } from './logs/daemon-log';
import { DeviceExports } from './exports/device-exports';
import { down, downWithoutPeers } from './process/down-at-shutdown';
import { enginePorts } from './engine-ports';
import { FaultParameters, FaultyDisks } from './disk/fault-injection';
import { LostFiles } from './disk/lost-files';
import { rememberMovedMetaData } from './disk/moved-meta-data';
import { InputQueue } from './network/input-queue';
import { withCertificates } from './network/resource-certificates';
import { LabFailures } from './lab-failures/lab-failures';
import { yieldProcessor } from '../system/processes';
import { EventLoopSpin, readPollWindow } from './process/event-loop-spin';
import { LongTurns } from './process/long-turns';
import { PathNamespaces } from './namespaces/path-namespaces';
import { type NetworkSettings } from './nbd/network-settings';
import { serveResyncLimit } from './module-files/resync-limit';
import { afterLastUsers, type Parting } from './exports/last-users';
import { KeptDisks } from './restart/kept-disks';
import { type Records } from './restart/records';
import { SharedBitmaps } from './restart/shared-bitmaps';
import { type SupervisorLink } from './restart/supervisor-link';
import { PLACE } from './supervisor/messages';
import { type RestartSettings, Restarts } from './restart/restarts';
import { scrubJobs } from './scrub/scrub-job';
import { ScrubNotes } from './scrub/scrub-notes';
import { JobServer } from './jobs/job-server';
import { StackedDisks } from './disk/stacked-disks';
import { HostVotes } from './votes/host-votes';
import { compareCopies } from './scrub/compare-copies';
import { rangeRefusal } from '../contract/request-ranges';
import { HostDisks } from './disk/host-disks';
import { stateFolderOf } from '../host-files/last-known-disk';

export interface DaemonSettings {
  readonly directory: string;
  readonly nodeName: string;
  readonly release: string;
  /** Usermode helper program, or `disabled`. */
  readonly helper: string;
  readonly log: DaemonLog;
  /** Where to serve all devices over NBD, besides the unix sockets. */
  readonly nbdAddress?: NetworkSettings | undefined;
  /** Undefined: no block devices. */
  readonly blockDevices?: BlockDeviceSettings | undefined;
  /** What this machine lacks for block devices, if they would be on otherwise. */
  readonly lack?: string | undefined;
  /** How many devices may sync at a time; 0 or undefined: all. */
  readonly resyncLimit?: number;
  /** Directory of the files that ask for faults (fault-injection.ts); undefined: none. */
  readonly faultDirectory?: string | undefined;
  /** Directory of what tests of DRBD look into (debug-files.ts); undefined: none. */
  readonly debugDirectory?: string | undefined;
  readonly votesDirectory: string;
  /** `UDRBD_ENCRYPT=no`. */
  readonly trustsNetwork: boolean;
  readonly supervisor: SupervisorLink;
  /** Lock and socket of the worker before this one. */
  readonly control: KeptControl | undefined;
  readonly restart: RestartSettings;
  /** An input of the engine threw: its state cannot be trusted any more. */
  readonly onFault: (error: unknown) => void;
}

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
  ) {}

  /** Undefined if another daemon serves the run directory. Throws ControlError if that cannot be used. */
  static async start(settings: DaemonSettings): Promise<Daemon | undefined> {
    const { directory, nodeName, release, log, supervisor } = settings;
    const { longTurns, lab, ports, ask, parts, notes } = assemble(settings, () => restarts.records);
    const { host, queue, exports, blockDevices, namespaces, votes } = parts;
    if (!settings.restart.isTrial) await votes.load();
    const removeParameter = await setUpResyncLimit(settings, host, queue);
    const onPlaced = ({ lock, listener }: KeptPlace): void =>
      PLACE.forEach((name, index) => supervisor.keep(name, index === 0 ? lock : listener));
    const suspensions = new UserSuspensions((minor) => [...host.snapshots({ minor })][0], ask);
    const { lack } = settings;
    const missing = (minor: number): MissingBlockDevice | undefined =>
      lack === undefined
        ? blockDevices?.missing(minor)
        : { node: `/dev/drbd${minor}`, reason: lack, hasFailed: false };
    let stopPublishing: (() => void) | undefined;
    const control: ControlServer | undefined = await ControlServer.listen(
      { directory, nodeName, release, held: true, kept: settings.control, onPlaced },
      {
        onRequest: (request, respond, from, hasLeft) => {
          const refusal = rangeRefusal(request);
          if (refusal !== undefined) return respond(refusal);
          restarts.onRequest(request);
          if (request.command === 'new-path') namespaces.newPath(request, from, respond);
          else if (request.command === 'new-minor')
            ask(request, (reply) => respond(withWarning(reply, missing(request.minor))));
          else if (request.command === 'down') void down(parts, request, ask).then(respond);
          else if (request.command === 'suspend-io') suspensions.suspend(request, respond, hasLeft);
          else if (request.command === 'resume-io') suspensions.resume(request.minor, respond);
          else ask(request, respond);
        },
        snapshots: (scope) => {
          blockDevices?.putBackNodes();
          return longTurns.during('reporting the state of resources', () => host.snapshots(scope));
        },
        facts: (resource) =>
          votes.withProblems(
            withBlockDevices(host, withCertificates(host, host.facts(resource)), blockDevices, missing),
          ),
        openers: () => host.openers(),
        fileSpace: () => ports.files.space(),
        // Events that nobody reads are not made.
        onFollowed: (followed) => {
          stopPublishing?.();
          stopPublishing = followed ? host.subscribe((event) => control?.publish(event)) : undefined;
        },
        beforeSending: () => both(log.written(), supervisor.dropped()),
        reload: (command) => jobs.duringReload(() => restarts.reload(command)),
        onLeft: () => {
          supervisor.services.onCommandEnded().catch(() => undefined);
          restarts.onCommandEnded();
        },
      },
    );
    if (control === undefined) {
      await removeParameter?.();
      return undefined;
    }
    ports.helpers.publish(directory);
    lab?.listen();
    const jobs: JobServer = new JobServer(parts, [backupJobs(parts), scrubJobs(parts, notes)]);
    const restarts: Restarts = new Restarts({ ...parts, control }, settings.restart);
    await restarts.begin();
    if (!settings.restart.isTrial) void parts.knownDisks.rememberAll(host.minors.values());
    void new LostFiles(ports.files, () => host.minors.values(), ask, log).watch();
    if (settings.nbdAddress) exports.listenTcp(settings.nbdAddress);
    return new Daemon(settings, queue, host, exports, control, blockDevices, removeParameter, restarts, jobs);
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

/** The engine with its ports and exports. */
function assemble(settings: DaemonSettings, records: () => Records | undefined) {
  const { directory, nodeName, log, supervisor } = settings;
  const longTurns = new LongTurns(log);
  const spin = new EventLoopSpin(readPollWindow(process.env), performance, yieldProcessor);
  const queue = new InputQueue(settings.onFault, longTurns, spin);
  const nameOf = (minor: number): string => host.minors.get(minor)?.resource.name ?? '';
  const blockDevices =
    settings.blockDevices &&
    new BlockDevices(
      directory,
      settings.blockDevices,
      queue,
      log,
      factsOf(() => host),
      supervisor,
      (minor) => records()?.update(nameOf(minor)),
    );
  const exports = new DeviceExports(directory, queue, log, blockDevices, supervisor);
  const lab = LabFailures.of(directory, queue);
  const layers = new DiskLayers(settings, queue, exports, lab, () => host);
  const votes = new HostVotes(settings.votesDirectory, () => host, queue, log);
  const knownDisks = new HostDisks(`${stateFolderOf(directory)}/disks`, () => host);
  const ask = (request: ControlRequest, respond: (reply: ControlReply) => void): void =>
    votes.attend(request, respond, (toVotes) =>
      knownDisks.attend(request, toVotes, (answer) =>
        handle(host, queue, blockDevices, request, (reply) => {
          records()?.updateSoon(resourceOf(host, request));
          answer(reply);
        }),
      ),
    );
  const namespaces = new PathNamespaces(() => host, ask);
  const disks = new KeptDisks(supervisor);
  const ports = enginePorts(
    queue,
    log,
    settings.helper,
    (files) =>
      withBackups(
        layers.wrap(files),
        trackerFinder(() => host, directory, queue, log),
        directory,
        queue,
      ),
    namespaces.namespaceOf,
    directory,
    supervisor.services,
    disks,
  );
  const network = lab?.wrapNetwork(ports.network) ?? ports.network;
  const host: Host = createHost(
    {
      ...ports,
      network,
      votes,
      knownDisks,
      encryptedPeers: votes.encryptedPeers,
      sharedMemory: settings.restart.wait > 0 ? new SharedBitmaps(supervisor, log) : undefined,
    },
    {
      nodeName,
      exportListener: exports,
      onViolation: 'isolate',
      usesStamps: true,
      trustsNetwork: settings.trustsNetwork,
      onMetaDataMoved: (minor, disk) => {
        rememberMovedMetaData(directory, log)(minor, disk);
        records()?.updateSoon(nameOf(minor));
      },
      onPeerAway: settings.restart.wait > 0 ? awaitPeer : undefined,
      onScrubNote: (name, volume, note) => void notes.exchange(name, volume, note),
      onRecordChanged: (name) => records()?.updateSoon(name),
      ...(blockDevices && {
        lookAtOpeners: (done, resource) =>
          setImmediate(() => blockDevices.refreshOpeners(resource, () => queue.input(done))),
      }),
    },
  );
  host.subscribe(votes.onEvent);
  if (blockDevices) host.subscribe(({ resource }) => followState(host, blockDevices, resource));
  if (settings.debugDirectory) new DebugFiles(settings.debugDirectory, host, log);
  const resourceBelow = (path: string): string | undefined => layers.stackedOn.get(path)?.resourceName;
  const parts = { directory, host, queue, log, exports, blockDevices, supervisor, disks, namespaces };
  const notes: ScrubNotes = new ScrubNotes(parts);
  compareCopies(parts);
  return { longTurns, lab, ports, ask, notes, parts: { ...parts, votes, knownDisks, resourceBelow } };
}

/** What lies between the engine and the machine's disks. */
class DiskLayers {
  /** The disks that are devices of this host, by path. */
  stackedOn: ReadonlyMap<string, ExportedDevice> = new Map();

  constructor(
    private readonly settings: DaemonSettings,
    private readonly queue: InputQueue,
    private readonly exports: DeviceExports,
    private readonly lab: LabFailures | undefined,
    private readonly host: () => Host,
  ) {}

  readonly wrap = (files: Disks): Disks => {
    const { queue, exports, lab } = this;
    const { blockDevices, faultDirectory, log } = this.settings;
    const own = exports.ownDevices(blockDevices?.deviceDirectory ?? '/dev');
    const disks = new StackedDisks(lab?.wrapDisks(files) ?? files, own, queue);
    this.stackedOn = disks.ownPaths;
    if (!faultDirectory) return disks;
    return new FaultyDisks(disks, new FaultParameters(faultDirectory), queue, log, (...place) =>
      isMetaData(this.host(), ...place),
    );
  };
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

const withWarning = (reply: ControlReply, missing: MissingBlockDevice | undefined): ControlReply =>
  missing === undefined || !isSuccess(reply.code)
    ? reply
    : { ...reply, infoTexts: [...reply.infoTexts, missingDeviceText(missing)] };

const both = (one?: Promise<unknown>, other?: Promise<unknown>): Promise<unknown> | undefined =>
  one && other ? Promise.all([one, other]) : (one ?? other);

const resourceOf = (host: Host, request: ControlRequest): string =>
  'resource' in request ? request.resource : (host.minors.get(request.minor)?.resource.name ?? '');

/** The parameter's file takes the rights that block devices take. It is there before anybody is told that the daemon runs. */
async function setUpResyncLimit(
  { resyncLimit = 0, faultDirectory, blockDevices }: DaemonSettings,
  host: Host,
  queue: InputQueue,
): ReturnType<typeof serveResyncLimit> {
  host.resyncLimit.most = resyncLimit;
  return faultDirectory && blockDevices ? serveResyncLimit(faultDirectory, host, queue) : undefined;
}

/** A disk whose data the engine does not use yet is being attached: only meta-data are looked at. */
function isMetaData(host: Host, minor: number, disk: Disk, offset: number): boolean {
  const backing = host.minors.get(minor)?.backing;
  if (backing === undefined || belowBackups(backing.dataDisk.port) !== disk) return true;
  if (belowBackups(backing.metaDisk.port) !== disk) return false;
  const { alByte, bitmapByte, superblockByte } = backing.layout;
  return offset >= Math.min(alByte, bitmapByte, superblockByte);
}

/** Block devices look at their openers before the engine decides, and are there or gone before it is answered. */
function handle(
  host: Host,
  queue: InputQueue,
  blockDevices: BlockDevices | undefined,
  request: ControlRequest,
  respond: (reply: ControlReply) => void,
): void {
  const ask = (answer: (reply: ControlReply) => void): void =>
    afterClosing(host, request, () =>
      queue.input(() => handleRequest(host, request, answer), `the request ${request.command}`),
    );
  if (blockDevices === undefined) return ask(respond);
  blockDevices.attend(request, respond, (answer) =>
    ask((reply) => {
      // Options change without an event, and the event of a change may come after the answer.
      followState(host, blockDevices, resourceOf(host, request));
      answer(reply);
    }),
  );
}
function followState(host: Host, blockDevices: BlockDevices, resource: string): void {
  for (const { minor } of host.resources.get(resource)?.devices ?? []) blockDevices.onStateChanged(minor);
}
