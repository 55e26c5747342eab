/** Steps that give up no data: start, attach, demote, connect, resume. Each function looks at one kind of fault. */
import { ErrorCode } from '../../contract/codes';
import { ConnectionState, DiskState } from '../../contract/states';
import { drbdadm, inTurn, onConnection } from '../commands';
import { forcedBy, forgetStep, hasQuorum, leftOverVoters, missingParts } from '../configuration-drift';
import { demoteStep, isOpen, openerNames } from '../demote';
import { isConnected, listed, volumeName, Weight } from '../finding';
import { caseOf, type HostState, isStandby } from '../host-state';
import { missedShrink } from '../missed-shrink';
import { pacemakerFindings, releaseStep } from '../pacemaker-findings';
import { attachRemedy, connectionRefusalWords, deviceRefusalWords, diskRemedy } from '../refusal-words';
import { keepsPrimaryOut, readerFindings, stopReadersStep } from '../readers';
import { deviceRefusal } from '../refusals';
import {
  areConnected,
  type ClusterView,
  connectionTo,
  detachedVolumes,
  isPrimary,
  isSuspended,
  type PlanStep,
  refusalBetween,
} from './cluster-view';
import { descendsFrom, isBlankUuid, isSameUuid } from './generations';
import { addressesOf, proxyHostOf } from '../not-connected';

const storedOf = ({ configured }: HostState, volume: number): unknown =>
  configured?.volumes.find((one) => one.volume === volume)?.stored;
export const blankVolumes = ({ configured }: HostState): readonly number[] =>
  (configured?.volumes ?? []).filter(({ stored }) => stored === 'no-meta-data').map(({ volume }) => volume);

export function demote(host: HostState, because: string): readonly PlanStep[] {
  const subject = caseOf(host);
  if (subject === undefined || !isPrimary(host)) return [];
  const step = demoteStep(subject);
  return [{ ...step, where: host.host, effect: `${because}: ${step.effect}` }];
}

/** A Primary takes no data but those that it has exposed. Undefined: it may stay Primary. */
function reasonToDemote(view: ClusterView, host: HostState): string | undefined {
  const subject = caseOf(host);
  if (subject === undefined || !isPrimary(host)) return undefined;
  for (const { volume, info, statistics } of subject.resource.devices) {
    const exposed =
      (info.disk === DiskState.UpToDate ? statistics?.currentUuid : statistics?.exposedUuid) ?? '0';
    const copies = view.hosts.flatMap((other) => {
      const data = view.data(other, volume);
      return data === undefined ? [] : [{ other, data }];
    });
    const newer = copies.find(
      ({ other, data }) =>
        !areConnected(host, other) && !isSameUuid(data.current, exposed) && descendsFrom(data, exposed),
    );
    if (newer !== undefined && newer.other !== host) return `${newer.other.host} has newer data`;
    const isHeld = copies.some(({ data }) => data.isConsistent && isSameUuid(data.current, exposed));
    const isServed = subject.resource.connections.some(({ peerDevices }) =>
      peerDevices.some((one) => one.volume === volume && one.info.disk === DiskState.UpToDate),
    );
    if (isServed || info.disk === DiskState.UpToDate) continue;
    const refusal = deviceRefusal(subject, volume);
    const isRefused = refusal?.kind === 'attach-refused' && refusal.code === ErrorCode.DataNotCurrent;
    if (isRefused || (!isHeld && !isBlankUuid(exposed) && copies.length > 0 && view.unread.length === 0))
      return 'it has no usable disk, and cannot attach one while it is Primary';
  }
  const refusing = view.others(host).find((peer) => refusalBetween(host, peer)?.kind === 'primary-is-older');
  return refusing === undefined ? undefined : `${refusing.host} has newer data`;
}

/** Of Primaries that cannot be connected the one stays that works, or is in use. */
function demotions(view: ClusterView): readonly PlanStep[] {
  const outdated = view.hosts.flatMap((host) => {
    const because = reasonToDemote(view, host);
    return because === undefined ? [] : demote(host, because);
  });
  const rank = (host: HostState): number =>
    (isSuspended(host) ? 0 : 2) + (host.resource?.devices.some(({ info }) => info.open) ? 1 : 0);
  const [kept, ...rivals] = view.hosts
    .filter((host) => isPrimary(host) && outdated.every(({ where }) => where !== host.host))
    .sort((a, b) => rank(b) - rank(a));
  if (kept === undefined) return outdated;
  const forbidden = rivals.filter(
    (rival) => connectionTo(rival, kept)?.options['allow-two-primaries'] !== true,
  );
  return [...outdated, ...forbidden.flatMap((rival) => demote(rival, `${kept.host} is Primary, too`))];
}

/** The step that has to come before a disk of DRBD 8.4 can attach. */
const conversion = (host: HostState, name: string, volumes: readonly number[]): { first?: string } =>
  volumes.some((volume) => storedOf(host, volume) === 'v08')
    ? {
        first: `convert the meta-data of DRBD 8.4: run 'drbdadm create-md ${name}', and answer yes to "convert to v09?"`,
      }
    : {};

