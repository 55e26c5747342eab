/** The change that would prevent a problem. Each candidate is tried: the history is played again with it. */
import { type Layout } from '../simulation/cluster/layout';
import { type Case, type Problem, PROBLEMS, problemsOf } from './outcome';
import { parseChanges, withChanges } from './rehearsed-options';
import { type Pool } from './play/jobs';

export interface Advice {
  /** Statements of drbd.conf, or words for a change of the nodes. */
  readonly change: string;
  /** What is still wrong in this history then. */
  readonly remaining: readonly Problem[];
}

const TIEBREAKER = 'a diskless tiebreaker and ';
const LOSSES: readonly Problem[] = ['lost writes', 'split brain', 'needs an operator', 'stale reads'];
const OUTAGES: readonly Problem[] = ['no service'];

/** In the order of preference, with the problems for which each is worth a try. */
const CANDIDATES: readonly (readonly [string, readonly Problem[]])[] = [
  ['protocol C', LOSSES],
  ['disk-flushes yes; md-flushes yes', LOSSES],
  ['on-io-error detach', PROBLEMS],
  ['al-updates yes', ['full sync']],
  ['on-suspended-primary-outdated force-secondary; rr-conflict retry-connect', ['needs an operator']],
  ['quorum majority', PROBLEMS],
  ['quorum-minimum-redundancy 2', LOSSES],
  ['quorum-minimum-redundancy off', OUTAGES],
  [`${TIEBREAKER}quorum majority`, PROBLEMS],
  ['on-no-quorum io-error', ['needs an operator']],
  ['on-no-data-accessible suspend-io', ['needs an operator']],
  ['fencing resource-and-stonith', ['lost writes', 'split brain']],
];
/** Values that these have when nobody sets them. */
const DEFAULTS = /protocol C|flushes yes|detach|al-updates|redundancy off/;

function withTiebreaker(layout: Layout): Layout | undefined {
  const { nodes } = layout;
  const [model] = nodes;
  const link = model?.connections[0];
  if (model === undefined || link === undefined) return undefined;
  if (nodes.length % 2 === 1 || nodes.some(({ diskless }) => diskless)) return undefined;
  const toNew = { ...link, peer: nodes.length, peerDevice: { ...link.peerDevice, bitmap: false } };
  const nodeId =
    nodes.map((_, id) => id).find((id) => nodes.every((node) => node.nodeId !== id)) ?? nodes.length;
  const connections = nodes.map((_, peer) => ({ ...link, peer }));
  const added = { ...model, nodeId, diskless: true, connections };
  return {
    ...layout,
    nodes: [...nodes.map((node) => ({ ...node, connections: [...node.connections, toNew] })), added],
  };
}

/** Undefined if it changes nothing, or makes no sense for these nodes. */
function changed(layout: Layout, change: string): Layout | undefined {
  const base = change.startsWith(TIEBREAKER) ? withTiebreaker(layout) : layout;
  const settings = parseChanges(change.replace(TIEBREAKER, ''));
  const before = JSON.stringify(layout);
  if (base === undefined) return undefined;
  if (DEFAULTS.test(change) && !settings.some(({ name }) => before.includes(`"${name}"`))) return undefined;
  const after = withChanges(base, settings);
  return JSON.stringify(after) === before ? undefined : after;
}

/** The first change that leaves no problem; else the one that leaves the mildest. */
export async function adviceFor(
  pool: Pool,
  layout: Layout,
  { firstPrimary, steps, outcome }: Case,
): Promise<Advice | undefined> {
  const [worst] = problemsOf(outcome);
  if (worst === undefined) return undefined;
  let best: Advice | undefined;
  for (const [change, helpsWith] of CANDIDATES) {
    const tried = helpsWith.includes(worst) ? changed({ ...layout, firstPrimary }, change) : undefined;
    const replay = tried && (await pool.run('replay', tried, steps));
    if (replay === undefined) continue;
    const remaining = problemsOf(replay.outcome);
    const [left] = remaining;
    if (left === undefined) return { change, remaining };
    if (PROBLEMS.indexOf(left) > PROBLEMS.indexOf(best?.remaining[0] ?? worst)) best = { change, remaining };
  }
  return best;
}
