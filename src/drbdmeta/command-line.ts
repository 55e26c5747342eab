/*
 * drbdmeta's options (metadata.md 8.1), scanned as GNU getopt_long does: options anywhere, long names abbreviated.
 */
import { type LongOption, scanOptions } from '../options/getopt-long';
import { parseNumber } from './number-text';
import { Refusal } from './refusal';

export type BitmapMode = 'automatic' | 'zeroout' | 'pwrite' | 'set-all' | 'skip';
export type OutputFormat = 'auto' | 'hex' | 'bin' | 'json';

export interface Options {
  force: boolean;
  quiet: boolean;
  verbose: number;
  ignoreSanityChecks: boolean;
  dryRun: boolean;
  json: boolean;
  nodeId?: number;
  peerMaxBioSize?: number;
  alStripes?: bigint;
  /** In units of 4 KiB, truncated. */
  alStripeSize4k?: bigint;
  initializeBitmap?: BitmapMode;
  /** As typed: it is checked later. */
  bitmapBlockSize?: { readonly text: string; readonly value: bigint };
  effectiveSize?: bigint;
  diskfulPeers?: number;
  /** Masks of the bitmap slots to keep, by their owners or by their numbers. */
  peers?: number;
  bitmapSlots?: number;
  maxPeers?: number;
  /** Of cbt-dump. */
  mode?: 'dirty' | 'zero';
  startOffset?: number;
  maxExtents?: number;
  dataDevice?: string;
  thinDump?: string;
  outputFormat?: OutputFormat;
  initialCurrentUuid?: string;
  consistent: boolean;
  uptodate: boolean;
  peersOutdated: boolean;
  rotateUuids: boolean;
  varLibDrbd?: string;
}

export interface CommandLine {
  readonly options: Options;
  readonly words: readonly string[];
  /** All arguments as getopt leaves them: options first. For the dump's header. */
  readonly reordered: readonly string[];
}

/** A broken command line: the message goes to standard error, the usage to standard output. */
export class UsageError extends Refusal {
  constructor(message: string) {
    super(20, message);
  }
}

type Setter = (options: Options, value: string) => void;
interface OptionRule {
  readonly short?: string;
  readonly argument: boolean;
  readonly set: Setter;
}

const BITMAP_MODES: readonly BitmapMode[] = ['automatic', 'zeroout', 'pwrite', 'set-all', 'skip'];
const OUTPUT_FORMATS: readonly OutputFormat[] = ['auto', 'hex', 'bin', 'json'];

function flag(set: (options: Options) => void, short?: string): OptionRule {
  return short === undefined ? { argument: false, set } : { argument: false, set, short };
}
function valued(set: Setter, short?: string): OptionRule {
  return short === undefined ? { argument: true, set } : { argument: true, set, short };
}

const RULES: ReadonlyMap<string, OptionRule> = new Map([
  ['force', flag((o) => (o.force = true), 'f')],
  ['quiet', flag((o) => (o.quiet = true), 'q')],
  ['verbose', flag((o) => o.verbose++, 'v')],
  ['ignore-sanity-checks', flag((o) => (o.ignoreSanityChecks = true))],
  ['dry-run', flag((o) => (o.dryRun = true))],
  ['tentative', flag((o) => (o.dryRun = true))],
  ['node-id', valued((o, text) => (o.nodeId = ranged(text, 31n, 'node-id out of range (0...31)')), 'i')],
  [
    'peer-max-bio-size',
    valued(
      (o, text) => (o.peerMaxBioSize = ranged(text, 1048576n, 'peer-max-bio-size out of range (0...1M)')),
      'p',
    ),
  ],
  ['al-stripes', valued((o, text) => (o.alStripes = parseNumber(text)), 's')],
  ['al-stripe-size-kB', valued((o, text) => (o.alStripeSize4k = parseNumber(text, 10) / 4n), 'z')],
  ['initialize-bitmap', valued(setBitmapMode, 'b')],
  ['bitmap-block-size', valued((o, text) => (o.bitmapBlockSize = { text, value: parseNumber(text) }), 'B')],
  ['effective-size', valued((o, text) => (o.effectiveSize = parseNumber(text, 9)), 'Z')],
  ['diskful-peers', valued((o, text) => (o.diskfulPeers = parseNodeList(text)), 'D')],
  ['output-format', valued(setOutputFormat, 'o')],
  ['initial-current-uuid', valued((o, text) => (o.initialCurrentUuid = text))],
  ['consistent', flag((o) => (o.consistent = true))],
  ['uptodate', flag((o) => (o.uptodate = true))],
  ['peers-outdated', flag((o) => (o.peersOutdated = true))],
  ['rotate-uuids', flag((o) => (o.rotateUuids = true))],
  ['var-lib-drbd', valued((o, text) => (o.varLibDrbd = text))],
  ['peers', valued((o, text) => (o.peers = parseNodeList(text)))],
  ['bitmap-slots', valued((o, text) => (o.bitmapSlots = parseNodeList(text)))],
  ['max-peers', valued(setMaxPeers)],
  ['start-offset', valued((o, text) => (o.startOffset = Number(parseNumber(text))))],
  ['max-extents', valued((o, text) => (o.maxExtents = Number(parseNumber(text))))],
  ['mode', valued(setMode)],
  ['thin-dump', valued((o, text) => (o.thinDump = text))],
  ['data-device', valued((o, text) => (o.dataDevice = text))],
  ['json', flag((o) => (o.json = true))],
]);
/** Long names. */
export const optionNames: readonly string[] = [...RULES.keys()];
const TABLE = [...RULES].map(([name, rule]): LongOption => ({
  ...rule,
  name,
  argument: rule.argument ? 'required' : 'none',
}));

