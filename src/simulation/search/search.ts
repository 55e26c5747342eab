/** Plays random histories on managed clusters, and shortens those that break a promise. */
import { parseHistory } from '../history/parse-history';
import { type Finding, worstOf } from '../managed/finding';
import { playManaged } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { drawHistory, type Limits } from './draw-history';
import { shortenHistory } from './shorten-history';

/** They cost time or copies, and no data: the search counts them, and does not fail. */
export function isCounted({ kind }: Finding, { isDataOnly }: SearchOptions): boolean {
  if (kind === 'needs-operator' || kind === 'split-brain') return isDataOnly === true;
  return kind === 'full-sync' || kind === 'unavailable' || kind === 'too-few-copies';
}

export interface Found extends Finding {
  readonly layout: string;
  /** To be played after the settings of the layout. */
  readonly lines: readonly string[];
}

export interface SearchOptions extends Limits {
  /** The settings of each, by name. They take turns. */
  readonly layouts: ReadonlyMap<string, readonly string[]>;
  readonly seed: number;
  /** A cluster that needs an operator, and has lost nothing, is only counted. */
  readonly isDataOnly?: boolean;
}

/** A history on three nodes takes a third of the time. */
const turnsOf = (settings: readonly string[]): number => (settings.includes('hosts 3') ? 4 : 1);

/** History number `index` of a seed, if it has a finding. */
export function searchOne(options: SearchOptions, index: number): Found | undefined {
  const turns = [...options.layouts].flatMap((one) => Array.from({ length: turnsOf(one[1]) }, () => one));
  const [layout, settings] = turns[index % turns.length] ?? ['', []];
  const random = RandomStream.fromSeed(options.seed).split(`history ${index}`);
  const { lines, findings } = drawHistory(settings, random.u32() * 2 ** 20 + random.below(2 ** 20), options);
  const worst = worstOf(findings.filter((one) => !isCounted(one, options))) ?? worstOf(findings);
  return worst && { ...worst, layout, lines };
}

export function shortened(found: Found, settings: readonly string[], mostRuns: number): Found {
  let { text } = found;
  const fails = (lines: readonly string[]): boolean => {
    const { managed, steps } = parseHistory([...settings, ...lines].join(';'));
    const same = managed && playManaged(managed, steps).findings.find(({ kind }) => kind === found.kind);
    text = same?.text ?? text;
    return same !== undefined;
  };
  const lines = shortenHistory(found.lines, fails, mostRuns);
  return { ...found, lines, text };
}