export function start(view: ClusterView, host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  const missing = subject === undefined ? [] : missingParts(subject);
  if (subject !== undefined && missing.length === 0) return [];
  const isUnreadable = view.volumes.some((volume) => storedOf(host, volume) === 'unreadable');
  const repair = isUnreadable && {
    first: `repair or replace the disk of ${host.host}, which cannot be read`,
  };
  // New meta-data come first, and are offered only when every disk has been read.
  const look = {
    where: host.host,
    command: drbdadm('why', view.name),
    effect: 'shows its state; changes nothing',
  };
  if (blankVolumes(host).length > 0) return repair ? [{ ...look, ...repair }] : [];
  const hold = subject === undefined ? host.pacemaker?.keptDown : undefined;
  if (hold !== undefined) return [{ ...releaseStep(hold), where: host.host }];
  const lower = host.configured?.lower?.name;
  if (lower !== undefined && isStandby(host))
    return [
      {
        where: host.host,
        command: inTurn(drbdadm('primary', lower), drbdadm('up', view.name)),
        effect: `starts the resource, which needs ${lower} as Primary. If a cluster manager runs ${lower}, leave that to it`,
      },
    ];
  return [
    {
      where: host.host,
      ...repair,
      ...conversion(host, view.name, view.volumes),
      command: drbdadm(subject === undefined ? 'up' : 'adjust', view.name),
      effect: subject === undefined ? 'starts the resource' : `starts ${listed(missing)}`,
    },
  ];
}

/** Refusals that pass when the cluster is in another state; the others need a person. */
const PASSING: readonly number[] = [ErrorCode.DataNotCurrent, ErrorCode.MetaUnclean];

export function attach(host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  if (subject === undefined || missingParts(subject).length > 0) return [];
  const volumes = detachedVolumes(host).filter((volume) => !blankVolumes(host).includes(volume));
  return volumes.map((volume) => {
    const refusal = deviceRefusal(subject, volume);
    const isLasting =
      refusal?.kind === 'attach-refused' &&
      refusal.code > ErrorCode.NoError &&
      !PASSING.includes(refusal.code);
    const first =
      diskRemedy(refusal, host.host) ??
      attachRemedy(refusal, host.host) ??
      (storedOf(host, volume) === 'unreadable'
        ? `repair the disk of ${host.host}, which cannot be read. If you replace it, keep the old one and ask again`
        : isLasting && `remove the cause. ${deviceRefusalWords(refusal)}`);
    const command = drbdadm('attach', volumeName(subject, { volume }));
    return {
      where: host.host,
      ...(first && { first }),
      ...conversion(host, volumeName(subject, { volume }), [volume]),
      command,
      effect: 'attaches the disk again',
    };
  });
}

/** A diskless Secondary remembers the data that it has seen, and refuses others until it is restarted. */
function restartClient(view: ClusterView, host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  if (subject === undefined || isPrimary(host) || isOpen(subject) || detachedVolumes(host).length > 0)
    return [];
  if (!view.others(host).some((peer) => refusalBetween(host, peer)?.kind === 'not-exposed-data')) return [];
  const command = inTurn(drbdadm('down', view.name), drbdadm('up', view.name));
  return [
    {
      where: host.host,
      command,
      effect:
        'makes this host forget the data generation that it last used, so that it accepts the data of its peers',
    },
  ];
}

/** Readers on Secondaries that a Primary has to connect to, or that have declined a promotion. */
export function closeReaders(view: ClusterView): readonly PlanStep[] {
  return view.hosts.flatMap((host) => {
    const subject = caseOf(host);
    if (subject === undefined || !keepsPrimaryOut(subject)) return [];
    const isInTheWay =
      readerFindings(subject).length > 0 ||
      (view.hosts.some(isPrimary) && view.others(host).some((peer) => !areConnected(host, peer)));
    return isInTheWay ? [{ ...stopReadersStep(subject), where: host.host }] : [];
  });
}

/** What a person has to change before these two can connect. */
export function remedyBetween(one: HostState, other: HostState): string | undefined {
  const remedyOn = (host: HostState, peer: HostState): string | undefined => {
    const [subject, refusal] = [caseOf(host), refusalBetween(host, peer)];
    // The peer has grown again, or `afterShrink` would have made the plan.
    if (subject !== undefined && missedShrink(subject, refusal) !== undefined)
      return `remove the option size from the configuration of ${host.host}, if it is there`;
    return refusal && connectionRefusalWords(refusal, host.host, peer.host).first;
  };
  return remedyOn(one, other) ?? remedyOn(other, one);
}

