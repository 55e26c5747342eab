/** Commands that were refused or had no effect, as long as the cause is there. */
import { StateCode } from '../contract/codes';
import { Role } from '../contract/states';
import { drbdadm } from './commands';
import { isOpen, openerNames } from './demote';
import { type Case, type Finding, isConnected, ofVolume, volumeName, Weight } from './finding';
import { lastRequest } from './history';
import { sizeLimitOf } from './missed-shrink';
import { deviceRefusalWords } from './refusal-words';
import { connectionRefusal, deviceRefusal } from './refusals';

function heldOpen(subject: Case): readonly Finding[] {
  const { resource, events, openers = [] } = subject;
  const refused = lastRequest(events, ['secondary', 'down'], false);
  if (refused?.code !== StateCode.DeviceInUse || resource.info.role !== Role.Primary) return [];
  if (!openers.some(({ since }) => since <= refused.at) || !isOpen(subject)) return [];
  return [
    {
      id: 'held-open',
      weight: Weight.Note,
      title: `'${refused.command}' was refused`,
      since: refused.at,
      meaning: [`The device is held open by ${openerNames(subject)}.`, ...(subject.mountHolders ?? [])].join(
        ' ',
      ),
      steps: [
        {
          first: 'stop that program, or unmount the file system',
          command: drbdadm(refused.command, resource.name),
          effect: 'tries again; loses nothing',
        },
      ],
    },
  ];
}

const notGrown = (subject: Case): readonly Finding[] =>
  subject.resource.devices.flatMap((device) => {
    const refusal = deviceRefusal(subject, device.volume);
    if (refusal?.kind !== 'resize-limited' && refusal?.kind !== 'meta-disk-too-small') return [];
    // After a shrink, "connect all hosts first" helps only with a host that is merely away: one that is back is refused, or has followed.
    const isAway = subject.resource.connections.some(
      (one) => !isConnected(one) && connectionRefusal(subject, one) === undefined,
    );
    if (refusal.kind === 'resize-limited' && refusal.absent && sizeLimitOf(device) > 0 && !isAway) return [];
    const first =
      refusal.kind === 'meta-disk-too-small'
        ? 'make the meta-disk larger on all hosts: it needs 32 KiB per GiB and peer, and 1 MiB more. One with an index cannot grow'
        : refusal.absent
          ? 'connect all hosts that have a disk, and make their disks larger'
          : 'make the disks of all hosts larger';
    return [
      {
        id: 'not-grown',
        weight: Weight.Note,
        title: `has not grown${ofVolume(subject, device.volume)}`,
        since: lastRequest(subject.events, ['resize'], true)?.at,
        meaning: deviceRefusalWords(refusal),
        steps: [
          {
            first,
            command: drbdadm('resize', volumeName(subject, device)),
            effect: 'grows the device; loses nothing',
          },
        ],
      },
    ];
  });

export const refusedCommandFindings = (subject: Case): readonly Finding[] => [
  ...heldOpen(subject),
  ...notGrown(subject),
];
