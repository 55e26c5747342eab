/** The answers of all hosts about one resource, put side by side. */
import { type ConnectionSnapshot } from '../../contract/snapshot';
import { DiskState, ReplicationState, Role } from '../../contract/states';
import { changedHere, isConnected, type Step } from '../finding';
import { caseOf, type Generation, type HostState, nodeIdOf } from '../host-state';
import { generationOf, isBlankUuid, type Relation, relationOf } from './generations';
import { connectionRefusal } from '../refusals';

export interface PlanStep extends Step {
  readonly where: string;
}

export const isPrimary = ({ resource }: HostState): boolean => resource?.info.role === Role.Primary;

export const isSuspended = ({ resource }: HostState): boolean =>
  resource !== undefined &&
  (resource.info.suspQuorum || resource.info.suspNoData || resource.info.suspFencing);

export const connectionTo = (from: HostState, to: HostState): ConnectionSnapshot | undefined =>
  from.resource?.connections.find(({ peerNodeId }) => peerNodeId === nodeIdOf(to));

export function areConnected(one: HostState, other: HostState): boolean {
  const connection = connectionTo(one, other);
  return connection !== undefined && isConnected(connection);
}

/** Sectors that the host has out of sync with the peer. */
export function changedOn(host: HostState, peer: HostState): number {
  const connection = connectionTo(host, peer);
  return connection === undefined ? 0 : changedHere(connection);
}

/** No bit records what the host wrote while it took the peer for in sync, as before that peer was restored from a snapshot. */
export const isChangeUnknown = (host: HostState, peer: HostState): boolean =>
  changedOn(host, peer) === 0 &&
  (connectionTo(host, peer)?.peerDevices ?? []).every(
    ({ statistics }) => !/[^0]/.test(statistics?.bitmapUuid ?? ''),
  );

export function refusalBetween(host: HostState, peer: HostState): ReturnType<typeof connectionRefusal> {
  const [subject, connection] = [caseOf(host), connectionTo(host, peer)];
  return subject === undefined || connection === undefined
    ? undefined
    : connectionRefusal(subject, connection);
}

/** Undefined where the resource or the volume is not up. */
export const diskOf = ({ resource }: HostState, volume: number): DiskState | undefined =>
  resource?.devices.find((one) => one.volume === volume)?.info.disk;

/** Its volumes that should have a disk and have none. */
export const detachedVolumes = (state: HostState): readonly number[] =>
  (state.resource?.devices ?? [])
    .filter(({ info, volume }) => {
      const wanted = state.configured?.volumes.find((one) => one.volume === volume)?.hasDisk;
      return info.disk === DiskState.Diskless && (wanted ?? info.intentionalDiskless !== true);
    })
    .map(({ volume }) => volume);

/** `witness` has seen later writes on that host's disk than the disk has. */
export const wasRestored = (host: HostState, witness: HostState): boolean =>
  refusalBetween(host, witness)?.kind === 'disk-set-back';

/** `voter` knows of newer data than that host has. */
export const refusesAsOlder = (voter: HostState, host: HostState): boolean =>
  refusalBetween(voter, host)?.kind === 'behind-lost-primary';

export class ClusterView {
  readonly volumes: readonly number[];

  constructor(
    readonly name: string,
    readonly hosts: readonly HostState[],
  ) {
    const all = hosts.flatMap(({ resource, configured }) => [
      ...(resource?.devices ?? []),
      ...(configured?.volumes ?? []),
    ]);
    this.volumes = [...new Set(all.map(({ volume }) => volume))];
  }

  others(host: HostState): readonly HostState[] {
    return this.hosts.filter((other) => other !== host);
  }
  get pairs(): readonly (readonly [HostState, HostState])[] {
    return this.hosts.flatMap((one, index) =>
      this.hosts.slice(index + 1).map((other) => [one, other] as const),
    );
  }
  /** The host from which this one is being overwritten: its own UUIDs are of the past. */
  sourceOf(host: HostState, volume: number): HostState | undefined {
    if (diskOf(host, volume) !== DiskState.Inconsistent) return undefined;
    const sources = this.others(host).filter((other) => {
      const replication = connectionTo(host, other)?.peerDevices.find((one) => one.volume === volume)?.info
        .replication;
      return replication === ReplicationState.SyncTarget || replication === ReplicationState.PausedSyncT;
    });
    // An Inconsistent source may itself be overwritten.
    return sources.find((other) => diskOf(other, volume) !== DiskState.Inconsistent) ?? sources[0];
  }
  /** Undefined where it has no data, or that is not known. */
  data(host: HostState, volume: number): Generation | undefined {
    const source = this.sourceOf(host, volume);
    const theirs = source && generationOf(source, volume);
    const generation =
      typeof theirs === 'object' ? { ...theirs, isConsistent: false } : generationOf(host, volume);
    return typeof generation === 'string' || isBlankUuid(generation.current) ? undefined : generation;
  }
  hasData(host: HostState): boolean {
    return this.volumes.some((volume) => this.data(host, volume) !== undefined);
  }
  /** Hosts with a disk of which nothing is known. */
  get unread(): readonly HostState[] {
    return this.hosts.filter((host) =>
      this.volumes.some((volume) => generationOf(host, volume) === 'unknown'),
    );
  }
  relation(one: HostState, other: HostState, volume: number): Relation | undefined {
    const [own, theirs] = [this.data(one, volume), this.data(other, volume)];
    if (own === undefined || theirs === undefined) return undefined;
    const relation = relationOf(own, theirs);
    // A restored disk that was written to has the later UUID, and lacks the writes since its snapshot.
    const [later, earlier] = relation === 'newer' ? [one, other] : [other, one];
    const isOrdered = relation === 'newer' || relation === 'older';
    return isOrdered && wasRestored(later, earlier) ? 'diverged' : relation;
  }
  /** The volumes in which the first one stands so to the second. */
  volumesWhere(one: HostState, other: HostState, ...relations: readonly Relation[]): readonly number[] {
    return this.volumes.filter((volume) =>
      relations.some((wanted) => wanted === this.relation(one, other, volume)),
    );
  }
  unrelatedVolumes(one: HostState, other: HostState): readonly number[] {
    // The handshake calls more data unrelated than the UUIDs suggest: it looks for a common past in fewer places.
    const refused = [refusalBetween(one, other), refusalBetween(other, one)].flatMap((refusal) =>
      refusal?.kind === 'unrelated-data' ? [refusal.volume] : [],
    );
    return [...new Set([...this.volumesWhere(one, other, 'unrelated'), ...refused])];
  }
  haveDiverged(one: HostState, other: HostState): boolean {
    const isGood = (host: HostState, volume: number): boolean => diskOf(host, volume) === DiskState.UpToDate;
    // A kernel module shows two history UUIDs only: data that look unrelated may just be much older.
    const isPartial = [one, other].some(
      ({ resource, facts }) => resource !== undefined && facts === undefined,
    );
    const wasRefused =
      refusalBetween(one, other)?.kind === 'unrelated-data' ||
      refusalBetween(other, one)?.kind === 'unrelated-data';
    const volumes = this.volumesWhere(
      one,
      other,
      'diverged',
      isPartial && !wasRefused ? 'diverged' : 'unrelated',
    );
    // The answers are of different moments. Hosts that replicate with each other have not diverged.
    return volumes.some(
      (volume) => !(areConnected(one, other) && isGood(one, volume) && isGood(other, volume)),
    );
  }
  get hasDiverged(): boolean {
    return this.pairs.some(([one, other]) => this.haveDiverged(one, other));
  }
}
