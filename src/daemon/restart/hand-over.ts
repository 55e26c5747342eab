/** The old daemon's steps of a reload: stop taking requests, leave the peers so that none can take over, take all down. */
import { setTimeout as pause } from 'node:timers/promises';
import { type ControlReply } from '../../control/contract/requests';
import { type ResourceSnapshot } from '../../control/contract/snapshot';
import { ConnectionState, DiskState, Role } from '../../control/contract/states';
import { disconnect } from '../../engine/admin/disconnect';
import { type Connection } from '../../engine/objects';
import { type Parts } from './parts';
import { isInUse, recordOf, type ResourceRecord, whyNotResumable } from './resource-record';
import { refusalText } from './restore';

/** Milliseconds: for commands to end, for NBD clients to choose an export, for I/O to complete, for a peer to agree. */
const [COMMAND_PATIENCE, NEGOTIATION_PATIENCE, IO_PATIENCE, PEER_PATIENCE] = [10_000, 1_000, 5_000, 10_000];

function isNeededByPrimary({ devices, connections }: ResourceSnapshot): boolean {
  const isGood = ({ info }: { readonly info: { readonly disk: DiskState } }): boolean =>
    info.disk === DiskState.UpToDate;
  const peerDevices = connections.flatMap((connection) => connection.peerDevices);
  const isOnlyCopy = ({ volume }: { readonly volume: number }): boolean =>
    !peerDevices.some((peer) => peer.volume === volume && isGood(peer));
  return (
    connections.some(({ info }) => info.role === Role.Primary) && devices.filter(isGood).some(isOnlyCopy)
  );
}
function obstacleOf({ cannotRestore }: Parts, snapshot: ResourceSnapshot): string | undefined {
  const { suspUser, suspNoData, suspFencing, suspQuorum } = snapshot.info;
  if (isInUse(snapshot) && (suspUser || suspNoData || suspFencing || suspQuorum))
    return 'its I/O is suspended';
  if (isNeededByPrimary(snapshot)) return 'the Primary has no other UpToDate data';
  return cannotRestore(snapshot.name) ?? (isInUse(snapshot) ? whyNotResumable(snapshot) : undefined);
}
/** Why there can be no reload now; undefined if there can. */
export function reloadObstacle(parts: Parts): string | undefined {
  for (const snapshot of parts.host.snapshots()) {
    const obstacle = obstacleOf(parts, snapshot);
    if (obstacle !== undefined) return `${snapshot.name} cannot be handed over: ${obstacle}`;
  }
  return undefined;
}

/** Resolves with what `busy` still says when the time is up. */
async function stillBusy(busy: () => string | undefined, patience: number): Promise<string | undefined> {
  const deadline = performance.now() + patience;
  while (busy() !== undefined && performance.now() < deadline) await pause(2);
  return busy();
}

/** Afterwards no command and no I/O is under way, or the reason is given. Either way `release` ends the pause. */
export async function bringToRest(parts: Parts): Promise<string | undefined> {
  const { control, exports } = parts;
  control.stopAccepting();
  const command = await stillBusy(
    () => (control.isAtRest ? undefined : 'a command is still running'),
    COMMAND_PATIENCE,
  );
  if (command !== undefined) return command;
  control.hold();
  exports.stopAccepting();
  await stillBusy(() => (exports.isNegotiating ? 'negotiating' : undefined), NEGOTIATION_PATIENCE);
  await exports.hold();
  return (await stillBusy(() => exports.whatIsBusy(), IO_PATIENCE)) ?? reloadObstacle(parts);
}
export function release({ control, exports }: Parts): void {
  exports.release();
  control.release();
}

/** The Secondary side becomes Outdated, as with fencing: nobody can be promoted while this host is away. */
function leave({ queue }: Parts, connection: Connection): Promise<ControlReply | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(undefined), PEER_PATIENCE);
    queue.input(() =>
      disconnect(connection, { force: false, outdate: true, tag: 'reload' }, (code, infoTexts) => {
        clearTimeout(timer);
        resolve({ code, infoTexts });
      }),
    );
  });
}
/** Resolves with the first refusal. */
export async function leavePeers(parts: Parts): Promise<string | undefined> {
  const refusals = await Promise.all(
    [...parts.host.resources.values()].map(async ({ name, connections, now }) => {
      const good = connections
        .flatMap(({ peerDevices }) => peerDevices)
        .filter((peer) => peer.now.pdsk === DiskState.UpToDate);
      const wasPrimary = now.role === Role.Primary;
      for (const connection of [...connections]) {
        if (connection.now.cstate === ConnectionState.StandAlone) continue;
        const refusal = refusalText(await leave(parts, connection));
        if (refusal !== undefined) return `${name} cannot disconnect from ${connection.name}: ${refusal}`;
      }
      // A connection that breaks meanwhile counts as disconnected, too.
      const missed = wasPrimary ? good.find((peer) => peer.now.pdsk > DiskState.Outdated) : undefined;
      return missed && `${name} has lost ${missed.connection.name} before that peer was Outdated`;
    }),
  );
  return refusals.find((refusal) => refusal !== undefined);
}

/** Nobody has the devices open any more. The record gets the UUIDs with which the disks are left. */
export async function takeDown(
  { host, ask }: Parts,
  record: ResourceRecord,
): Promise<{ readonly record: ResourceRecord; readonly refusal: string | undefined }> {
  const { name: resource, devices } = record.snapshot;
  const demotion = refusalText(await ask({ command: 'secondary', resource, force: false }));
  const last = recordOf(host, resource)?.snapshot.devices ?? [];
  const withUuids = devices.map((device, index) => {
    const statistics = last[index]?.statistics;
    return statistics === undefined ? device : { ...device, statistics };
  });
  const refusal = demotion ?? refusalText(await ask({ command: 'down', resource }));
  return {
    record: { ...record, snapshot: { ...record.snapshot, devices: withUuids } },
    refusal: refusal && `${resource} cannot be taken down: ${refusal}`,
  };
}
