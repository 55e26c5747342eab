/** What is left when every host is up and connected, or gone for good, and the resource still cannot be used or differs. */
import { DiskState, ReplicationState } from '../../contract/states';
import { drbdadm, drbdsetup, inTurn, onConnection } from '../commands';
import { type Case, changedHere, listed } from '../finding';
import { fencingEnded, isLater, lastLine, lastRequest, LOST } from '../history';
import { caseOf, type HostState } from '../host-state';
import { unfencedPeers } from '../promotion';
import { diskRemedy } from '../refusal-words';
import { deviceRefusal } from '../refusals';
import { saveHosts } from '../save-first';
import {
  type ClusterView,
  connectionTo,
  diskOf,
  isPrimary,
  isSuspended,
  type PlanStep,
  refusesAsOlder,
  wasRestored,
} from './cluster-view';
import { blankVolumes, demote } from './harmless-steps';

/** Disks without meta-data. */
export function initializeDisks(view: ClusterView): readonly PlanStep[] {
  return view.hosts.flatMap((host) => {
    const volumes = blankVolumes(host);
    if (volumes.length === 0) return [];
    // Without --force, so that create-md asks if it finds a file system.
    const create = volumes.map((volume) => drbdadm('create-md', `${view.name}/${volume}`));
    return [
      {
        where: host.host,
        command: inTurn(...create, drbdadm('adjust', view.name)),
        effect: 'creates the missing meta-data on the disk and attaches it',
        loses: `whatever is on that disk of ${host.host}: make sure that it is the right one`,
      },
    ];
  });
}

/** Of those that no other one is newer than; a consistent disk goes before a newer one that is not. */
function bestCopy(view: ClusterView): HostState | undefined {
  const isTarget = (host: HostState): boolean =>
    view.volumes.some((volume) => view.sourceOf(host, volume) !== undefined);
  const all = view.hosts.filter((host) => view.hasData(host));
  const holders = all.every(isTarget) ? all : all.filter((host) => !isTarget(host));
  const consistent = holders.filter((host) =>
    view.volumes.every((volume) => view.data(host, volume)?.isConsistent),
  );
  const pool = consistent.length > 0 ? consistent : holders;
  const state = (host: HostState): number =>
    Math.min(...view.volumes.map((volume) => diskOf(host, volume) ?? 0));
  // A Primary's disk has the writes that were still on their way to its peers.
  const ranked = pool.toSorted((a, b) => state(b) - state(a) || Number(isPrimary(b)) - Number(isPrimary(a)));
  return (
    ranked.find((host) => pool.every((other) => view.volumesWhere(host, other, 'older').length === 0)) ??
    ranked[0]
  );
}

function force(view: ClusterView, source: HostState, gone: readonly string[]): readonly PlanStep[] {
  const isDamaged = view.volumes.some((volume) => view.data(source, volume)?.isConsistent === false);
  const others = view
    .others(source)
    .filter((host) => view.volumes.some((volume) => diskOf(host, volume) !== DiskState.Diskless));
  const diskName = (host: HostState): string =>
    view.hasData(host) ? host.host : `the former disk of ${host.host}`;
  const names = listed([...others.map(diskName), ...gone]);
  return [
    ...view.hosts.flatMap((host) => demote(host, 'it has no usable data')),
    {
      where: source.host,
      ...repairFirst(view, source),
      command: inTurn(drbdadm('primary', '--force', view.name), drbdadm('secondary', view.name)),
      effect: `declares the data of ${source.host} UpToDate`,
      loses:
        `all writes on ${names || 'other hosts'} that ${source.host} lacks` +
        (isDamaged ? '. Its disk is Inconsistent: check the file system before it is used' : ''),
      ...saveHosts(...others.map(caseOf)),
    },
  ];
}

const isRefusedAsOlder = (view: ClusterView, host: HostState): boolean =>
  view.others(host).some((other) => refusesAsOlder(other, host));

