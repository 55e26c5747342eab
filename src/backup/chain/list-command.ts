/** `udrbd backup --list`: the points of a chain, from their descriptions and notes alone. */
import fs from 'node:fs';
import path from 'node:path';
import { clock, sizeText } from '../../diagnosis/quantities';
import { say } from '../../program/write-line';
import { SetupError } from '../../command/setup-error';
import { isDamage } from '../flaws';
import { noBackupIn } from '../restore/stored-backup';
import { SECTOR } from '../../command/subject';
import { UNFINISHED_RESTORE } from '../../diagnosis/unfinished-restore';
import { type Chain, chainAt } from './chain';
import { checkTimesOf } from './check-times';

/** As `--json` prints it. Times are in ISO 8601, sizes in bytes. Without a readable description only the first fields are there. */
interface ListedPoint {
  readonly point: string;
  readonly file: string;
  readonly state: 'good' | 'old' | 'damaged';
  readonly problems: readonly string[];
  readonly checked: string | null;
  readonly time?: string;
  readonly host?: string;
  readonly full?: boolean;
  readonly size?: number;
  readonly stored?: number;
}

function describe(chain: Chain, point: string): Omit<ListedPoint, 'point' | 'file' | 'checked'> {
  const { time, host, volumes } = chain.describe(point);
  const lengths = volumes.map(
    ({ volume }) => fs.statSync(chain.imageOf(point, volume), { throwIfNoEntry: false })?.size,
  );
  const problems = [
    chain.damageOf(point) ?? [],
    volumes.flatMap(({ volume, link, contents, warnings }, index) => [
      ...((lengths[index] ?? -1) < (link?.fileBytes ?? 0)
        ? [`${chain.imageOf(point, volume)} is missing or cut off`]
        : []),
      ...(contents.text === UNFINISHED_RESTORE ? [`volume ${volume} has ${UNFINISHED_RESTORE}`] : []),
      ...warnings,
    ]),
  ].flat();
  const state = problems.some(isDamage) ? 'damaged' : problems.length > 0 ? 'old' : 'good';
  const full = volumes.every(({ link }) => link?.isFull === true);
  const size = volumes.reduce((sum, volume) => sum + volume.size, 0);
  return {
    state,
    problems,
    time,
    host,
    full,
    size,
    stored: lengths.reduce((sum: number, one) => sum + (one ?? 0), 0),
  };
}

function pointsOf(chain: Chain): readonly ListedPoint[] {
  const times = checkTimesOf(chain);
  return chain.points().map((point) => {
    const time = times.get(point);
    const checked = time === undefined ? null : new Date(time).toISOString();
    const known = { point, file: path.join(chain.folder, `${point}.json`), checked };
    try {
      return { ...known, ...describe(chain, point) };
    } catch (error) {
      if (!(error instanceof SetupError)) throw error;
      return { ...known, state: 'damaged', problems: [error.message] };
    }
  });
}

function rowOf({
  point,
  time,
  host = '',
  full,
  size,
  stored,
  checked,
  state,
}: ListedPoint): readonly string[] {
  const when = (text: string | null | undefined): string => (text ? clock(Date.parse(text)) : '-');
  const amount = (bytes: number | undefined): string =>
    bytes === undefined ? '-' : sizeText(bytes / SECTOR);
  return [
    point,
    when(time),
    host,
    full === true ? 'full' : 'changes',
    amount(size),
    amount(stored),
    when(checked),
    state,
  ];
}

export function listChain(given: string, asJson: boolean): void {
  const chain = chainAt(given);
  if (chain === undefined) throw noBackupIn(given, 'is not the folder of a chain');
  const points = pointsOf(chain);
  for (const warning of chain.warnings()) say(2, `Warning: ${warning}`);
  if (asJson) return say(1, JSON.stringify(points, undefined, 2));
  const head = ['POINT', 'TIME', 'NODE', 'KIND', 'SIZE', 'STORED', 'LAST CHECK', 'STATE'];
  const rows = [head, ...points.map(rowOf)];
  const widths = head.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  for (const row of rows)
    say(
      1,
      row
        .map((cell, column) => cell.padEnd(widths[column] ?? 0))
        .join('  ')
        .trimEnd(),
    );
  for (const { point, problems } of points) for (const problem of problems) say(1, `${point}: ${problem}`);
}
