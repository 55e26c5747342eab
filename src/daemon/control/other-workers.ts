/** What the control server asks the other workers of its host, so that a client sees a single daemon. */
import { type JournalEntry } from '../../contract/journal';
import { type DumpScope } from '../../contract/messages';
import { type DeviceOpener } from '../../contract/openers';
import { type ResourceFacts } from '../../contract/refusals';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { type FileSpace } from '../../diagnosis/disk-space';

/** An answer waits while the worker restarts, and is empty if it has ended. */
export interface OtherWorker {
  /** `use` is called in order with the worker's events. */
  dump(scope: DumpScope | undefined, use: (snapshots: readonly ResourceSnapshot[]) => void): void;
  journal(resource: string): Promise<readonly JournalEntry[]>;
  facts(resource?: string): Promise<readonly ResourceFacts[]>;
  openers(): Promise<readonly DeviceOpener[]>;
  fileSpace(): Promise<readonly FileSpace[]>;
}

export interface OtherWorkers {
  /** The one that has this resource or minor, if it is not the first. Without a scope: all. */
  concerned(scope?: DumpScope): readonly OtherWorker[];
  /** Sorts by the time of creation. */
  inOrder<Item extends { readonly name: string }>(resources: readonly Item[]): Item[];
}

export interface Snapshots {
  /** State of one resource of this worker (none if unknown), or of all in the order of their creation. */
  snapshots(scope?: DumpScope): Iterable<ResourceSnapshot>;
  readonly others?: OtherWorkers | undefined;
}

/**
 * Calls `use` with the resources of the whole host, at once if no other worker is concerned. This worker's own are taken last, so none of its
 * events falls between them and that call. `onDumped` marks the same point in the events of each other worker.
 */
export function gatherSnapshots(
  source: Snapshots,
  scope: DumpScope | undefined,
  use: (snapshots: Iterable<ResourceSnapshot>) => void,
  onDumped?: (worker: OtherWorker) => void,
): void {
  const { others } = source;
  const awaited = new Set(others?.concerned(scope));
  if (others === undefined || awaited.size === 0) return use(source.snapshots(scope));
  const found: ResourceSnapshot[] = [];
  for (const worker of [...awaited])
    worker.dump(scope, (snapshots) => {
      found.push(...snapshots);
      onDumped?.(worker);
      awaited.delete(worker);
      if (awaited.size === 0) use(others.inOrder([...source.snapshots(scope), ...found]));
    });
}

/** Calls `use` with what this worker and the concerned others answer, at once if there are none. */
export function gather<Item>(
  concerned: readonly OtherWorker[] = [],
  ask: (worker: OtherWorker) => Promise<readonly Item[]>,
  own: () => readonly Item[],
  use: (items: readonly Item[]) => void,
): void {
  if (concerned.length === 0) return use(own());
  void Promise.all(concerned.map(ask)).then((answers) => use([...own(), ...answers.flat()]));
}
