import { type Load } from '../cluster/layout';
import { type FindingKind } from '../managed/finding';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type RandomStream } from '../world/random-stream';

/** A kind of cluster, or of an administrator's work. It adds its settings to a layout, and its steps to the history. */
export interface World {
  /** The names of those that it begins with. Default: those of `udrbd init` and LINSTOR with up to three disks. */
  readonly layouts?: readonly string[];
  /** With `layouts`: the worlds that it can be mixed with. All worlds without `layouts` mix with each other. */
  readonly mixesWith?: readonly string[];
  /** Steps that come in between, and do not count as operations. */
  readonly verbs: readonly string[];
  /** What the administrator sets out to do first, one task after the other, step by step. Faults come in between. */
  readonly tasks?: readonly ((cluster: ManagedCluster, random: RandomStream) => string[])[];
  /** Faults that it draws more often. */
  readonly faults?: readonly string[];
  /** Faults and operations that it never draws. */
  readonly excludes?: readonly string[];
  /** Findings that are only counted, since DRBD's design has them. */
  readonly tolerates?: readonly FindingKind[];
  /** Its application always runs bursts, with these values. */
  readonly load?: Partial<Load>;
  /** `layout`: its name. */
  settings(layout: string, random: RandomStream): string[];
}