/** A sync target refuses a disk that its Primary had left behind, and that Primary is gone for good. */
export function acceptOlderData(view: ClusterView, gone: readonly string[]): readonly PlanStep[] {
  const older = view.hosts.find((host) => isRefusedAsOlder(view, host));
  if (gone.length === 0) return [];
  if (older !== undefined) return force(view, older, gone);
  const isSetBack = view.hosts.some((host) => view.others(host).some((peer) => wasRestored(host, peer)));
  return isSetBack ? view.hosts.flatMap((host) => forgetHosts(view, host, gone)) : [];
}

/** Every host is there, and the best disk among them is refused: the newest data were on a disk that has been replaced. */
export function outliveReplacedDisks(view: ClusterView): readonly PlanStep[] {
  const best = bestCopy(view);
  // A host with quorum is accepted at the next attempt.
  const hasQuorum = ({ resource }: HostState): boolean =>
    resource?.devices.every(({ info }) => info.hasQuorum && info.disk === DiskState.UpToDate) === true;
  const isStuck = best !== undefined && isRefusedAsOlder(view, best) && !view.hosts.some(hasQuorum);
  return isStuck ? force(view, best, []) : [];
}

/** A disk that was restored from a snapshot is accepted when no other disk is left to wait for. */
function forgetHosts(
  view: ClusterView,
  { host, resource }: HostState,
  gone: readonly string[],
): readonly PlanStep[] {
  const nodes = (resource?.connections ?? [])
    .filter(({ name }) => gone.includes(name))
    .map(({ peerNodeId }) => peerNodeId);
  const commands = nodes.flatMap((node) =>
    ['del-peer', 'forget-peer'].map((verb) => drbdsetup(verb, view.name, node)),
  );
  if (commands.length === 0) return [];
  const effect = `removes ${listed(gone)} until the next 'adjust', so that the restored disk is used`;
  return [{ where: host, command: inTurn(...commands), effect, loses: 'all writes since the snapshot' }];
}

export const hasUpToDateDisks = (view: ClusterView): boolean =>
  view.volumes.every((volume) => view.hosts.some((host) => diskOf(host, volume) === DiskState.UpToDate));

/** Then the handler works. After its exit code 5 the peer counts as Outdated only until the demotion. */
function wasPromotedAlone({ events }: Case): boolean {
  const promotion = lastRequest(events, ['primary'], true);
  return (
    isLater(events, promotion, lastLine(events, LOST)) &&
    isLater(events, promotion, lastRequest(events, ['primary'], false)) &&
    isLater(events, lastLine(events, fencingEnded(5)), lastLine(events, LOST))
  );
}

/**
 * The host to promote by force, if failed fencing lets none be promoted. One at most: each forced promotion creates a new
 * current UUID, and two in a row can end in a split brain.
 */
function awaitingFence(view: ClusterView): readonly HostState[] {
  const isBlocked = (host: HostState): boolean => {
    const subject = caseOf(host);
    const peers = subject === undefined || wasPromotedAlone(subject) ? [] : unfencedPeers(subject);
    return peers.some(({ options }) => options.fencing !== undefined);
  };
  const able = view.hosts.filter((host) =>
    view.volumes.every((volume) => diskOf(host, volume) === DiskState.UpToDate),
  );
  return view.hosts.some(isPrimary) || !able.every(isBlocked) ? [] : able.slice(0, 1);
}

/** A disk that has failed and is still attached (on-io-error pass_on) would fail the resync, too. */
function repairFirst(view: ClusterView, host: HostState): { first?: string } {
  const subject = caseOf(host);
  const first = view.volumes
    .map((volume) => subject && diskRemedy(deviceRefusal(subject, volume), host.host))
    .find(Boolean);
  return first === undefined ? {} : { first };
}

