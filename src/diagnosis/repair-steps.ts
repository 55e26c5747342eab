/** The commands that repair what a scrub has found, each with the node on which it works. */
import { DiskState, Role } from '../contract/states';
import {
  covering,
  type Damage,
  isCopied,
  isLost,
  isOpen,
  type Range,
  union,
} from '../host-files/scrub/findings';
import { drbdadm, inTurn, udrbd } from './commands';
import { type Case, isConnected, listed, peerName, type Step, volumeName } from './finding';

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

/** The hosts that should have a disk, and have none that a scrub here could compare. */
export function missingDisks(place: Place, volume: number): string[] {
  const { devices, connections } = place.resource;
  const present = nodesOf(place, volume).flatMap(({ name, isUpToDate }) => (isUpToDate ? [name] : []));
  return [
    [place.host, devices] as const,
    ...connections.map((peer) => [peerName(peer), peer.peerDevices] as const),
  ]
    .filter(([, disks]) =>
      disks.some((one) => one.volume === volume && one.info.intentionalDiskless !== true),
    )
    .flatMap(([name]) => (present.includes(name) ? [] : [name]));
}

/** For a scrub that writes nothing. */
const nearestDisk = (place: Place, volume: number): string[] =>
  nodesOf(place, volume)
    .flatMap(({ name, isUpToDate }) => (isUpToDate ? [name] : []))
    .slice(0, 1);

/** The step, after what it needs first. */
function needing(missing: readonly string[], step: Step): Step {
  if (missing.length === 0) return step;
  const first = `bring ${listed(missing)} back, connected and UpToDate: until then this cannot end the finding`;
  return { ...step, first: step.first === undefined ? first : `${first}. Then ${step.first}` };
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

export const checkingStep = (place: Place, volume: number, ranges: readonly Range[]): Step => ({
  ...stepFor(
    place,
    volume,
    nearestDisk(place, volume),
    udrbd('scrub', volumeName(place, { volume }), '--only', rangesWord(ranges)),
  ),
  effect: 'shows whether any disk has a copy, and then how to choose it; changes nothing',
});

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
    first: 'restore what is stored there from a backup if you can: a write of the whole blocks heals them',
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
  const accepting = (ranges: readonly Damage[]): Step => {
    const [kept = ''] = ranges[0]?.copiedFrom ?? [];
    return {
      ...step(ranges, nearestDisk(place, volume), '--keep', kept),
      first: 'check what is stored there; if it is wrong, restore it from a backup instead',
      effect: `if ${kept} had the right data: ends the finding, and changes nothing`,
    };
  };
  const missing = missingDisks(place, volume);
  const missingOf = (ranges: readonly Damage[]): string[] =>
    hostsIn(ranges, ({ groups, unreadable = [] }) => [...groups.flat(), ...unreadable]).filter((host) =>
      missing.includes(host),
    );
  const decided = damaged.filter(({ wrong, kept }) => wrong.length > 0 && kept === undefined);
  const [open, lost] = [damaged.filter(isOpen), damaged.filter(isLost)];
  const places = groupedBy(decided, ({ wrong }) => JSON.stringify(stepFor(place, volume, wrong, '')));
  const isOneCommand =
    places.length > 1 && nodesOf(place, volume).filter(({ isPrimary }) => isPrimary).length === 1;
  const chosen = hostsIn(open, ({ kept }) => (kept === undefined ? [] : [kept]));
  return [
    ...(isOneCommand ? [decided] : places).map((ranges) =>
      needing(missingOf(ranges), {
        ...step(ranges, isOneCommand ? [] : (ranges[0]?.wrong ?? [])),
        effect: 'rewrites the damaged blocks from the disks that agree, and saves their old data in a file',
      }),
    ),
    // A choice that was made on a node which could not carry it out comes first.
    ...[...new Set([...chosen, ...hostsIn(open, ({ groups }) => groups.flat())])].map((kept) =>
      needing(missingOf(open), keeping(open, kept)),
    ),
    ...groupedBy(damaged.filter(isCopied), ({ copiedFrom }) => copiedFrom?.[0] ?? '').map((ranges) =>
      needing(missing, accepting(ranges)),
    ),
    ...(lost.length > 0 ? [needing(missing, zeroingStep(place, volume, lost))] : []),
  ];
}
