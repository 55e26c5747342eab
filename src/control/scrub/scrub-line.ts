/**
 * The socket on which `udrbd scrub` talks to the daemon, in lines of JSON. The daemon compares and repairs for as long as the
 * connection lasts; the command keeps all files, and connects again after a reload.
 *
 *   command  an order
 *   daemon   `stretch` as it goes, and `waiting` when it cannot; `save` before it overwrites anything, to which the
 *            command answers with the line `saved`; at last `done` or `failed`
 */
import { socketPath } from '../channel/run-directory';
import { BLOCK, type KnownDamage, type Range, type Stretch } from './findings';

export const scrubLinePath = (directory: string): string => socketPath(directory, 'scrub.sock');
export const SAVED = 'saved';
/** Bytes: a piece of each of 31 disks in base64. */
export const LONGEST_LINE = 64 << 20;

export interface ScrubOrder {
  readonly resource: string;
  readonly volume: number;
  /** Ascending, and beginning with a block. What lies beyond the volume is left out. */
  readonly ranges: readonly Range[];
  readonly repair: boolean;
  /** The host whose data count where there is no majority. */
  readonly keep?: string | undefined;
  readonly known?: readonly KnownDamage[] | undefined;
  /** Bytes a second, at most. */
  readonly rate?: number | undefined;
  /** Hosts that were compared before the daemon was restarted: they get time to connect. */
  readonly awaited: readonly string[];
}

export interface OldData {
  readonly host: string;
  readonly offset: number;
  readonly base64: string;
}

export type ScrubNews =
  | ({ readonly type: 'stretch' } & Stretch)
  | { readonly type: 'waiting'; readonly reason: string }
  | { readonly type: 'save'; readonly old: readonly OldData[] }
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly reason: string };

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0;
const isRange = (range: Partial<Range> | null): boolean =>
  isCount(range?.offset) && range.offset % BLOCK === 0 && isCount(range.length);

/** Undefined for anything else. */
export function decodeScrubOrder(line: string): ScrubOrder | undefined {
  try {
    const order = JSON.parse(line) as ScrubOrder;
    const { resource, volume, ranges, repair, keep = '', rate = 1, awaited, known = [] } = order;
    const hosts = [...awaited, ...known.flatMap((one) => [...one.hosts])];
    const hasNames = [resource, keep, ...hosts].every((name) => typeof name === 'string');
    const hasNumbers = isCount(volume) && isCount(rate) && rate > 0 && [...ranges, ...known].every(isRange);
    return hasNames && hasNumbers && typeof repair === 'boolean' ? order : undefined;
  } catch {
    return undefined;
  }
}
