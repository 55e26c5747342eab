/** All that one host says of one resource: the input of a plan for the cluster. Plain JSON, without secrets. */
import { type Hex64 } from '../contract/snapshot';
import { type Management } from './cib';
import { type Case } from './finding';

export interface NamedNode {
  readonly name: string;
  readonly nodeId: number;
  /** Of a stacked resource: the hosts of the lower one, any of which may be this node. */
  readonly runsOn?: readonly string[];
  /** On purpose. */
  readonly isDiskless?: boolean;
}

export interface ConfiguredPeer extends NamedNode {
  /** The host that runs this side's drbd-proxy, if the connection goes through one. */
  readonly proxyOn?: string;
}

/** The generation identifiers of a disk. */
export interface Generation {
  readonly current: Hex64;
  readonly bitmap: readonly Hex64[];
  readonly history: readonly Hex64[];
  readonly isConsistent: boolean;
}

export interface ConfiguredVolume {
  readonly volume: number;
  readonly hasDisk: boolean;
  /** What the meta-data of a disk that is not attached say; absent if nobody has looked. */
  readonly stored?: Generation | 'no-meta-data' | 'v08' | 'unreadable';
}

/** The resource in this host's drbd.conf. */
export interface Configured {
  readonly nodeId: number;
  readonly hosts: readonly NamedNode[];
  /** By the name of the connection. */
  readonly peers: readonly ConfiguredPeer[];
  readonly volumes: readonly ConfiguredVolume[];
  /** Options of the resource and of its connections that run with another value: `quorum (off, not majority)`. */
  readonly otherOptions?: readonly string[];
  /** Its file was written by `udrbd init`. */
  readonly isOfInit?: boolean;
  /** The resource that it is stacked on here. */
  readonly lower?: { readonly name: string; readonly isPrimary: boolean };
}

export interface HostState extends Omit<Case, 'resource'> {
  readonly name: string;
  /** Absent where Pacemaker does not manage it, or was not asked. */
  readonly pacemaker?: Management | undefined;
  /** The first syntax error in this host's configuration. */
  readonly syntaxError?: string | undefined;
  /** The resource runs, and its configuration has no section for this host's name, only for these. */
  readonly unknownName?: readonly string[] | undefined;
  /** Disks that are attached, and whose paths no longer exist. */
  readonly deletedDisks?: readonly string[] | undefined;
  /** Absent where it is not up. */
  readonly resource?: Case['resource'] | undefined;
}

/** A host that could not be asked. */
export interface SilentHost {
  readonly host: string;
  readonly problem: string;
  /** It has answered, and knows nothing of the resource. */
  readonly lacksResource?: boolean;
}

export function caseOf(state: HostState): Case | undefined {
  const { resource } = state;
  return resource === undefined ? undefined : { ...state, resource };
}

/** A stacked resource that is down, and cannot be up here. */
export const isStandby = ({ resource, configured }: HostState): boolean =>
  resource === undefined && configured?.lower?.isPrimary === false;

export const nodeIdOf = ({ resource, configured }: HostState): number =>
  resource?.nodeId ?? configured?.nodeId ?? -1;