/** Only hosts that are gone for good keep the others from working. */
function goOnWithout(view: ClusterView, gone: readonly string[]): readonly PlanStep[] {
  const loses = `all writes on ${listed(gone)} that the other hosts lack. If one of them is still running, this makes a split brain`;
  const withoutQuorum = view.hosts.filter(({ resource }) =>
    resource?.devices.some(({ info }) => !info.hasQuorum),
  );
  const fenced = view.hosts.filter((host) => isSuspended(host) && host.resource?.info.suspFencing);
  return [
    ...withoutQuorum.map(({ host }) => ({
      where: host,
      command: drbdsetup('resource-options', view.name, '--quorum=off'),
      effect: "turns quorum off until the next 'adjust', so that I/O resumes",
      loses,
    })),
    ...fenced.map(({ host }) => ({
      where: host,
      command: drbdadm('resume-io', view.name),
      effect: 'resumes I/O although the peer is not fenced',
      loses,
    })),
    ...awaitingFence(view).map(({ host }) => ({
      where: host,
      first: `make sure that ${listed(gone)} is switched off`,
      command: inTurn(drbdadm('primary', '--force', view.name), drbdadm('secondary', view.name)),
      effect: `takes the place of the fence-peer handler: ${listed(gone)} counts as Outdated, and ${host} can be promoted`,
      loses,
    })),
  ];
}

/** A new handshake starts the resync that is due. */
function reconnect(view: ClusterView): readonly PlanStep[] {
  const isGood = (host: HostState): boolean =>
    view.volumes.every((volume) => diskOf(host, volume) === DiskState.UpToDate);
  const hasDisk = (host: HostState): boolean =>
    view.volumes.some((volume) => (diskOf(host, volume) ?? 0) >= DiskState.Inconsistent);
  for (const source of view.hosts
    .filter(isGood)
    .toSorted((a, b) => Number(isPrimary(b)) - Number(isPrimary(a))))
    for (const target of view.others(source)) {
      const [there, back] = [connectionTo(source, target), connectionTo(target, source)];
      if (there === undefined || back === undefined) continue;
      const isMisjudged = back.peerDevices.some(({ info }) => info.disk !== DiskState.UpToDate);
      const differs = isGood(target) && changedHere(there) + changedHere(back) > 0;
      if (!isMisjudged && !differs && (isGood(target) || !hasDisk(target))) continue;
      const command = inTurn(
        onConnection(view.name, back, 'disconnect', '--force'),
        onConnection(view.name, back, 'connect'),
      );
      const loses = `the contents of the out-of-sync blocks on ${target.host} or ${source.host}; a Primary keeps its own`;
      return [
        {
          where: target.host,
          ...repairFirst(view, target),
          command,
          effect: `reconnects ${target.host} and ${source.host}, which resyncs the out-of-sync blocks`,
          ...(differs && {
            loses,
            ...saveHosts(...[target, source].filter((host) => !isPrimary(host)).map(caseOf)),
          }),
        },
      ];
    }
  return [];
}

const PAUSED: readonly number[] = [ReplicationState.PausedSyncS, ReplicationState.PausedSyncT];

/** A paused resync ends by itself only if it has a source. One that is due counts: a reconnect would put it off again. */
export function isCopying(view: ClusterView): boolean {
  if (view.hosts.some(({ facts }) => facts?.volumes.some(({ isResyncDue }) => isResyncDue))) return true;
  const states = view.hosts
    .flatMap(({ resource }) => resource?.connections ?? [])
    .flatMap(({ peerDevices }) => peerDevices.map(({ info }) => info.replication))
    .filter((state) => state > ReplicationState.Established);
  return states.some((state) => !PAUSED.includes(state) || hasUpToDateDisks(view));
}

/** `keeper`: the host whose data the user has chosen. */
export function lastResorts(
  view: ClusterView,
  gone: readonly string[],
  keeper: HostState | undefined,
): readonly PlanStep[] {
  if (!hasUpToDateDisks(view)) {
    const source = keeper ?? bestCopy(view);
    return source === undefined ? [] : force(view, source, gone);
  }
  const forced = gone.length === 0 ? [] : goOnWithout(view, gone);
  return forced.length > 0 ? forced : reconnect(view);
}
