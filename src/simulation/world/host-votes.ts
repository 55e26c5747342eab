import { NO_MEMBERSHIP } from '../../contract/membership';
import { type StoredVotes, type Vote } from '../../engine/ports';
import { HostEvent, type HostLife } from './host-life';
import { type RandomStream } from './random-stream';
import { type World } from './world';

/** A machine's own storage for votes. A store takes 0.2 to 5 ms, and is lost if the life ends before. */
export class HostVotes {
  private readonly stored = new Map<string, Vote>();
  /** Further milliseconds for each store. */
  delay = 0;
  /** As a file system that has turned read-only. */
  fails = false;

  constructor(
    private readonly world: World,
    private readonly random: RandomStream,
  ) {}

  readonly recall = (resource: string, volume: number): Vote =>
    this.stored.get(`${resource}/${volume}`) ?? { uuid: 0n, membership: NO_MEMBERSHIP };

  /** Returns what sets the votes back to the present ones. */
  snapshot(): () => void {
    const votes = [...this.stored];
    return () => {
      this.clear();
      for (const [name, vote] of votes) this.stored.set(name, vote);
    };
  }
  clear(): void {
    this.stored.clear();
  }

  portFor(life: HostLife): StoredVotes {
    const store: StoredVotes['store'] = (resource, volume, vote, done) => {
      const event = new Stored(life, () => {
        if (!this.fails) this.stored.set(`${resource}/${volume}`, vote);
        done(!this.fails);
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
