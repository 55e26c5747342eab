/** The commands that repair what a scrub has found, each with the node on which it works. */
import { DiskState, Role } from '../contract/states';
import { covering, type Damage, isLost, type Range, union } from '../scrub/findings';
import { drbdadm, inTurn, udrbd } from './commands';
import { type Case, isConnected, peerName, type Step, volumeName } from './finding';

type Place = Pick<Case, 'host' | 'resource'>;
interface Node {
  readonly name: string;
  readonly isPrimary: boolean;
  readonly isUpToDate: boolean;
}

/** Ranges that a command names at most. */
const MOST_NAMED = 8;

export const rangesWord = (ranges: readonly Range[]): string =>
  covering(ranges, MOST_NAMED)
    .map(({ offset, length }) => `${offset}+${length}`)
    .join(',');

/** This one first, then the connected ones. */
function nodesOf({ host, resource }: Place, volume: number): Node[] {
  const nodeOf = (
    name: string,
    role: Role,
    disks: readonly { volume: number; info: { disk: DiskState } }[],
  ): Node => ({
    name,
    isPrimary: role === Role.Primary,
    isUpToDate: disks.some((one) => one.volume === volume && one.info.disk === DiskState.UpToDate),
  });
  return [
    nodeOf(host, resource.info.role, resource.devices),
    ...resource.connections
      .filter(isConnected)
      .map((peer) => nodeOf(peerName(peer), peer.info.role, peer.peerDevices)),
  ];
}

/** A node repairs its own disk. Those of others get only the writes of a Primary, and under a diskless Primary a scrub runs only there. */
function stepFor(
  place: Place,
  volume: number,
  overwritten: readonly string[],
  command: string,
): Omit<Step, 'effect'> {
  const { name, options } = place.resource;
  const nodes = nodesOf(place, volume);
  const primaries = nodes.filter(({ isPrimary }) => isPrimary);
  const only = overwritten.length === 1 ? nodes.find((node) => node.name === overwritten[0]) : undefined;
  const node =
    primaries.find(({ isUpToDate }) => !isUpToDate) ??
    (only?.name === place.host || primaries.length !== 1 ? only : undefined) ??
    primaries[0] ??
    nodes.find(({ isUpToDate }) => isUpToDate);
  const where = node === undefined || node.name === place.host ? {} : { where: node.name };
  if (node === only && primaries.every(({ isUpToDate }) => isUpToDate)) return { ...where, command };
  if (primaries.length > 1) return { ...where, first: 'make all other nodes Secondary', command };
  if (primaries.length === 1 || options['auto-promote'] !== false) return { ...where, command };
  return { ...where, command: `${inTurn(drbdadm('primary', name), command)}; ${drbdadm('secondary', name)}` };
}

/** In the order of their first members. */
function groupedBy<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[][] {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const key = keyOf(item);
    const group = groups.get(key) ?? [];
    groups.set(key, group);
    group.push(item);
  }
  return [...groups.values()];
}

const hostsIn = (damaged: readonly Damage[], of: (one: Damage) => readonly string[]): string[] =>
  union(damaged.flatMap(of));

export function zeroingStep(place: Place, volume: number, ranges: readonly Range[]): Step {
  const command = udrbd(
    'scrub',
    volumeName(place, { volume }),
    '--repair',
    '--zero-lost',
    '--only',
    rangesWord(ranges),
  );
  return {
    ...stepFor(place, volume, [], command),
    first: 'restore what is stored there from a backup if you can: any write heals these blocks',
    effect: 'writes zeros to the blocks that no disk can read, so that reads succeed again',
    loses: 'the data of these blocks, for good',
  };
}

export function repairSteps(place: Place, volume: number, damaged: readonly Damage[]): Step[] {
  const step = (ranges: readonly Damage[], overwritten: readonly string[], ...flags: readonly string[]) =>
    stepFor(
      place,
      volume,
      overwritten,
      udrbd('scrub', volumeName(place, { volume }), '--repair', ...flags, '--only', rangesWord(ranges)),
    );
  const keeping = (ranges: readonly Damage[], kept: string): Step => {
    const others = hostsIn(ranges, ({ groups, unreadable = [] }) => [
      ...groups.filter((hosts) => !hosts.includes(kept)).flat(),
      ...unreadable,
    ]);
    return {
      ...step(ranges, others, '--keep', kept),
      effect: `if ${kept} has the right data: copies them to the other disks, and saves their old data in a file`,
    };
  };
  const decided = damaged.filter(({ wrong, kept }) => wrong.length > 0 && kept === undefined);
  const open = damaged.filter((one) => !isLost(one) && (one.wrong.length === 0 || one.kept !== undefined));
  const lost = damaged.filter(isLost);
  const placeOf = ({ wrong }: Damage): string => JSON.stringify(stepFor(place, volume, wrong, ''));
  const chosen = hostsIn(open, ({ kept }) => (kept === undefined ? [] : [kept]));
  return [
    ...groupedBy(decided, placeOf).map((ranges) => ({
      ...step(ranges, ranges[0]?.wrong ?? []),
      effect: 'rewrites the damaged blocks from the disks that agree, and saves their old data in a file',
    })),
    // A choice that was made on a node which could not carry it out comes first.
    ...[...new Set([...chosen, ...hostsIn(open, ({ groups }) => groups.flat())])].map((kept) =>
      keeping(open, kept),
    ),
    ...(lost.length > 0 ? [zeroingStep(place, volume, lost)] : []),
  ];
}
