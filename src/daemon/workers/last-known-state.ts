/** The state of a further worker, as its dump and its events since have told it. */
import { type ControlEvent } from '../../contract/events';
import { type ResourceDump } from '../control/other-workers';

type ObjectEvent = Exclude<ControlEvent, { kind: 'helper' } | { action: 'rename' }>;
type Present = Exclude<ObjectEvent, { action: 'destroy' }>;

/** The order of a dump. */
const KINDS: readonly Present['kind'][] = ['resource', 'connection', 'path', 'device', 'peer-device'];

/** Names the object within its resource. */
function keyOf(event: ObjectEvent): string {
  const peer = 'peerNodeId' in event ? event.peerNodeId : undefined;
  const path =
    event.kind === 'path' ? [event.local, event.remote].flatMap(({ host, port }) => [host, port]) : [];
  return [event.kind, peer, 'volume' in event ? event.volume : undefined, ...path].join(' ');
}

export class LastKnownState {
  /** The last event of each object, which has all of its state. */
  private readonly resources = new Map<string, Map<string, Present>>();

  constructor(dump: readonly ControlEvent[]) {
    for (const event of dump) this.apply(event);
  }

  apply(event: ControlEvent): void {
    const { resources } = this;
    if (event.kind === 'helper') return;
    const objects = resources.get(event.resource) ?? new Map<string, Present>();
    if (event.action === 'rename') {
      resources.delete(event.resource);
      resources.set(event.newName, objects);
    } else if (event.action !== 'destroy') resources.set(event.resource, objects.set(keyOf(event), event));
    else if (event.kind === 'resource') resources.delete(event.resource);
    else objects.delete(keyOf(event));
  }

  dumps(): ResourceDump[] {
    return [...this.resources].map(([name, objects]) => ({
      name,
      events: [...objects.values()]
        .sort((one, other) => KINDS.indexOf(one.kind) - KINDS.indexOf(other.kind))
        .map((event, index) => ({
          ...event,
          resource: name,
          action: 'exists',
          continues: index + 1 < objects.size,
        })),
    }));
  }
}
