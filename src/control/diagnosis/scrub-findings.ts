/** What `udrbd scrub` has found on any node and not seen repaired. */
import { blocksIn, type Damage, isLost, union } from '../scrub/findings';
import { udrbd } from './commands';
import { type Case, type Finding, listed, ofVolume, Weight } from './finding';
import { repairSteps } from './repair-steps';

export const blocksText = (count: number): string => `${count} block${count === 1 ? '' : 's'}`;

/** `wrong on beta; alpha and gamma agree`. */
export function verdictText({ groups, wrong, wasWrong, kept, unreadable = [] }: Damage): string {
  const right = groups.flat().filter((host) => !wrong.includes(host));
  const differing = wrong.filter((host) => !unreadable.includes(host));
  const isOpen = wrong.length === 0 && groups.length > 0;
  const parts = [
    unreadable.length > 0 && `unreadable on ${listed(unreadable)}`,
    groups.length === 0 && 'no disk has a copy',
    isOpen && `no majority: ${groups.map(listed).join(' against ')}`,
    isOpen && wasWrong && `it was wrong on ${listed(wasWrong)} before, and a resync may have copied that`,
    differing.length > 0 && `wrong on ${listed(differing)}`,
    wrong.length > 0 &&
      (kept === undefined
        ? `${listed(right)} ${right.length === 1 ? 'has it' : 'agree'}`
        : `${kept} was chosen`),
  ];
  return parts.filter((part) => typeof part === 'string').join('; ');
}

/** For the log. */
export function damageText(damaged: readonly Damage[]): string {
  const [first] = damaged;
  const example = first === undefined ? '' : `; at byte ${first.offset} ${verdictText(first)}`;
  return `scrub: ${blocksText(blocksIn(damaged))} damaged${example}`;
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
    const wrong = union(damaged.flatMap((one) => (one.kept === undefined ? one.wrong : [])));
    const isOpen = damaged.some((one) => !isLost(one) && (one.wrong.length === 0 || one.kept !== undefined));
    const isAllLost = damaged.every(isLost);
    const where = `${damaged.length === 1 ? 'at' : 'the first at'} byte ${first.offset}`;
    const data = [
      ...(wrong.length === 0 ? [] : [`The damage is on ${listed(wrong)}; the other disks agree.`]),
      ...(isOpen ? ['Where the disks have no majority, it is unknown which has the right data.'] : []),
      ...(damaged.some(isLost) ? ['Reads of the blocks that no disk has fail until they are written.'] : []),
      ...(isAllLost
        ? []
        : ['All disks count as UpToDate: a damaged block can be read, and a resync can copy it.']),
    ];
    return {
      id: 'damaged-blocks',
      weight: Weight.Degraded,
      title: isAllLost
        ? 'lost blocks'
        : wrong.length === 0
          ? 'disks differ'
          : `damaged blocks on ${listed(wrong)}`,
      meaning: `'udrbd scrub' has found ${blocksText(blocksIn(damaged))}${ofVolume(subject, volume)} ${isAllLost ? 'that no disk can read' : 'in which the disks differ'}, ${where}.`,
      data: data.join(' '),
      steps: repairSteps(subject, volume, damaged),
    };
  });
}

export const scrubFindings = (subject: Case): readonly Finding[] => [
  ...damagedBlocks(subject),
  ...unreadableRecord(subject),
];
