/** What `udrbd scrub` has found on any node and not seen repaired. */
import { blocksIn, type Damage, isCopied, isLost, isOpen, union } from '../host-files/scrub/findings';
import { udrbd } from './commands';
import { type Case, type Finding, listed, ofVolume, Weight } from './finding';
import { repairSteps } from './repair-steps';

export const blocksText = (count: number): string => `${count} block${count === 1 ? '' : 's'}`;

/** `wrong on beta; alpha and gamma agree`. */
export function verdictText({ groups, wrong, wasWrong, kept, unreadable = [], copiedFrom }: Damage): string {
  if (copiedFrom !== undefined)
    return wasWrong === undefined
      ? `the disks differed, and all have now what ${listed(copiedFrom)} had; a resync may have copied the wrong side`
      : `it was wrong on ${listed(copiedFrom)}, and has been copied to every disk`;
  const right = groups.flat().filter((host) => !wrong.includes(host));
  const differing = wrong.filter((host) => !unreadable.includes(host));
  const isTie = wrong.length === 0 && groups.length > 0;
  const parts = [
    unreadable.length > 0 && `unreadable on ${listed(unreadable)}`,
    groups.length === 0 && 'no disk has a copy',
    isTie && `no majority: ${groups.map(listed).join(' against ')}`,
    isTie &&
      !wasWrong &&
      (groups[0]?.length ?? 0) > (groups[1]?.length ?? Infinity) &&
      'a disk that is missing, or was filled from another one since the last clean scrub, decides nothing',
    isTie && wasWrong && `it was wrong on ${listed(wasWrong)} before, and a resync may have copied that`,
    isTie && kept !== undefined && `${kept} was chosen, but nothing is overwritten yet`,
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
    const [isAllLost, isAllCopied] = [damaged.every(isLost), damaged.every(isCopied)];
    const where = `${damaged.length === 1 ? 'at' : 'the first at'} byte ${first.offset}`;
    const data = [
      wrong.length > 0 && `The damage was found on ${listed(wrong)}; the other disks agreed then.`,
      damaged.some(isOpen) && 'Where the disks have no majority, it is unknown which has the right data.',
      damaged.some(isCopied) &&
        'Where one copy has replaced the others, reads return it, and no repair can bring another back: check what is stored there, and restore it from a backup. A write ends the finding.',
      damaged.some(isLost) && 'Reads of the blocks that no disk has fail until they are written.',
      damaged.some(isOpen) &&
        'There a damaged block can be read, and any resync can copy it, also that after a crash.',
      wrong.length > 0 &&
        'A block that the majority has found wrong is read from a peer, unless its host runs the kernel module.',
    ].filter((sentence) => sentence !== false);
    const [title, what] = isAllLost
      ? ['lost blocks', 'that no disk can read']
      : isAllCopied
        ? ['damage on every disk', 'whose damage may be on every disk now']
        : [
            wrong.length === 0 ? 'disks differ' : `damaged blocks on ${listed(wrong)}`,
            'in which the disks differ',
          ];
    return {
      id: 'damaged-blocks',
      weight: Weight.Degraded,
      title,
      meaning: `'udrbd scrub' has found ${blocksText(blocksIn(damaged))}${ofVolume(subject, volume)} ${what}, ${where}.`,
      data: data.join(' '),
      steps: repairSteps(subject, volume, damaged),
    };
  });
}

export const scrubFindings = (subject: Case): readonly Finding[] => [
  ...damagedBlocks(subject),
  ...unreadableRecord(subject),
];
