/** What the control server asks the other workers of its host, so that a client sees a single daemon. */
import { type ControlEvent, dumpEvents } from '../../contract/events';
import { type JournalEntry } from '../../contract/journal';
import { type DumpScope } from '../../contract/messages';
import { type DeviceOpener } from '../../contract/openers';
import { type ResourceFacts } from '../../contract/refusals';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { type FileSpace } from '../../diagnosis/disk-space';

/** Milliseconds that a reader of events waits for a worker's state: if its events have told it, and if not. */
const [PATIENCE, PATIENCE_WITH_UNKNOWN] = [2000, 30_000];

/** The `exists` events of one resource. */
export interface ResourceDump {
  readonly name: string;
  readonly events: readonly ControlEvent[];
}

/** An answer waits while the worker restarts, and is empty if it has ended. */
export interface OtherWorker {
  /** `use` is called in order with the worker's events. */
  dump(scope: DumpScope | undefined, use: (snapshots: readonly ResourceSnapshot[]) => void): void;
  /** It has sent its state at least once. */
  readonly isKnown: boolean;
  /** Its state as of its last event. Readers are told of a loss if its next event does not follow on from that. */
  lastKnown(): readonly ResourceDump[];
  journal(resource: string): Promise<readonly JournalEntry[]>;
  facts(resource?: string): Promise<readonly ResourceFacts[]>;
  openers(): Promise<readonly DeviceOpener[]>;
  fileSpace(): Promise<readonly FileSpace[]>;
}

export interface OtherWorkers {
  /** The one that has this resource or minor, if it is not the first. Without a scope: all. */
  concerned(scope?: DumpScope): readonly OtherWorker[];
  /** The state of the host is about to be gathered for a reader of events, or has been. */
  noteDump(): void;
  /** Sorts by the time of creation. */
  inOrder<Item extends { readonly name: string }>(resources: readonly Item[]): Item[];
}

export interface Snapshots {
  /** State of one resource of this worker (none if unknown), or of all in the order of their creation. */
  snapshots(scope?: DumpScope): Iterable<ResourceSnapshot>;
  readonly others?: OtherWorkers | undefined;
}

/** Calls `use` with the resources of the whole host, at once if no other worker is concerned. */
export function gatherSnapshots(
  source: Snapshots,
  scope: DumpScope | undefined,
  use: (snapshots: Iterable<ResourceSnapshot>) => void,
): void {
  const { others } = source;
  const concerned = others?.concerned(scope) ?? [];
  if (others === undefined || concerned.length === 0) return use(source.snapshots(scope));
  const found: ResourceSnapshot[] = [];
  let open = concerned.length;
  for (const worker of concerned)
    worker.dump(scope, (snapshots) => {
      found.push(...snapshots);
      if (--open === 0) use(others.inOrder([...source.snapshots(scope), ...found]));
    });
}

const dumpOf = (snapshot: ResourceSnapshot): ResourceDump => ({
  name: snapshot.name,
  events: dumpEvents(snapshot),
});

/**
 * Calls `use` with the state of the whole host. A worker leaves `awaited` at the point of its events that its dump shows. This worker's own
 * resources are taken last, so none of its events falls between them and that call.
 *
 * For a reader that goes on to follow the events, a worker that does not answer is shown as it was last known. That is what an older reader
 * sees of it too, and the events of the other workers are not held up.
 */
export function gatherDumps(
  source: Snapshots,
  awaited: Set<OtherWorker>,
  isLive: boolean,
  use: (dumps: Iterable<ResourceDump>) => void,
): void {
  const { others } = source;
  const own = (): Iterable<ResourceDump> => Iterator.from(source.snapshots()).map(dumpOf);
  if (others === undefined || awaited.size === 0) return use(own());
  const found: ResourceDump[] = [];
  others.noteDump();
  for (const worker of [...awaited]) {
    const take = (dumps: readonly ResourceDump[]): void => {
      clearTimeout(timer);
      if (!awaited.delete(worker)) return;
      found.push(...dumps);
      if (awaited.size > 0) return;
      others.noteDump();
      use(others.inOrder([...own(), ...found]));
    };
    const patience = worker.isKnown ? PATIENCE : PATIENCE_WITH_UNKNOWN;
    const timer = isLive ? setTimeout(() => take(worker.lastKnown()), patience) : undefined;
    worker.dump(undefined, (snapshots) => take(snapshots.map(dumpOf)));
  }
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
