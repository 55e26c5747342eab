/** A peer that this host does not try to reach, or does not get to. */
import { isExclusive } from '../contract/quorum';
import { type ConnectionRefusal } from '../contract/refusals';
import { type ConnectionSnapshot } from '../contract/snapshot';
import { ConnectionState, connectionStateName, DiskState, Role } from '../contract/states';
import { shellWord } from '../program/shell';
import { drbdadm, inTurn, onConnection } from './commands';
import { demoteStep, isOpen, openerNames, stopReaders } from './demote';
import {
  askCluster,
  type Case,
  changedHere,
  type Finding,
  isConnected,
  peerName,
  type Step,
  Weight,
} from './finding';
import {
  changed,
  CONNECTED,
  happened,
  isLater,
  lastLine,
  lastRequest,
  LOST,
  PEER_DEMOTED,
  sinceDown,
  tells,
  type Wanted,
} from './history';
import { shrinkAccount } from './missed-shrink';
import { clock, sizeText } from './quantities';
import { connectionRefusalWords } from './refusal-words';
import { connectionRefusal } from './refusals';
import { loneSurvivor } from './stored-votes';

const DISCONNECTED_HERE = changed('conn', { to: ['Disconnecting'], cause: 'disconnect' });
/** The peer took the connection, and ended it before both had agreed. */
const TURNED_AWAY = changed('conn', { from: 'Connecting', to: ['NetworkFailure', 'BrokenPipe', 'TearDown'] });
const NO_FEATURES = happened('handshake-timeout');

/** What each side may have that the other one lacks. */
function apart(subject: Case, connection: ConnectionSnapshot): string {
  const { events, resource } = subject;
  const sectors = changedHere(connection);
  const peer = peerName(connection);
  if (connection.peerDevices.every(({ info }) => info.intentionalDiskless === true))
    return `${peer} has no disk of its own.`;
  const here =
    sectors === 0
      ? `This host has no out-of-sync blocks for ${peer}.`
      : `${sizeText(sectors)} here may differ from ${peer}.`;
  const wasPrimary = tells(lastLine(events, LOST, { peer: connection.name }), PEER_DEMOTED);
  if (!wasPrimary) return `${here} Whether ${peer} has newer data is unknown until they are connected.`;
  const was = `${peer} was Primary when the connection ended`;
  const successor = primaryInReach(subject);
  if (successor === undefined)
    return `${here} ${was}, and may have newer data. Promoting this host now risks a split brain.`;
  const serves = `${successor} is Primary now, and serves ${resource.name}.`;
  return isShutOut(subject, connection)
    ? `${here} ${was}. ${serves} ${peer} cannot write meanwhile, and is resynced when it returns.`
    : `${here} ${was}, and may have newer data. ${serves}`;
}

function primaryInReach({ host, resource }: Case): string | undefined {
  if (resource.info.role === Role.Primary) return host;
  const primary = resource.connections.find((one) => isConnected(one) && one.info.role === Role.Primary);
  return primary && peerName(primary);
}

/** This side has the quorum that only one side can have, or the peer was fenced. */
function isShutOut({ resource }: Case, { options, peerDevices }: ConnectionSnapshot): boolean {
  const isOnlySide = isExclusive(resource.options.quorum ?? 'off', resource.connections.length + 1);
  const isFenced =
    (options.fencing ?? 'dont-care') !== 'dont-care' &&
    peerDevices.every(({ info }) => info.disk === DiskState.Outdated);
  return isFenced || (isOnlySide && resource.devices.every(({ info }) => info.hasQuorum));
}

export const applyStep = (name: string, peer: string): Step => ({
  command: `udrbd apply ${shellWord(name)}`,
  effect: `sets ${peer} up anew if it was reinstalled, with all its resources and certificates; shows its plan and asks first`,
});

const askThere = (subject: Case, where: string): Step => ({
  where,
  command: drbdadm('why', subject.resource.name),
  effect: 'shows the state as that host sees it; changes nothing',
});

export const connectStep = ({ resource }: Case, connection: ConnectionSnapshot): Step => ({
  command: onConnection(resource.name, connection, 'connect'),
  effect: 'connects; out-of-sync blocks are resynced from the newer data',
});

