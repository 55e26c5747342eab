/** I/O that stands still or ends in errors, by its cause; and lost quorum. */
import { Role } from '../contract/states';
import { demoteStep, openerNames } from './demote';
import { isSuperseded } from './refusals';
import { askCluster, type Case, type Finding, type Step, Weight } from './finding';
import { changed, fencingEnded, lastLine } from './history';
import { drbdadm } from './commands';
import { missingPeers, quorumCause } from './lost-quorum';

const since = ({ events }: Case, cause: string): number | undefined =>
  lastLine(events, changed('susp-io', { to: [cause] }))?.at;

const bringBack = (subject: Case): readonly Step[] =>
  isSuperseded(subject)
    ? [demoteStep(subject)]
    : missingPeers(subject).map((peer) => ({
        where: peer,
        command: drbdadm('adjust', subject.resource.name),
        effect:
          'brings up and connects that host; I/O resumes once enough hosts are connected, unless another host has taken over',
      }));

const HANG = 'programs that use the device hang until then.';
const waits = (subject: Case): string =>
  isSuperseded(subject)
    ? `Another host has taken over and has newer data. Writes that wait here can never complete: they fail when this host is demoted, and ${HANG}`
    : `Reads and writes wait, and ${HANG} If another host has taken over meanwhile, which is unknown here, they will fail.`;

function quorum(subject: Case): Finding | undefined {
  const { resource } = subject;
  const { info } = resource;
  const lost = resource.devices.filter((device) => !device.info.hasQuorum);
  if (lost.length === 0 && !info.suspQuorum) return undefined;
  const isPrimary = info.role === Role.Primary;
  return {
    id: 'quorum',
    weight: Weight.Broken,
    title: info.suspQuorum ? 'I/O suspended: no quorum' : 'no quorum',
    since: lastLine(subject.events, changed('quorum', { to: ['no'] }))?.at,
    meaning: quorumCause(subject),
    data: info.suspQuorum
      ? waits(subject)
      : isPrimary
        ? 'Reads and writes end in errors (on-no-quorum io-error).'
        : 'This host cannot become Primary.',
    steps: [...bringBack(subject), askCluster(subject)],
  };
}

function byUser(subject: Case): Finding {
  const { name, info } = subject.resource;
  // resume-io lifts every kind of suspension, also those that protect the data.
  const isOnlyCause = !info.suspFencing && !info.suspNoData && !info.suspQuorum;
  return {
    id: 'suspended-user',
    weight: Weight.Broken,
    title: 'I/O suspended: by a user',
    since: since(subject, 'user'),
    meaning: "'suspend-io' was run on this host.",
    data: `Reads and writes wait and are not lost; ${HANG}`,
    steps: isOnlyCause
      ? [{ command: drbdadm('resume-io', name), effect: 'resumes I/O; nothing is lost' }]
      : [askCluster(subject)],
  };
}

function noData(subject: Case): Finding {
  const { name, devices } = subject.resource;
  return {
    id: 'suspended-no-data',
    weight: Weight.Broken,
    title: 'I/O suspended: no data',
    since: since(subject, 'no-disk'),
    meaning: 'Neither this host nor a connected peer has an UpToDate disk.',
    data: waits(subject),
    steps: [
      ...devices
        .filter((device) => device.disk === undefined && device.info.intentionalDiskless !== true)
        .map(({ volume }) => ({
          command: drbdadm('attach', `${name}/${volume}`),
          effect: 'attaches the local disk again; I/O resumes if the disk has the current data',
        })),
      ...bringBack(subject),
      askCluster(subject),
    ],
  };
}

function fencing(subject: Case): Finding {
  const handler = lastLine(subject.events, fencingEnded());
  return {
    id: 'suspended-fencing',
    weight: Weight.Broken,
    title: 'I/O suspended: fencing',
    since: since(subject, 'fencing'),
    meaning:
      `A peer was lost, and the fence-peer handler has not confirmed that the peer is fenced: the handler is still running, or has failed` +
      `${handler === undefined ? '' : ` ("${handler.text}")`}.`,
    data: waits(subject),
    steps: [...bringBack(subject), askCluster(subject)],
  };
}

const failing = (subject: Case): Finding => ({
  id: 'io-fails',
  weight: Weight.Broken,
  title: 'I/O fails: demoted by force',
  meaning: `This host was demoted while ${openerNames(subject)} had the device open. All I/O fails, and it cannot become Primary, until that program is stopped or the file system is unmounted.`,
  steps: [],
});

export function suspensionFindings(subject: Case): readonly Finding[] {
  const { info } = subject.resource;
  return [
    quorum(subject),
    info.failIo ? failing(subject) : undefined,
    info.suspUser ? byUser(subject) : undefined,
    info.suspNoData ? noData(subject) : undefined,
    info.suspFencing ? fencing(subject) : undefined,
  ].filter((finding) => finding !== undefined);
}
