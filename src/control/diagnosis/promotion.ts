/** A `primary` that was refused, and not made up for since. */
import { StateCode, stateCodeText } from '../contract/codes';
import { ConnectionState, DiskState, Role } from '../contract/states';
import { type Case, type Finding, askCluster, peerName, type Step, Weight } from './finding';
import { isLater, lastLine, lastRequest } from './history';
import { drbdadm } from './commands';

/** Who said no, by name. */
const DECLINED = /^Declined by peer (\S+)/m;

function wayOut(
  subject: Case,
  code: number,
  texts: string,
): { readonly now: string; readonly steps: readonly Step[] } {
  const { name, connections, devices } = subject.resource;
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
  const decliner = DECLINED.exec(texts)?.[1];
  if (decliner !== undefined)
    return {
      now: '',
      steps: [
        {
          where: decliner,
          command: drbdadm('why', name),
          effect: 'shows why that host declined, and which host is Primary; changes nothing',
        },
        take,
      ],
    };
  const lost = connections.filter(({ info }) => info.connection !== ConnectionState.Connected).map(peerName);
  if (code === StateCode.PrimaryNop && lost.length > 0)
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
  if (devices.some((device) => device.info.disk !== DiskState.UpToDate))
    return { now: 'A promotion needs UpToDate data: solve the problem of the disk first.', steps: [] };
  return { now: code === StateCode.NoUpToDateDisk ? 'The disk is UpToDate now.' : '', steps: [take] };
}

export function promotionFindings(subject: Case): readonly Finding[] {
  const { events, resource } = subject;
  if (resource.info.role === Role.Primary) return [];
  const refused = lastRequest(events, ['primary'], false);
  const made = lastLine(events, /role\( \w+ -> Primary \)/);
  if (refused === undefined || !isLater(events, refused, made)) return [];
  const { now, steps } = wayOut(subject, refused.code, refused.infoTexts.join('\n'));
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