export function networkRemedy(one: HostState, other: HostState): string {
  const connection = connectionTo(one, other);
  if (connection !== undefined && proxyHostOf(one, connection) !== undefined)
    return `run '${drbdadm('proxy-up', one.name)}' for both proxies, and repair what 'drbd-proxy-ctl show hconnections' names: ${one.host} does not reach ${other.host} through them`;
  const at = connection === undefined ? '' : ` at ${addressesOf(connection)}`;
  for (const [host, peer] of [[one, other] as const, [other, one] as const]) {
    const refusal = refusalBetween(host, peer);
    if (refusal?.kind !== 'peer-fault') continue;
    const { words } = connectionRefusalWords(refusal, host.host, peer.host);
    return `remove the reason for which ${host.host} dropped ${peer.host}: ${words}. If that is over, check why ${one.host} does not reach ${other.host}${at}`;
  }
  return `repair the network, unless the hosts have only just been started: ${one.host} does not reach ${other.host}${at}`;
}

/** `renewed`: hosts on which an earlier step connects everything. */
function connect(
  view: ClusterView,
  one: HostState,
  other: HostState,
  renewed: ReadonlySet<string>,
): readonly PlanStep[] {
  const ends = [[one, other] as const, [other, one] as const];
  // It connects when it has got meta-data.
  if (blankVolumes(one).length + blankVolumes(other).length > 0) return [];
  const first = remedyBetween(one, other);
  if (first !== undefined)
    return [one, other].map(({ host }, index) => ({
      where: host,
      ...(index === 0 && { first }),
      command: drbdadm('adjust', view.name),
      effect: 'applies the configuration and connects again',
    }));
  return ends.flatMap(([host, peer]) => {
    const connection = connectionTo(host, peer);
    if (connection?.info.connection !== ConnectionState.StandAlone || renewed.has(host.host)) return [];
    const effect = `connects to ${peer.host}; out-of-sync blocks are resynced from the newer data`;
    return [{ where: host.host, command: onConnection(view.name, connection, 'connect'), effect }];
  });
}

function resume(view: ClusterView, host: HostState): readonly PlanStep[] {
  const subject = caseOf(host);
  if (subject === undefined) return [];
  const { info, connections } = subject.resource;
  const where = host.host;
  const paused = connections.flatMap(({ name, peerDevices }) =>
    peerDevices
      .filter((one) => one.info.resyncSuspUser)
      .map(({ volume }) => `${view.name}:${name}/${volume}`),
  );
  const steps: PlanStep[] = paused.map((which) => ({
    where,
    command: drbdadm('resume-sync', which),
    effect: 'resumes the resync',
  }));
  // resume-io lifts every kind of suspension, also those that protect the data.
  if (info.suspUser && !isSuspended(host))
    steps.push({ where, command: drbdadm('resume-io', view.name), effect: "ends the 'suspend-io'" });
  if (info.failIo) {
    const first = `stop ${openerNames(subject)} on ${where} or unmount: its I/O fails since the forced demotion`;
    steps.push({
      where,
      first,
      command: drbdadm('status', view.name),
      effect: 'should no longer show force-io-failures',
    });
  }
  const nodes = leftOverVoters(subject);
  if (nodes.length === 0) return steps;
  const knowing = view
    .others(host)
    .find(({ configured }) =>
      configured?.hosts.some(({ nodeId }) => nodeId !== undefined && nodes.includes(nodeId)),
    );
  if (knowing === undefined) {
    if (hasQuorum(subject)) return [...steps, { ...forgetStep(view.name, nodes), where }];
    // A host that we do not reach may be writing, with the votes of the removed ones.
    if (!subject.resource.connections.every(isConnected)) return steps;
    const names = listed(nodes.map((node) => `node-id ${node}`));
    return [...steps, { ...forgetStep(view.name, nodes), ...forcedBy(names), where }];
  }
  const first = `give all hosts the same configuration: that of ${knowing.host} has a host that is missing on ${where}`;
  return [...steps, { where, first, command: drbdadm('adjust', view.name), effect: 'applies it' }];
}

const retry = (host: HostState): readonly PlanStep[] =>
  pacemakerFindings(host)
    .filter(({ weight }) => weight > Weight.Note)
    .flatMap(({ steps }) => steps.map((step) => ({ ...step, where: host.host })));

/** For hosts whose data have not diverged. Disks come before connections: a host without its disk refuses more. */
export function harmlessSteps(view: ClusterView): readonly PlanStep[] {
  const { hosts } = view;
  const starts = hosts.flatMap((host) => [...start(view, host), ...restartClient(view, host)]);
  const renewed = new Set(starts.map(({ where }) => where));
  const steps = [
    ...closeReaders(view),
    ...demotions(view),
    ...hosts.flatMap(attach),
    ...starts,
    ...view.pairs.flatMap(([one, other]) => connect(view, one, other, renewed)),
    ...hosts.flatMap((host) => resume(view, host)),
    ...hosts.flatMap(retry),
  ];
  return steps.filter(
    (step, index) =>
      step.first !== undefined ||
      steps.findIndex((one) => one.where === step.where && one.command === step.command) === index,
  );
}
