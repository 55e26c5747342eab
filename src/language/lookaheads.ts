/** Where a chevrotain parser keeps what decides its way. It offers these parts to no subclass. */
import { type Token } from './tokens';

interface Alternative {
  readonly GATE?: () => boolean;
}

/** Which way to take, or whether to take the only one. */
type Answer = number | boolean | undefined;

/** A function, a table by the number of the next token, or the number of the one token that begins the only way. */
export type Lookahead =
  | ((alternatives?: readonly Alternative[]) => Answer)
  | Readonly<Record<number, Answer>>
  | number;

const CACHES = ['orCache', 'optionCache', 'manyCache'] as const;

/** A decision within a rule: `MANY1` is occurrence 1 of `manyCache`. */
export interface Place {
  readonly cache: (typeof CACHES)[number];
  readonly occurrence: number;
}

/** Each cache goes by occurrence, then by the number of the rule. */
export interface ParserInternals extends Readonly<Record<Place['cache'], Lookahead[][]>> {
  selfAnalysisDone: boolean;
  readonly definedRulesNames: readonly string[];
  LA_FAST(distance: number): Token;
}

export function hasInternals(parser: object): parser is ParserInternals {
  return (
    'selfAnalysisDone' in parser &&
    ['definedRulesNames', ...CACHES].every((name) => Array.isArray(Reflect.get(parser, name))) &&
    'LA_FAST' in parser &&
    typeof parser.LA_FAST === 'function'
  );
}

/** What a decision of a rule says to the next token. */
export function answerAt(
  parser: ParserInternals,
  rule: number,
  { cache, occurrence }: Place,
  alternatives?: readonly Alternative[],
): Answer {
  const lookahead = parser[cache][occurrence]?.[rule];
  if (lookahead === undefined) throw new Error(`${parser.definedRulesNames[rule]} has no such decision`);
  if (typeof lookahead === 'function') return lookahead.call(parser, alternatives);
  const token = parser.LA_FAST(1).tokenTypeIdx;
  if (typeof lookahead === 'number') return token === lookahead;
  return cache === 'orCache' ? lookahead[token] : lookahead[token] === true;
}