function ranged(text: string, max: bigint, message: string): number {
  const value = parseNumber(text);
  if (value > max) throw new Refusal(10, `${message}\n`);
  return Number(value);
}

function setBitmapMode(options: Options, text: string): void {
  const mode = BITMAP_MODES.find((candidate) => candidate === text);
  if (mode === undefined)
    throw new Refusal(
      10,
      `invalid initialize-bitmap mode "${text}", should be one of ${BITMAP_MODES.join('|')}\n`,
    );
  options.initializeBitmap = mode;
}

function setMaxPeers(options: Options, text: string): void {
  options.maxPeers = Number(parseNumber(text));
  if (options.maxPeers < 1 || options.maxPeers > 32)
    throw new Refusal(20, '--max-peers: out of range (1 to 32)\n');
}

function setMode(options: Options, text: string): void {
  if (text !== 'dirty' && text !== 'zero') throw new Refusal(20, `--mode: dirty or zero, not "${text}"\n`);
  options.mode = text;
}

function setOutputFormat(options: Options, text: string): void {
  const format = OUTPUT_FORMATS.find((candidate) => candidate === text);
  if (format === undefined) throw new Refusal(10, `Unknown output format '${text}'\n`);
  options.outputFormat = format;
}

function parseNodeList(text: string): number {
  const bad = (rest: string) => new Refusal(10, `invalid node list / mask value '${rest}'\n`);
  if (/^0x/i.test(text)) {
    const digits = text.slice(2);
    if (!/^[0-9a-f]{1,16}$/i.test(digits)) throw bad(digits);
    return Number(BigInt.asUintN(32, BigInt(`0x${digits}`)));
  }
  let mask = 0;
  let rest = text;
  for (;;) {
    const match = /^([0-9]+)(,|$)/.exec(rest);
    if (match === null || Number(match[1]) > 31) throw bad(rest);
    mask = (mask | (1 << Number(match[1]))) >>> 0;
    if (match[2] === '') return mask;
    rest = rest.slice(match[0].length);
  }
}

/** Scans the arguments (without the program name). Throws UsageError or, for a bad value, Refusal. */
export function parseCommandLine(argv: readonly string[], programName: string): CommandLine {
  const options: Options = {
    force: false,
    quiet: false,
    verbose: 0,
    ignoreSanityChecks: false,
    dryRun: false,
    json: false,
    consistent: false,
    uptodate: false,
    peersOutdated: false,
    rotateUuids: false,
  };
  if (argv.length < 3) throw new UsageError('');
  const scan = scanOptions(argv, { program: programName, long: () => TABLE, short: TABLE });
  for (const option of scan.options) {
    if (option.kind === 'bad') throw new UsageError(`${option.message}\n`);
    RULES.get(option.name)?.set(options, option.value ?? '');
  }
  return { options, words: scan.operands, reordered: scan.reordered };
}
