import { NO_MEMBERSHIP } from '../../contract/membership';
import { type ConfirmedPosition, type StoredVotes, type Vote } from '../../engine/ports';
import { HostEvent, type HostLife } from './host-life';
import { type RandomStream } from './random-stream';
import { type World } from './world';

/** A machine's own storage for votes. A store takes 0.2 to 5 ms, and is lost if the life ends before. */
export class HostVotes {
  private readonly stored = new Map<string, Vote>();
  private readonly positions = new Map<string, ConfirmedPosition>();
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

  readonly recallPosition = (resource: string, volume: number): ConfirmedPosition | undefined =>
    this.positions.get(`${resource}/${volume}`);

  /** Returns what sets the votes back to the present ones. */
  snapshot(): () => void {
    const [votes, positions] = [[...this.stored], [...this.positions]];
    return () => {
      this.clear();
      for (const [name, vote] of votes) this.stored.set(name, vote);
      for (const [name, position] of positions) this.positions.set(name, position);
    };
  }
  clear(): void {
    this.stored.clear();
    this.positions.clear();
  }

  portFor(life: HostLife): StoredVotes {
    const store: StoredVotes['store'] = (resource, volume, vote, done) => {
      const event = new Stored(life, () => {
        if (!this.fails) this.stored.set(`${resource}/${volume}`, vote);
        done(!this.fails);
      });
      this.world.events.push(event, this.world.now() + this.delay + 0.2 * 25 ** this.random.fraction());
    };
    const storePosition: StoredVotes['storePosition'] = (resource, volume, position) => {
      const event = new Stored(
        life,
        () => void (this.fails || this.positions.set(`${resource}/${volume}`, position)),
      );
      this.world.events.push(event, this.world.now() + this.delay + 1);
    };
    return { recall: this.recall, store, recallPosition: this.recallPosition, storePosition };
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