function stepsAfter(
  subject: Case,
  connection: ConnectionSnapshot,
  refusal: ConnectionRefusal,
): readonly Step[] {
  const peer = peerName(connection);
  const isAlone = connection.info.connection === ConnectionState.StandAlone;
  const connect = isAlone ? [connectStep(subject, connection)] : [];
  const adjust = {
    command: drbdadm('adjust', subject.resource.name),
    effect: 'applies the configuration and connects again',
  };
  const { first } = connectionRefusalWords(refusal, subject.host, peer);
  if (first !== undefined) return [{ where: 'both hosts', first, ...adjust }];
  switch (refusal.kind) {
    case 'primary-is-older': {
      const demote = demoteStep(subject);
      const command = inTurn(demote.command, ...connect.map((step) => step.command));
      const effect = `${demote.effect}${isOpen(subject) ? '. This host then' : ', and'} resyncs the newer data from ${peer}`;
      return [
        { ...demote, command, effect },
        { where: peer, ...adjust },
      ];
    }
    case 'held-open':
      return [
        { first: stopReaders(subject), ...adjust },
        { where: peer, ...adjust },
      ];
    case 'disk-set-back':
      return [
        askCluster(subject),
        {
          first:
            'start the other hosts that have a disk. Go on only if one of them runs and has the data that you want',
          command: inTurn(
            drbdadm('disconnect', subject.resource.name),
            drbdadm('invalidate', subject.resource.name),
            drbdadm('connect', subject.resource.name),
          ),
          effect: `resyncs all data of this host from the others`,
          loses: 'what was written on this host since it was restored',
        },
      ];
    case 'refused-by-peer':
      return [
        askThere(subject, peer),
        askCluster(subject),
        { where: `${subject.host}, once the other host is ready`, ...adjust },
      ];
    case 'not-exposed-data':
    case 'peer-lacks-writes':
    case 'behind-lost-primary':
    case 'two-primaries':
      return [askCluster(subject)];
    default:
      return [...connect, askThere(subject, peer)];
  }
}

/** The node keeps trying, but these last until somebody changes one of the two. */
const MISCONFIGURED: readonly ConnectionRefusal['kind'][] = [
  'wrong-secret',
  'authentication-setup',
  'setting',
  'protocol-version',
  'drbd84',
  'client-has-disk',
];

function whoRefuses({ kind }: ConnectionRefusal, peer: string): string {
  if (kind === 'cannot-listen') return `${peer} cannot reach this host`;
  return kind === 'peer-fault'
    ? 'This host ended the connection'
    : `${peer} answers, but the connection is refused`;
}

function refused(subject: Case, connection: ConnectionSnapshot, refusal: ConnectionRefusal): Finding {
  const peer = peerName(connection);
  const shrink = shrinkAccount(subject, connection);
  const { title, words: cause } = shrink ?? connectionRefusalWords(refusal, subject.host, peer);
  const words = refusal.kind === 'held-open' ? `${cause}. It is open in ${openerNames(subject)}` : cause;
  const common = {
    weight: Weight.Degraded,
    data: apart(subject, connection),
    steps: shrink?.steps ?? stepsAfter(subject, connection, refusal),
  };
  const since = (wanted: Wanted): number | undefined =>
    lastLine(subject.events, wanted, { peer: connection.name })?.at;
  if (refusal.kind === 'congestion')
    return {
      ...common,
      id: 'congested',
      title: `disconnected from ${peer} by congestion`,
      since: since(LOST),
      meaning: `This host ended the connection: ${words}. It does not try again (StandAlone).`,
      steps: [connectStep(subject, connection)],
    };
  const isMisconfigured = MISCONFIGURED.includes(refusal.kind);
  if (connection.info.connection !== ConnectionState.StandAlone)
    return {
      ...common,
      id: isMisconfigured ? 'refused' : 'waiting-for-peer',
      title: title ?? (isMisconfigured ? `${peer} refused` : `waits for ${peer}`),
      since: since(LOST) ?? since(TURNED_AWAY),
      meaning: `${whoRefuses(refusal, peer)}: ${words}. This host keeps trying to connect.`,
    };
  return {
    ...common,
    id: refusal.kind === 'refused-by-peer' ? 'refused-there' : 'refused',
    title: title ?? `${peer} refused`,
    since: since(changed('conn', { to: ['StandAlone'] })),
    meaning: `This host and ${peer} could not connect: ${words}. This host does not try again (StandAlone).`,
  };
}

function standAlone(subject: Case, connection: ConnectionSnapshot): Finding {
  const { events } = subject;
  const peer = peerName(connection);
  const last = (wanted: Wanted): ReturnType<typeof lastLine> =>
    lastLine(events, wanted, { peer: connection.name });
  const asked = last(DISCONNECTED_HERE);
  const isWanted =
    isLater(events, asked, last(CONNECTED)) &&
    isLater(events, asked, lastRequest(events, ['connect'], true, connection.peerNodeId));
  return {
    id: isWanted ? 'disconnected' : 'stand-alone',
    weight: Weight.Degraded,
    title: `disconnected from ${peer}`,
    since: last(changed('conn', { to: ['StandAlone'] }))?.at,
    meaning: isWanted
      ? `'disconnect' was run on this host, so it does not try to reach ${peer} any more (StandAlone).`
      : `This host does not try to reach ${peer} (StandAlone): 'connect' was not run, or the host gave up after an error.`,
    data: apart(subject, connection),
    steps: [connectStep(subject, connection)],
  };
}

export const addressesOf = ({ paths }: ConnectionSnapshot): string =>
  paths.map(({ remote }) => `${remote.host}:${remote.port}`).join(' and ') ||
  'any address: no path is configured';

