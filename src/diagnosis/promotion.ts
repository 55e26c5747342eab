/** A `primary` that was refused, as long as the cause is there. */
import { type JournalRequest } from '../contract/journal';
import { type ConnectionSnapshot } from '../contract/snapshot';
import { StateCode, stateCodeText } from '../contract/codes';
import { DiskState, Role } from '../contract/states';
import { type Case, type Finding, askCluster, isConnected, peerName, type Step, Weight } from './finding';
import {
  anyOf,
  changed,
  CONNECTED,
  isLater,
  isRecent,
  lastLine,
  lastRequest,
  LOST,
  PEER_DEMOTED,
  PROMOTED,
  sinceDown,
} from './history';
import { goodPeers } from './hanging-io';
import { drbdadm } from './commands';

/** Who said no, by name. */
const DECLINED = /^Declined by peer (\S+)/m;

const OTHER_CHANGE = anyOf(PEER_DEMOTED, LOST, CONNECTED);
const DATA_CHANGE = anyOf(changed('disk'), changed('pdsk'), changed('quorum'));

/** Lost peers that have to be fenced before this host may become Primary. */
export const unfencedPeers = ({ resource }: Case): readonly ConnectionSnapshot[] =>
  resource.connections.filter(
    (connection) =>
      !isConnected(connection) &&
      connection.options.fencing !== 'dont-care' &&
      connection.peerDevices.some(({ info }) => info.disk > DiskState.Outdated),
  );

const lacksData = (subject: Case): boolean =>
  subject.resource.devices.some(
    (one) => one.info.disk !== DiskState.UpToDate && goodPeers(subject, one.volume).length === 0,
  );
const lacksQuorum = ({ resource }: Case): boolean => resource.devices.some((one) => !one.info.hasQuorum);

/** This host's states showed no obstacle, and have not changed since: the UUIDs or the quorum of its peers were the cause. */
function isRefusedForPeers(subject: Case, refused: JournalRequest): boolean {
  const { events, resource, at } = subject;
  if (refused.code !== StateCode.NoUpToDateDisk && refused.code !== StateCode.NoQuorum) return false;
  if (lacksData(subject) || lacksQuorum(subject)) return false;
  if (resource.devices.every((one) => one.info.disk === DiskState.UpToDate)) return false;
  return isRecent(refused, at) && isLater(events, refused, lastLine(events, DATA_CHANGE));
}

function stillHolds(subject: Case, refused: JournalRequest): boolean {
  const { events, resource, at } = subject;
  if (!isLater(events, refused, lastLine(events, PROMOTED))) return false;
  switch (refused.code) {
    case StateCode.NoUpToDateDisk:
      return lacksData(subject) || isRefusedForPeers(subject, refused);
    case StateCode.NoQuorum:
      return lacksQuorum(subject) || isRefusedForPeers(subject, refused);
    case StateCode.PrimaryNop:
      return unfencedPeers(subject).length > 0;
    case StateCode.DeviceInUse:
      return resource.info.failIo;
    default:
      // A request that was not understood is no state of the resource.
      if (refused.code > 0) return false;
      // The cause is on another host, and need not be a fault at all.
      return isRecent(refused, at) && isLater(events, refused, lastLine(events, OTHER_CHANGE));
  }
}

function wayOut(
  subject: Case,
  refused: JournalRequest,
): { readonly now: string; readonly steps: readonly Step[] } {
  const { code, infoTexts } = refused;
  const { name, connections } = subject.resource;
  const rival = connections.find(({ info }) => info.role === Role.Primary);
  const take = { command: drbdadm('primary', name), effect: 'tries again; overwrites nothing' };
  if (rival !== undefined)
    return {
      now: `${peerName(rival)} is Primary, and only one host may be.`,
      steps: [
        {
          where: peerName(rival),
          command: drbdadm('secondary', name),
          effect: 'demotes that host, once nothing uses the device there (unmount it first); nothing is lost',
        },
        take,
      ],
    };
  const decliner = DECLINED.exec(infoTexts.join('\n'))?.[1];
  if (decliner !== undefined)
    return {
      now: '',
      steps: [
        {
          where: decliner,
          command: drbdadm('why', name),
          effect:
            'shows why that host declined, such as a program that reads the device there; changes nothing',
        },
        take,
      ],
    };
  const lost = unfencedPeers(subject).map(peerName);
  if (code === StateCode.PrimaryNop)
    return {
      now: `The fence-peer handler has not confirmed the fencing of ${lost.join(' and ')}.`,
      steps: [
        ...lost.map((where) => ({
          where,
          command: drbdadm('adjust', name),
          effect: 'connects that host again; then this host may become Primary',
        })),
        askCluster(subject),
      ],
    };
  if (isRefusedForPeers(subject, refused))
    return {
      now: 'This host has no UpToDate disk, so it depends on the disks of its peers.',
      steps: [askCluster(subject)],
    };
  if (code === StateCode.NoUpToDateDisk)
    return { now: 'A promotion needs UpToDate data: solve the problem of the disk first.', steps: [] };
  return { now: '', steps: [take] };
}

export function promotionFindings(subject: Case): readonly Finding[] {
  const { events, resource } = subject;
  if (resource.info.role === Role.Primary) return [];
  const refused = lastRequest(sinceDown(events), ['primary'], false);
  if (refused === undefined || !stillHolds(subject, refused)) return [];
  const { now, steps } = wayOut(subject, refused);
  const reason = stateCodeText(refused.code) ?? `error ${refused.code}`;
  const more = refused.infoTexts.join(' ').trim();
  return [
    {
      id: 'promotion-refused',
      weight: Weight.Note,
      title: 'promotion refused',
      since: refused.at,
      meaning:
        `This host could not become Primary: ${reason}${more === '' ? '' : ` (${more})`}. ${now}`.trimEnd(),
      steps,
    },
  ];
}
