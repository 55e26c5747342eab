/** What the nodes of one resource have answered, and the simple questions about that. */
import { DiskState, Role } from '../contract/states';
import { type Finding, isConnected, peerName } from '../diagnosis/finding';
import { nodeIdOf, type SilentHost } from '../diagnosis/host-state';
import { type NodeState, type Wanted } from './duties';

export interface SilentNode extends SilentHost {
  /** The command that brings a lab's host back. */
  readonly revival?: string | undefined;
}

export interface ClusterAnswers {
  readonly name: string;
  readonly hosts: readonly NodeState[];
  readonly silent: readonly SilentNode[];
}

export interface ClusterFinding extends Finding {
  /** Absent: it is about the resource as a whole. */
  readonly host?: string | undefined;
}

/** That of the newest file, should the nodes differ. */
export const wantedBy = ({ hosts }: ClusterAnswers): Wanted | undefined =>
  hosts.flatMap(({ duties }) => duties?.wanted ?? []).toSorted((a, b) => b.since - a.since)[0];

export const primariesOf = ({ hosts }: ClusterAnswers): readonly NodeState[] =>
  hosts.filter(({ resource }) => resource?.info.role === Role.Primary);

/** Names of the nodes that could not be asked, and that a peer sees as Primary. */
export function unaskedPrimaries({ hosts }: ClusterAnswers): readonly string[] {
  const seen = hosts
    .flatMap(({ resource }) => resource?.connections ?? [])
    .filter((one) => isConnected(one) && one.info.role === Role.Primary)
    .filter(({ peerNodeId }) => !hosts.some((host) => nodeIdOf(host) === peerNodeId));
  return [...new Set(seen.map(peerName))];
}

export const wantsDisk = ({ configured, resource }: NodeState): boolean =>
  configured?.volumes.some(({ hasDisk }) => hasDisk) ??
  resource?.devices.some(({ info }) => info.intentionalDiskless !== true) ??
  false;

export const isUpToDate = ({ resource }: NodeState): boolean =>
  resource !== undefined &&
  resource.devices.some(({ info }) => info.disk === DiskState.UpToDate) &&
  resource.devices.every(({ info }) => info.disk === DiskState.UpToDate || info.intentionalDiskless === true);

/** The nodes that should have a disk, and those that should have none, whether they answer or not. */
export function layoutOf({ hosts }: ClusterAnswers): { disks: number; diskless: number } {
  const nodes = hosts.find(({ configured }) => configured !== undefined)?.configured?.hosts;
  const diskless =
    nodes?.filter(({ isDiskless }) => isDiskless).length ?? hosts.filter((one) => !wantsDisk(one)).length;
  return { disks: (nodes ?? hosts).length - diskless, diskless };
}

export const nowOf = ({ hosts }: ClusterAnswers): number => Math.max(0, ...hosts.map(({ at = 0 }) => at));

const latest = (times: readonly number[]): number | undefined =>
  times.length === 0 ? undefined : Math.max(...times);

/** On any node; 0 if every attempt has failed. */
export const lastBackup = ({ hosts }: ClusterAnswers): number | undefined =>
  latest(hosts.flatMap(({ duties }) => duties?.backupAt ?? []));

/** Of the volume that has waited longest. */
export function lastScrub({ hosts }: ClusterAnswers): number | undefined {
  const byVolume = Map.groupBy(
    hosts.flatMap(({ scrub = [] }) => scrub),
    ({ volume }) => volume,
  );
  const times = [...byVolume.values()].map((all) =>
    latest(all.flatMap(({ last }) => last?.finishedAt ?? [])),
  );
  return times.length === 0 || times.includes(undefined) ? undefined : Math.min(...times.map(Number));
}
