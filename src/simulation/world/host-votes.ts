import { type StoredVotes } from '../../engine/ports';
import { HostEvent, type HostLife } from './host-life';
import { type RandomStream } from './random-stream';
import { type World } from './world';

/** A machine's own storage for votes. A store takes 0.2 to 5 ms, and is lost if the life ends before. */
export class HostVotes {
  private readonly stored = new Map<string, bigint>();
  /** Further milliseconds for each store. */
  delay = 0;

  constructor(
    private readonly world: World,
    private readonly random: RandomStream,
  ) {}

  readonly recall = (resource: string, volume: number): bigint =>
    this.stored.get(`${resource}/${volume}`) ?? 0n;

  clear(): void {
    this.stored.clear();
  }

  portFor(life: HostLife): StoredVotes {
    const store: StoredVotes['store'] = (resource, volume, uuid, done) => {
      const event = new Stored(life, () => {
        this.stored.set(`${resource}/${volume}`, uuid);
        done();
      });
      this.world.events.push(event, this.world.now() + this.delay + 0.2 * 25 ** this.random.fraction());
    };
    return { recall: this.recall, store };
  }
}

class Stored extends HostEvent {
  constructor(
    life: HostLife,
    protected readonly handle: () => void,
  ) {
    super(life);
  }
}
