/** Plays random histories on managed clusters, and shortens those that break a promise. */
import { allLayouts } from '../explorer/layouts';
import { parseHistory } from '../history/parse-history';
import { type Finding, worstOf } from '../managed/finding';
import { playManaged } from '../managed/play-managed';
import { RandomStream } from '../world/random-stream';
import { drawDepartures } from './draw-departures';
import { drawHistory } from './draw-history';
import { drawInterruption } from './draw-interruption';
import { drawLastLink } from './draw-last-link';
import { drawSplit } from './draw-split';
import { type Limits, type Move, patternsWithin } from './patterns';
import { shortenHistory } from './shorten-history';
import { WORLDS } from './worlds';
import { mixWorlds } from './mix-worlds';
import { type World } from './world';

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
  /** Each history draws one of them. The last are the widest. */
  readonly limits: readonly Limits[];
  readonly hasShortFaults?: boolean;
  readonly splits?: boolean;
  /** Names in `WORLDS`. They take turns. */
  readonly worlds?: readonly string[] | undefined;
}

type NamedLayout = readonly [name: string, settings: readonly string[]];
const isSmall = ([, settings]: NamedLayout): boolean => settings.includes('hosts 3');

/** A history on three nodes takes a third of the time. Most findings have a diskless Primary. */
const turnsOf = (layout: NamedLayout): number =>
  (isSmall(layout) ? 4 : 1) * (layout[1].includes('manager a') ? 1 : 2);

/** A search begins with what finds most in the least time: so often, each pattern alone on each layout of three nodes. */
const PATTERN_ROUNDS = 5;

/** Interruptions are short, and get more turns. */
const SPLITS = [drawSplit, drawDepartures, drawInterruption, drawInterruption, drawLastLink];

interface Plan {
  readonly layout: NamedLayout | undefined;
  readonly pattern?: readonly Move[] | undefined;
}

function planOf({ layouts, limits, splits }: SearchOptions, index: number): Plan {
  if (splits === true) return { layout: [...layouts][index % layouts.size] };
  const small = [...layouts].filter(isSmall);
  const patterns = patternsWithin(limits.at(-1) ?? HEALS_WITHIN);
  const turn = Math.floor(index / small.length);
  if (turn < PATTERN_ROUNDS * patterns.length)
    return { layout: small[index % small.length], pattern: patterns[turn % patterns.length] };
  const turns = [...layouts].flatMap((one) => Array.from({ length: turnsOf(one) }, () => one));
  return { layout: turns[index % turns.length] };
}

/** `lines` follow the settings of the layout. */
export function drawInWorld(
  options: SearchOptions,
  name: string,
  random: RandomStream,
): {
  readonly layout: string;
  readonly lines: readonly string[];
  readonly findings: readonly Finding[];
  readonly world: World;
} {
  const layout = random.pick(WORLDS[name]?.layouts ?? [...options.layouts.keys()]);
  const { world, settings } = mixWorlds(name, options.worlds ?? [], layout, random);
  const ofWorld = ['promise data', ...settings];
  const seed = random.u32() * 2 ** 20 + random.below(2 ** 20);
  const { lines, findings } = drawHistory([...(allLayouts.get(layout) ?? []), ...ofWorld], seed, {
    ...random.pick(options.limits),
    world,
  });
  return { layout, lines: [...ofWorld, ...lines], findings, world };
}

/** In a world a cluster has to keep its data. Unless an administrator looks after it, whether it heals is only counted. */
function searchWorld(options: SearchOptions, name: string, random: RandomStream): Found | undefined {
  const { layout, lines, findings, world } = drawInWorld(options, name, random);
  const limits = allLayouts.get(layout)?.includes('careful') === true ? HEALS_WITHIN : LONG;
  const isByDesign = ({ kind }: Finding): boolean => world.tolerates?.includes(kind) === true;
  // Only an operator who gives up data ends a split brain.
  const isSplit = findings.some((one) => one.kind === 'split-brain' && isByDesign(one));
  const isTolerated = (finding: Finding): boolean =>
    (isCounted(finding, isSplit ? LONG : limits) && !finding.text.includes('Unrelated data')) ||
    isByDesign(finding);
  const worst = worstOf(findings.filter((one) => !isTolerated(one))) ?? worstOf(findings);
  return worst && { ...worst, layout, lines, isCounted: isTolerated(worst) };
}

/** History number `index` of a seed, if it has a finding. */
export function searchOne(options: SearchOptions, index: number): Found | undefined {
  const random = RandomStream.fromSeed(options.seed).split(`history ${index}`);
  const world = options.worlds?.[index % options.worlds.length];
  if (world !== undefined) return searchWorld(options, world, random);
  const { layout: [layout, settings] = ['', []], pattern } = planOf(options, index);
  const seed = random.u32() * 2 ** 20 + random.below(2 ** 20);
  const limits = (pattern && options.limits.at(-1)) ?? random.pick(options.limits);
  const draw = options.splits === true ? random.pick(SPLITS) : drawHistory;
  const { lines, findings, drawn } = draw(
    settings,
    seed,
    { ...limits, hasShortFaults: options.hasShortFaults === true },
    pattern,
  );
  const worst = worstOf(findings.filter((one) => !isCounted(one, drawn))) ?? worstOf(findings);
  return worst && { ...worst, layout, lines, isCounted: isCounted(worst, drawn) };
}

export function shortened(found: Found, settings: readonly string[], mostRuns: number): Found {
  let { text } = found;
  const fails = (lines: readonly string[]): boolean => {
    const { layout, steps } = parseHistory([...settings, ...lines].join(';'));
    const same = playManaged(layout, steps).findings.find(({ kind }) => kind === found.kind);
    text = same?.text ?? text;
    return same !== undefined;
  };
  const lines = shortenHistory(found.lines, fails, mostRuns);
  return { ...found, lines, text };
}
