/** What a worker does with its clients' requests and questions. */
import { whyNoRoomForResource } from './process/descriptor-limit';
import { UserSuspensions } from './user-suspensions';
import { type ControlServer, type ControlServerCallbacks } from './control/server';
import { ErrorCode, isSuccess } from '../contract/codes';
import { type MissingBlockDevice } from '../contract/refusals';
import { missingDeviceText } from '../diagnosis/missing-block-device';
import { type ControlReply } from '../contract/requests';
import { type BlockDevices } from './block-device/block-devices';
import { withBlockDevices } from './block-device/engine-facts';
import { down } from './process/down-at-shutdown';
import { withCertificates } from './network/resource-certificates';
import { type Restarts } from './restart/restarts';
import { type JobServer } from './jobs/job-server';
import { rangeRefusal } from '../contract/request-ranges';
import { type ControlEvent } from '../contract/events';
import { FIRST_WORKER } from '../host-files/worker-files';
import { watchFirstWorker } from './workers/watch-first-worker';
import { type Worker } from './workers/router';
import { type Workers } from './workers/workers';
import { type DaemonSettings } from './daemon-settings';
import { type assemble } from './assemble';
import { refuse } from '../engine/admin/answer';

/** What is made after the control server, which serves nobody until then. */
export interface Later {
  control: ControlServer;
  /** Undefined in a further worker. */
  workers: Workers | undefined;
  jobs: JobServer;
  restarts: Restarts;
}
type Assembled = ReturnType<typeof assemble>;

/** Nobody would wait for such a resource's users, or take it down. */
const STOPPING = refuse(
  ErrorCode.InvalidRequest,
  'The daemon is stopping. Bring the resource up when it has ended.',
);

/** Not `attach` and `connect`: they may repair a resource that runs, and the reserve is for that. */
const NEED_DESCRIPTORS: ReadonlySet<string> = new Set(['new-resource', 'new-minor', 'new-peer']);

/** Carries out a request for one of this worker's resources. */
export function ownRequests(
  settings: DaemonSettings,
  { parts, ask }: Assembled,
  later: Partial<Later>,
): Worker['request'] {
  const { host, namespaces, blockDevices } = parts;
  const suspensions = new UserSuspensions((minor) => [...host.snapshots({ minor })][0], ask);
  return (request, respond, caller) => {
    later.restarts?.onRequest(request);
    const shortage = NEED_DESCRIPTORS.has(request.command) ? whyNoRoomForResource() : undefined;
    if (shortage !== undefined) respond(refuse(ErrorCode.InvalidRequest, `Refused: ${shortage}.`));
    else if (request.command === 'new-resource' && later.restarts?.hasEnded === true) respond(STOPPING);
    else if (request.command === 'new-path') namespaces.newPath(request, caller, respond);
    else if (request.command === 'new-minor')
      ask(request, (reply) =>
        respond(withWarning(reply, missingDevice(settings, blockDevices, request.minor))),
      );
    else if (request.command === 'down') void down(parts, request, ask).then(respond);
    else if (request.command === 'suspend-io') suspensions.suspend(request, respond, caller.hasLeft);
    else if (request.command === 'resume-io') suspensions.resume(request.minor, respond);
    else ask(request, respond);
  };
}

const missingDevice = (
  { lack }: DaemonSettings,
  blockDevices: BlockDevices | undefined,
  minor: number,
): MissingBlockDevice | undefined =>
  lack === undefined
    ? blockDevices?.missing(minor)
    : { node: `/dev/drbd${minor}`, reason: lack, hasFailed: false };

export function controlCallbacks(
  settings: DaemonSettings,
  { parts, ports, longTurns, resyncs }: Assembled,
  later: Partial<Later>,
  ownRequest: Worker['request'],
): ControlServerCallbacks {
  const { host, blockDevices, votes, log, supervisor, directory, worker } = parts;
  const missing = (minor: number): MissingBlockDevice | undefined =>
    missingDevice(settings, blockDevices, minor);
  const lookAtHost = worker === FIRST_WORKER ? undefined : watchFirstWorker(directory, settings.restart, log);
  const publish = (event: ControlEvent): void =>
    later.workers?.isShown(event) === false ? undefined : later.control?.publish(event);
  let stopPublishing: (() => void) | undefined;
  return {
    others: {
      concerned: (scope) => later.workers?.concerned(scope) ?? [],
      noteDump: () => later.workers?.noteDump(),
      inOrder: (resources) => later.workers?.inOrder(resources) ?? [...resources],
    },
    onRequest: (request, respond, caller) => {
      const refusal = rangeRefusal(request);
      if (refusal !== undefined) respond(refusal);
      else if (later.workers === undefined) ownRequest(request, respond, caller);
      else later.workers.router.route(request, respond, caller);
    },
    onQuestion: async (question) => {
      if (question.kind === 'file-space') return ports.files.space();
      if (worker !== FIRST_WORKER) resyncs.follow(question.elsewhere);
      return resyncs.claims;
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
      stopPublishing = followed ? host.subscribe(publish) : undefined;
    },
    beforeSending: () => both(log.written(), supervisor.dropped()),
    reload: (command) => {
      const { jobs, restarts } = later as Later;
      return jobs.duringReload(() => restarts.reload(command));
    },
    onLeft: () => {
      lookAtHost?.();
      if (worker === FIRST_WORKER) supervisor.services.onCommandEnded().catch(() => undefined);
      later.restarts?.onCommandEnded();
    },
  };
}

const withWarning = (reply: ControlReply, missing: MissingBlockDevice | undefined): ControlReply =>
  missing === undefined || !isSuccess(reply.code)
    ? reply
    : { ...reply, infoTexts: [...reply.infoTexts, missingDeviceText(missing)] };

const both = (one?: Promise<unknown>, other?: Promise<unknown>): Promise<unknown> | undefined =>
  one && other ? Promise.all([one, other]) : (one ?? other);
