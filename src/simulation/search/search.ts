/** Plays random histories on managed clusters, and shortens those that break a promise. */
import { parseHistory } from '../history/parse-history';
import { type Finding, worstOf } from '../managed/finding';
import { playManaged } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { drawHistory, type Limits } from './draw-history';
import { shortenHistory } from './shorten-history';

/** Up to here a cluster has to heal by itself. Beyond, it only has to keep its data. */
export const HEALS_WITHIN: Limits = { faults: 2, operations: 1 };
const LONG: Limits = { faults: 6, operations: 5 };
/** Half of the time goes into long histories. */
export const DEFAULT_LIMITS = [HEALS_WITHIN, HEALS_WITHIN, LONG];

/** They cost time or copies, and no data: the search counts them, and does not fail. */
function isCounted({ kind }: Finding, { faults, operations }: Limits): boolean {
  if (kind === 'needs-operator' || kind === 'split-brain')
    return faults > HEALS_WITHIN.faults || operations > HEALS_WITHIN.operations;
  return kind === 'full-sync' || kind === 'unavailable' || kind === 'too-few-copies';
}

export interface Found extends Finding {
  readonly layout: string;
  /** To be played after the settings of the layout. */
  readonly lines: readonly string[];
  readonly isCounted: boolean;
}

export interface SearchOptions {
  /** The settings of each, by name. They take turns. */
  readonly layouts: ReadonlyMap<string, readonly string[]>;
  readonly seed: number;
  /** Each history draws one of them. */
  readonly limits: readonly Limits[];
}

/** A history on three nodes takes a third of the time. Most findings have a diskless Primary. */
const turnsOf = (settings: readonly string[]): number =>
  (settings.includes('hosts 3') ? 4 : 1) * (settings.includes('manager a') ? 1 : 2);

/** History number `index` of a seed, if it has a finding. */
export function searchOne(options: SearchOptions, index: number): Found | undefined {
  const turns = [...options.layouts].flatMap((one) => Array.from({ length: turnsOf(one[1]) }, () => one));
  const [layout, settings] = turns[index % turns.length] ?? ['', []];
  const random = RandomStream.fromSeed(options.seed).split(`history ${index}`);
  const seed = random.u32() * 2 ** 20 + random.below(2 ** 20);
  const { lines, findings, drawn } = drawHistory(settings, seed, random.pick(options.limits));
  const worst = worstOf(findings.filter((one) => !isCounted(one, drawn))) ?? worstOf(findings);
  return worst && { ...worst, layout, lines, isCounted: isCounted(worst, drawn) };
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
