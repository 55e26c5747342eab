/** Puts the engine together with its ports and exports. */
import { DebugFiles } from './module-files/debug-files';
import { type ControlReply, type ControlRequest } from '../contract/requests';
import { handleRequest } from '../engine/admin/handle-request';
import { createHost } from '../engine/create-host';
import { type Host } from '../engine/host';
import { awaitPeer } from '../engine/restart/await-peer';
import { withBackups } from './backup/backup-disk';
import { trackerFinder } from './backup/tracking/trackers';
import { BlockDevices } from './block-device/block-devices';
import { factsOf } from './block-device/engine-facts';
import { afterClosing } from './exports/closing-devices';
import { DeviceExports } from './exports/device-exports';
import { enginePorts } from './engine-ports';
import { rememberMovedMetaData } from './disk/moved-meta-data';
import { InputQueue } from './network/input-queue';
import { LabFailures } from './lab-failures/lab-failures';
import { yieldProcessor } from '../system/processes';
import { EventLoopSpin, readPollWindow } from './process/event-loop-spin';
import { LongTurns } from './process/long-turns';
import { PathNamespaces } from './namespaces/path-namespaces';
import { KeptDisks } from './restart/kept-disks';
import { type Records } from './restart/records';
import { SharedBitmaps } from './restart/shared-bitmaps';
import { ScrubNotes } from './scrub/scrub-notes';
import { HostVotes } from './votes/host-votes';
import { compareCopies } from './scrub/compare-copies';
import { HostDisks } from './disk/host-disks';
import { knownDisksFolderOf } from '../host-files/last-known-disk';
import { workerOf } from '../host-files/worker-files';
import { challengeMarkOf } from './network/challenge-mark';
import { OwnResyncs } from './workers/own-resyncs';
import { type DaemonSettings } from './daemon-settings';
import { DiskLayers } from './disk-layers';
import { type HostSettings } from '../engine/model/objects';

export function assemble(settings: DaemonSettings, records: () => Records | undefined) {
  const { directory, worker, log, supervisor } = settings;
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
  const votes = new HostVotes(
    settings.votesDirectory,
    () => host,
    queue,
    log,
    (resource) => workerOf(directory, resource) !== undefined,
  );
  const resyncs = new OwnResyncs(() => host, queue);
  const knownDisks = new HostDisks(knownDisksFolderOf(directory), () => host);
  const ask = (request: ControlRequest, respond: (reply: ControlReply) => void): void =>
    votes.attend(request, respond, (toVotes) =>
      knownDisks.attend(request, toVotes, (answer) =>
        handle(host, queue, blockDevices, request, (reply) => {
          records()?.updateSoon(resourceOf(host, request));
          if (request.command === 'rename-resource') exports.followRenames();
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
      ...hostSettings(settings, queue, blockDevices),
      exportListener: exports,
      onMetaDataMoved: (minor, disk) => {
        rememberMovedMetaData(directory, log)(minor, disk);
        records()?.updateSoon(nameOf(minor));
      },
      onScrubNote: (name, volume, note) => void notes.exchange(name, volume, note),
      onResyncsChanged: resyncs.onChanged,
      onRecordChanged: (name) => records()?.updateSoon(name),
    },
  );
  host.subscribe(votes.onEvent);
  if (blockDevices) host.subscribe(({ resource }) => followState(host, blockDevices, resource));
  if (settings.debugDirectory) new DebugFiles(settings.debugDirectory, host, log);
  const resourceBelow = (path: string): string | undefined => layers.stackedOn.get(path)?.resourceName;
  const parts = { directory, worker, host, queue, log, exports, blockDevices, supervisor, disks, namespaces };
  const notes: ScrubNotes = new ScrubNotes(parts);
  compareCopies(parts);
  const all = { ...parts, votes, knownDisks, resourceBelow };
  return { longTurns, lab, ports, ask, notes, resyncs, parts: all };
}

const hostSettings = (
  { directory, nodeName, trustsNetwork, restart }: DaemonSettings,
  queue: InputQueue,
  blockDevices: BlockDevices | undefined,
): HostSettings => ({
  nodeName,
  onViolation: 'isolate',
  trustsNetwork,
  challengeMark: challengeMarkOf(directory, nodeName),
  onPeerAway: restart.wait > 0 ? awaitPeer : undefined,
  ...(blockDevices && {
    lookAtOpeners: (done, resource) =>
      setImmediate(() => blockDevices.refreshOpeners(resource, () => queue.input(done))),
  }),
});

const resourceOf = (host: Host, request: ControlRequest): string =>
  'resource' in request ? request.resource : (host.minors.get(request.minor)?.resource.name ?? '');

/** Block devices look at their openers before the engine decides, and are there or gone before it is answered. */
export function handle(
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
