/** What is to say about a resource, in words for whoever has to decide what to do. */
import { type JournalEntry } from '../contract/journal';
import { type DeviceOpener } from '../contract/openers';
import { type ResourceFacts } from '../contract/refusals';
import { type ConnectionSnapshot, type DeviceSnapshot, type ResourceSnapshot } from '../contract/snapshot';
import { ConnectionState } from '../contract/states';
import { type ScrubRecords } from '../host-files/scrub/findings';
import { drbdadm } from './commands';
import { type VolumeSpace } from './disk-space';
import { type Configured } from './host-state';

/** Worst first in lists: data or service are lost, redundancy is, something is under way, or good to know. */
export const Weight = { Broken: 3, Degraded: 2, Working: 1, Note: 0 } as const;
export type Weight = (typeof Weight)[keyof typeof Weight];

/** A command that helps, and what it does to the data. */
export interface Step {
  /** A host, or which one to choose; absent: this one. */
  readonly where?: string;
  /** What has to be done before, and no command of ours can do. */
  readonly first?: string;
  readonly command: string;
  readonly effect: string;
  /** The data that it gives up. */
  readonly loses?: string;
  /** Backups that keep those data. */
  readonly saveFirst?: readonly { readonly host: string; readonly command: string }[];
}

export interface Finding {
  readonly id: string;
  readonly weight: Weight;
  /** For a list: a few words. */
  readonly title: string;
  /** Its title in the view of the cluster, if other hosts see the same thing under another title. */
  readonly shared?: string;
  /** The state, and how it came about. */
  readonly meaning: string;
  /** Milliseconds since 1970. */
  readonly since?: number | undefined;
  /** What it means for the data. */
  readonly data?: string;
  /** In the order in which to do them, or to choose from. */
  readonly steps: readonly Step[];
}

/** A running resource as one host sees it. */
export interface Case extends ScrubRecords {
  readonly host: string;
  readonly resource: ResourceSnapshot;
  /** Oldest first; empty where only the present state is known. */
  readonly events: readonly JournalEntry[];
  /** Absent for a kernel module: then the log is read. */
  readonly facts?: ResourceFacts | undefined;
  readonly configured?: Configured | undefined;
  readonly openers?: readonly DeviceOpener[] | undefined;
  /** Sentences about who keeps its file system mounted; looked for only after a refused demotion. */
  readonly mountHolders?: readonly string[] | undefined;
  /** Of the volumes whose disk is a file. */
  readonly space?: readonly VolumeSpace[] | undefined;
  /** When the host was asked, in milliseconds since 1970 by its own clock. */
  readonly at?: number | undefined;
}

export const peerName = ({ name, peerNodeId }: ConnectionSnapshot): string => name || `node ${peerNodeId}`;

export const isConnected = ({ info }: ConnectionSnapshot): boolean =>
  info.connection === ConnectionState.Connected;

/** Sectors that are out of sync with this peer. */
export const changedHere = ({ peerDevices }: ConnectionSnapshot): number =>
  peerDevices.reduce((sum, { statistics }) => sum + (statistics?.outOfSync ?? 0), 0);

/** `r0`, or with more than one volume `r0/1`. */
export const volumeName = (
  { resource }: Pick<Case, 'resource'>,
  { volume }: DeviceSnapshot | { volume: number },
): string => (resource.devices.length === 1 ? resource.name : `${resource.name}/${volume}`);

/** ` of volume 1`, or nothing where there is only one. */
export const ofVolume = ({ resource }: Case, volume: number): string =>
  resource.devices.length === 1 ? '' : ` of volume ${volume}`;

/** `a`, `a and b`, `a, b and c`. */
export const listed = (names: readonly string[]): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

/** One host cannot tell who has the newest data, so it leaves every step that forces something to this one. */
export const askCluster = ({ resource }: Case): Step => ({
  command: drbdadm('why', '--cluster', resource.name),
  effect:
    'finds the host with the newest data and prints one plan; changes nothing. With --gone HOST it plans without a host that will not come back',
});