/** Where this side's proxy runs, if the connection goes through one: its paths then end at that proxy, not at the peer. */
export const proxyHostOf = (
  { configured }: Pick<Case, 'configured'>,
  { peerNodeId }: ConnectionSnapshot,
): string | undefined => configured?.peers.find(({ nodeId }) => nodeId === peerNodeId)?.proxyOn;

function silence(subject: Case, connection: ConnectionSnapshot): string {
  const [peer, proxyHost] = [peerName(connection), proxyHostOf(subject, connection)];
  const at = `at ${addressesOf(connection)} (${connectionStateName(connection.info.connection)})`;
  const causes =
    'the resource is not up there, the resource was disconnected there, or the network blocks the connection.';
  return proxyHost === undefined
    ? `${peer} does not answer ${at}. That host is off, ${causes}`
    : `${peer} does not answer through the proxy on ${proxyHost}, which is ${at}. One of the two proxies does not run or lacks the connection, ${peer} is off, ${causes}`;
}

function proxySteps(subject: Case, connection: ConnectionSnapshot): readonly Step[] {
  const proxyHost = proxyHostOf(subject, connection);
  if (proxyHost === undefined) return [];
  const place = proxyHost === subject.host ? {} : { where: proxyHost };
  return [
    {
      ...place,
      command: drbdadm('proxy-up', subject.resource.name),
      effect: 'starts the proxy and gives it the connection, unless it has it',
    },
    {
      ...place,
      command: 'drbd-proxy-ctl show hconnections',
      effect: 'tells what the proxy waits for; changes nothing',
    },
  ];
}

/** Lines that come just before the end of a connection which this host has given up. */
const TIMEOUTS: readonly (readonly [Wanted, string])[] = [
  [happened('ping-timeout'), 'did not answer a ping within ping-timeout'],
  [happened('send-timeout'), 'took no more data, as when its disk hangs'],
  [happened('uuid-timeout'), 'did not confirm a new current UUID, as when its disk hangs'],
  [happened('request-timeout'), 'did not complete a request in time, as when its disk hangs'],
];

/** A sentence, if this host has dropped the peer. */
function whyDropped({ events }: Case, connection: ConnectionSnapshot): string {
  const about = { peer: connection.name };
  const lost = lastLine(events, LOST, about);
  const [connected, end] = [lastLine(events, CONNECTED, about), lost && events.lastIndexOf(lost)];
  const last = events
    .slice(0, end ?? 0)
    .findLast((one) => one.kind === 'line' && one.peer === connection.name);
  if (last?.kind !== 'line' || !isLater(events, last, connected)) return '';
  const [, words] = TIMEOUTS.find(([wanted]) => tells(last, wanted)) ?? [];
  return words === undefined ? '' : `This host dropped ${peerName(connection)}, which ${words}. `;
}

function waiting(subject: Case, connection: ConnectionSnapshot): Finding {
  const { resource, events } = subject;
  const about = { peer: connection.name };
  const peer = peerName(connection);
  // A proxy, too, closes sockets that it has taken.
  const turnedAway =
    proxyHostOf(subject, connection) === undefined ? lastLine(events, TURNED_AWAY, about) : undefined;
  const isSlow = isLater(events, lastLine(events, NO_FEATURES, about), lastLine(events, CONNECTED, about));
  const state = isSlow
    ? `${peer} accepts connections, but does not begin the handshake within four times this host's ping-timeout. Its daemon may hang, or its socket-check-timeout or ping-timeout is longer: give both hosts the same values.`
    : turnedAway !== undefined && isLater(events, turnedAway, lastLine(events, CONNECTED, about))
      ? `${peer} last answered at ${clock(turnedAway.at)}, but closed the connection during the handshake. Its log has the reason.`
      : silence(subject, connection);
  // A stored vote refuses a handshake without a word to this side.
  const vote = resource.devices.every(({ info }) => info.hasQuorum)
    ? ''
    : ` If ${peer} runs, it may also refuse this host because a missing disk has newer data: 'why' there says so.`;
  return {
    id: 'waiting-for-peer',
    weight: Weight.Degraded,
    title: `waits for ${peer}`,
    since: lastLine(events, LOST, about)?.at,
    meaning: `${whyDropped(subject, connection)}${state}${vote} This host keeps trying to connect.`,
    data: apart(subject, connection),
    steps: [
      ...proxySteps(subject, connection),
      askThere(subject, peer),
      {
        where: peer,
        command: drbdadm('adjust', resource.name),
        effect:
          'brings up and connects the resource there; out-of-sync blocks are resynced from the newer data',
      },
      ...(subject.configured?.isOfInit === true ? [applyStep(resource.name, peer)] : []),
    ],
  };
}

export function notConnected(subject: Case, connection: ConnectionSnapshot): Finding {
  const present = { ...subject, events: sinceDown(subject.events) };
  const refusal = connectionRefusal(subject, connection);
  const blank = refusal?.kind === 'behind-lost-primary' && loneSurvivor(present, connection, refusal.volume);
  if (refusal !== undefined) return blank || refused(present, connection, refusal);
  return connection.info.connection === ConnectionState.StandAlone
    ? standAlone(present, connection)
    : waiting(present, connection);
}
