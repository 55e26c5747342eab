/** What `udrbd scrub` has found on this node and not seen repaired, and the commands that repair it. */
import { Role } from '../contract/states';
import { blocksIn, covering, type Damage, type Range, union } from '../scrub/findings';
import { udrbd } from './commands';
import {
  type Case,
  type Finding,
  listed,
  ofVolume,
  peerName,
  type Step,
  volumeName,
  Weight,
} from './finding';

type Place = Pick<Case, 'host' | 'resource'>;

/** Ranges that a command names at most. */
const MOST_NAMED = 8;

export const blocksText = (count: number): string => `${count} block${count === 1 ? '' : 's'}`;
const rangesWord = (ranges: readonly Range[]): string =>
  covering(ranges, MOST_NAMED)
    .map(({ offset, length }) => `${offset}+${length}`)
    .join(',');

/** `wrong on beta; alpha and gamma agree`. */
export function verdictText({ groups, wrong, wasWrong }: Damage): string {
  const right = groups.flat().filter((host) => !wrong.includes(host));
  const earlier =
    wasWrong === undefined
      ? ''
      : `; it was wrong on ${listed(wasWrong)} before, and a resync may have copied that`;
  if (wrong.length === 0) return `no majority: ${groups.map(listed).join(' against ')}${earlier}`;
  return `wrong on ${listed(wrong)}; ${listed(right)} ${right.length === 1 ? 'was chosen' : 'agree'}`;
}

/** Any node repairs its own disk. Those of others get only the writes of a Primary. */
function placeToRepair({ host, resource }: Place, wrong: readonly string[]): string {
  if (resource.info.role === Role.Primary) return host;
  const primary = resource.connections.find(({ info }) => info.role === Role.Primary);
  const [only] = wrong.length === 1 ? wrong : [];
  if (only === host) return host;
  return primary === undefined ? (only ?? host) : peerName(primary);
}

export function repairSteps(place: Place, volume: number, damaged: readonly Damage[]): Step[] {
  const name = volumeName(place, { volume });
  const command = (ranges: readonly Damage[], ...flags: readonly string[]): string =>
    udrbd('scrub', name, ...flags, '--only', rangesWord(ranges));
  const at = (wrong: readonly string[]): Pick<Step, 'where'> =>
    placeToRepair(place, wrong) === place.host ? {} : { where: placeToRepair(place, wrong) };
  const decided = damaged.filter(({ wrong }) => wrong.length > 0);
  const open = damaged.filter(({ wrong }) => wrong.length === 0);
  const hosts = union(...open.flatMap(({ groups }) => groups));
  const steps: Step[] = [
    ...(decided.length === 0 ? [] : [decided]).map((ranges) => ({
      ...at(union(...ranges.map(({ wrong }) => wrong))),
      command: command(ranges, '--repair'),
      effect: 'rewrites the damaged blocks from the disks that agree, and saves their old data in a file',
    })),
    ...hosts.map((kept) => ({
      ...at(hosts.filter((host) => host !== kept)),
      command: command(open, '--repair', '--keep', kept),
      effect: `if ${kept} has the right data: copies them to the other disks, and saves their old data in a file`,
    })),
  ];
  if (steps.every(({ where }) => where === undefined)) return steps;
  return [
    ...steps,
    { command: command(damaged), effect: 'afterwards: sees the repair, and ends this finding' },
  ];
}

function unreadableRecord({ scrubProblem, resource }: Case): readonly Finding[] {
  if (scrubProblem === undefined) return [];
  return [
    {
      id: 'unreadable-scrub-record',
      weight: Weight.Degraded,
      title: 'scrub record unreadable',
      meaning: `What earlier scrubs on this node have found is unknown: ${scrubProblem}.`,
      data: 'There may be damaged blocks that are not reported.',
      steps: [
        {
          command: udrbd('scrub', resource.name),
          effect: 'compares all disks again, and writes a new record',
        },
      ],
    },
  ];
}

function damagedBlocks(subject: Case): readonly Finding[] {
  return (subject.scrub ?? []).flatMap(({ volume, damaged }) => {
    const [first] = damaged;
    if (first === undefined || !subject.resource.devices.some((one) => one.volume === volume)) return [];
    const wrong = union(...damaged.map((one) => one.wrong));
    const isOpen = damaged.some((one) => one.wrong.length === 0);
    const where = `${damaged.length === 1 ? 'at' : 'the first at'} byte ${first.offset}`;
    const data = [
      ...(wrong.length === 0 ? [] : [`The damage is on ${listed(wrong)}; the other disks agree.`]),
      ...(isOpen ? ['Where the disks have no majority, it is unknown which has the right data.'] : []),
      'All disks count as UpToDate: a damaged block can be read, and a resync can copy it.',
    ];
    return {
      id: 'damaged-blocks',
      weight: Weight.Degraded,
      title: wrong.length === 0 ? 'disks differ' : `damaged blocks on ${listed(wrong)}`,
      meaning: `'udrbd scrub' has found ${blocksText(blocksIn(damaged))}${ofVolume(subject, volume)} in which the disks differ, ${where}.`,
      data: data.join(' '),
      steps: repairSteps(subject, volume, damaged),
    };
  });
}

export const scrubFindings = (subject: Case): readonly Finding[] => [
  ...damagedBlocks(subject),
  ...unreadableRecord(subject),
];
