/** The result of a scrub: as JSON, in words, and as an exit code. */
import { listed, type Step, volumeName } from '../diagnosis/finding';
import { sizeText } from '../diagnosis/quantities';
import { blocksText, verdictText } from '../diagnosis/scrub-findings';
import { blocksIn, type Damage, type Range, type ReadError } from '../host-files/scrub/findings';
import { type Subject } from '../command/subject';

/** 1 is that of every error. */
const EXIT_CODES = { clean: 0, repaired: 0, failed: 1, damaged: 2, incomplete: 3 } as const;
/** Ranges that are listed in words. */
const MOST_LISTED = 20;

export interface VolumeReport {
  readonly volume: number;
  readonly size: number;
  /** Of each disk, by this command. */
  bytesCompared: number;
  compared: readonly string[];
  missing: readonly string[];
  repaired: readonly Damage[];
  readErrors: readonly ReadError[];
  /** Left, also from earlier scrubs. */
  damaged: readonly Damage[];
  busyBlocks: number;
  commands: readonly Pick<Step, 'where' | 'first' | 'command' | 'effect'>[];
}

export interface Report {
  readonly resource: string;
  /** Absent if it has failed before it began. */
  readonly host?: string;
  readonly result: keyof typeof EXIT_CODES;
  readonly error?: string;
  /** The archive of what was overwritten. */
  readonly saved?: string;
  readonly volumes: readonly VolumeReport[];
}

export const exitCodeOf = ({ result }: Report): number => EXIT_CODES[result];

export function resultOf(volumes: readonly VolumeReport[]): Report['result'] {
  const has = (...lists: readonly ('damaged' | 'missing' | 'repaired' | 'readErrors')[]): boolean =>
    volumes.some((volume) => lists.some((list) => volume[list].length > 0));
  if (has('damaged')) return 'damaged';
  if (has('missing')) return 'incomplete';
  return has('repaired', 'readErrors') ? 'repaired' : 'clean';
}

function rangeLines<Item extends Range>(items: readonly Item[], textOf: (item: Item) => string): string[] {
  const more = items.length - MOST_LISTED;
  return [
    ...items.slice(0, MOST_LISTED).map((item) => `  ${item.offset}+${item.length}: ${textOf(item)}`),
    ...(more > 0 ? [`  and ${more} more ranges, which --json lists`] : []),
  ];
}

function volumeLines(subject: Subject, report: VolumeReport, isWhole: boolean): string[] {
  const { bytesCompared, compared, missing, repaired, readErrors, damaged, busyBlocks, commands } = report;
  const isClean = isWhole && repaired.length + readErrors.length + damaged.length === 0;
  const what = `compared ${sizeText(bytesCompared / 512)} on ${listed(compared)}${isClean ? ': no damage' : ''}`;
  const section = (head: string, lines: readonly string[]): string[] =>
    lines.length > 0 ? [head, ...lines] : [];
  return [
    ...(bytesCompared > 0 ? [`${volumeName(subject, report)}: ${what}.`] : []),
    ...(missing.length > 0 ? [`NOT COMPARED, or only in part: ${listed(missing)}. See 'drbdadm why'.`] : []),
    ...(busyBlocks > 0 ? [`Left out, because they were being written: ${blocksText(busyBlocks)}.`] : []),
    ...section(
      'Read errors, repaired from a peer:',
      rangeLines(
        readErrors,
        ({ host }) =>
          `within this range on ${host}, whose log names the blocks; look at the health of that disk`,
      ),
    ),
    ...section(
      `Repaired ${blocksText(blocksIn(repaired))} (offset+length in bytes):`,
      rangeLines(repaired, verdictText),
    ),
    ...section(
      `DAMAGED, and not repaired: ${blocksText(blocksIn(damaged))} of ${volumeName(subject, report)} (offset+length in bytes):`,
      rangeLines(damaged, verdictText),
    ),
    ...commands.flatMap(({ where, first, command, effect }) => [
      `${where === undefined ? 'Here' : `On ${where}`}: ${command}`,
      `  ${effect}${first === undefined ? '' : `. First ${first}`}`,
    ]),
  ];
}

export const reportLines = (subject: Subject, { volumes, saved, result }: Report): string[] => [
  ...volumes.flatMap((volume) => volumeLines(subject, volume, result !== 'failed')),
  ...(saved === undefined ? [] : [`What was overwritten is in ${saved}.`]),
];
