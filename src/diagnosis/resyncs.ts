/** Data on its way between hosts, what holds it up, and differences that nobody copies. */
import { type ConnectionSnapshot } from '../contract/snapshot';
import { DiskState, ReplicationState } from '../contract/states';
import { type Case, type Finding, ofVolume, peerName, Weight } from './finding';
import { changed, happened, lastLine } from './history';
import { pauseOf, type Place } from './paused-resyncs';
import { durationText, sizeText } from './quantities';
import { progressOf } from './resync-speed';
import { drbdadm, inTurn } from './commands';
import { adviceAfterVerify, differingNodes } from './verify-differences';
import { saveNodes } from './save-first';

const paused: readonly number[] = [ReplicationState.PausedSyncS, ReplicationState.PausedSyncT];
/** Agreed on, and not under way yet. */
const sendingSoon: readonly number[] = [ReplicationState.StartingSyncS, ReplicationState.WFBitMapS];
const fetchingSoon: readonly number[] = [
  ReplicationState.StartingSyncT,
  ReplicationState.WFBitMapT,
  ReplicationState.WFSyncUUID,
];
const fetching: readonly number[] = [
  ReplicationState.SyncTarget,
  ReplicationState.PausedSyncT,
  ...fetchingSoon,
];
const syncing: readonly number[] = [
  ReplicationState.SyncSource,
  ReplicationState.SyncTarget,
  ...paused,
  ...sendingSoon,
  ...fetchingSoon,
];
const verifying: readonly number[] = [ReplicationState.VerifyS, ReplicationState.VerifyT];

function resync(place: Place): Finding {
  const { subject, peer, peerDevice } = place;
  const { info, statistics, volume } = peerDevice;
  const progress = progressOf(statistics);
  const { isTarget } = place;
  const direction = isTarget ? `from ${peer} to ${subject.host}` : `from ${subject.host} to ${peer}`;
  const isPaused = paused.includes(info.replication);
  const done =
    progress === undefined
      ? ' it has not begun yet'
      : ` ${progress.percent.toFixed(1)} % done, ${sizeText(progress.left)} left`;
  const pause = isPaused ? pauseOf(place) : undefined;
  const time =
    isPaused || progress?.secondsLeft === undefined
      ? ''
      : ` at ${sizeText(progress.speed)}/s, about ${durationText(progress.secondsLeft)} to go`;
  return {
    id: isPaused ? 'resync-paused' : 'resync',
    weight: pause?.isTurn === false ? Weight.Degraded : Weight.Working,
    title: `${isPaused ? 'resync paused' : 'resync'} ${isTarget ? 'from' : 'to'} ${peer}`,
    ...(!isPaused && { shared: `resync ${direction}${ofVolume(subject, volume)}` }),
    since: lastLine(
      subject.events,
      changed('repl', { to: ['SyncSource', 'SyncTarget', 'PausedSyncS', 'PausedSyncT'] }),
      {
        peer,
        volume,
      },
    )?.at,
    meaning: isPaused
      ? `The resync ${direction}${ofVolume(subject, volume)} is paused: ${pause?.cause};${done}.`
      : `A resync is running ${direction}${ofVolume(subject, volume)}:${done}${time}.`,
    data: isTarget
      ? `Until the resync ends, the disk of this host is Inconsistent, so this host depends on ${peer}.`
      : `Until the resync ends, ${peer} is Inconsistent and cannot take over.`,
    steps: pause?.steps ?? [],
  };
}

function different({ subject, peer, peerDevice }: Place, connection: ConnectionSnapshot): Finding {
  const isFound = differingNodes(subject, peerDevice.volume).includes(connection.peerNodeId);
  const { name } = subject.resource;
  return {
    id: 'different',
    weight: Weight.Degraded,
    title: `differs from ${peer}`,
    since: lastLine(subject.events, happened('differences-found'), { peer })?.at,
    meaning: `${sizeText(peerDevice.statistics?.outOfSync ?? 0)} are out of sync with ${peer}${ofVolume(subject, peerDevice.volume)}, found by 'verify'${isFound ? '' : ' or left by a resync'}. No resync starts by itself.`,
    data: 'Both disks count as UpToDate, and it is unknown which has the right data. A resync keeps the data of the Primary.',
    steps: [
      {
        command: inTurn(drbdadm('disconnect', `${name}:${peer}`), drbdadm('connect', `${name}:${peer}`)),
        effect: 'resyncs the out-of-sync blocks, from the Primary if there is one',
        loses: 'what the other disk holds in these blocks',
        ...saveNodes(subject, 'here', connection),
      },
    ],
    ...(isFound && adviceAfterVerify(subject, connection, peerDevice)),
  };
}

function verify({ subject, peer, peerDevice }: Place): Finding {
  const progress = progressOf(peerDevice.statistics);
  return {
    id: 'verify',
    weight: Weight.Working,
    title: `verify with ${peer}`,
    meaning: `Online verify is comparing the disks${ofVolume(subject, peerDevice.volume)}, ${progress?.percent.toFixed(1) ?? '0.0'} % done. The device can be used meanwhile.`,
    steps: [],
  };
}

function aheadOrBehind({ subject, peer, peerDevice }: Place): Finding {
  const { info, statistics, volume } = peerDevice;
  const isAhead = info.replication === ReplicationState.Ahead;
  const [writer, other] = isAhead ? [subject.host, peer] : [peer, subject.host];
  const own = subject.resource.devices.find((device) => device.volume === volume)?.info.disk;
  const isConsistent = (isAhead ? info.disk : own) !== DiskState.Inconsistent;
  return {
    id: isAhead ? 'ahead' : 'behind',
    weight: Weight.Degraded,
    title: isAhead ? `ahead of ${peer}` : `behind ${peer}`,
    shared: `${writer} is ahead of ${other}${ofVolume(subject, volume)}`,
    since: lastLine(subject.events, changed('repl', { to: ['Ahead', 'Behind'] }), { peer, volume })?.at,
    meaning:
      `The link did not keep up, so ${writer} writes without sending the data to ${other} (on-congestion pull-ahead): ` +
      `${sizeText(statistics?.outOfSync ?? 0)} are out of sync${ofVolume(subject, volume)}. A resync starts by itself when the writes slow down, unless it is paused.`,
    data: isConsistent
      ? `${other} has consistent, older data. The newer writes are lost if ${writer} fails for good.`
      : `${other} is Inconsistent, because its last resync did not finish. It cannot take over.`,
    steps: [],
  };
}

function examine(subject: Case, connection: ConnectionSnapshot): readonly Finding[] {
  return connection.peerDevices.flatMap((peerDevice) => {
    const { info, statistics, volume } = peerDevice;
    const isTarget = fetching.includes(info.replication);
    const place = { subject, peer: peerName(connection), peerDevice, isTarget };
    if (syncing.includes(info.replication)) return [resync(place)];
    if (info.replication >= ReplicationState.Ahead) return [aheadOrBehind(place)];
    if (verifying.includes(info.replication)) return [verify(place)];
    const own = subject.resource.devices.find((device) => device.volume === volume)?.info.disk;
    const bothGood = own === DiskState.UpToDate && info.disk === DiskState.UpToDate;
    const differs = (statistics?.outOfSync ?? 0) > 0 && info.replication === ReplicationState.Established;
    return bothGood && differs ? [different(place, connection)] : [];
  });
}

export const resyncFindings = (subject: Case): readonly Finding[] =>
  subject.resource.connections.flatMap((connection) => examine(subject, connection));
