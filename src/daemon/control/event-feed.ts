/** The events of one client of the control socket: a dump, then every later event, until it is told that it has missed some. */
import { type ControlEvent } from '../../contract/events';
import { type ServerMessage } from '../../contract/messages';
import { encodeMessage } from '../../channel/message-codec';
import { gatherDumps, type OtherWorker, type ResourceDump, type Snapshots } from './other-workers';

export interface FeedOutlet {
  write(text: string): void;
  /** Bytes that are on their way to the client. */
  readonly outstanding: number;
}

/** While a dump is gathered. */
interface Gathering {
  /** Their events are in the dump that they are yet to give. */
  readonly awaited: ReadonlySet<OtherWorker>;
  /** Of the other workers, as JSON. */
  readonly events: string[];
  hasGap: boolean;
}

const send = (outlet: FeedOutlet, message: ServerMessage): void => outlet.write(encodeMessage(message));

export class EventFeed {
  /** It wants events at all. */
  isLive = false;
  /** It was told of a loss, and gets nothing until it has asked for a new dump. */
  private isStale = false;
  /** Each client has its own numbers: it waits for the next one, so none may be left out. */
  private sequence = 0;
  private gathering: Gathering | undefined;
  /** Outstanding bytes up to which events are queued: a dump does not count against its reader. */
  private allowance: number;

  constructor(
    private readonly outlet: FeedOutlet,
    private readonly backlog: number,
  ) {
    this.allowance = backlog;
  }

  get isGathering(): boolean {
    return this.gathering !== undefined;
  }

  /** Answers the request `id`. `done` may be called at once. */
  sendDump(source: Snapshots, id: number, done: () => void): void {
    const awaited = new Set(source.others?.concerned());
    const gathering: Gathering = { awaited, events: [], hasGap: false };
    [this.gathering, this.isStale] = [gathering, false];
    gatherDumps(source, awaited, this.isLive, (dumps) => {
      this.gathering = undefined;
      this.writeDump(dumps, id);
      for (const event of gathering.events) this.writeEvent(event);
      this.allowance = this.backlog + this.outlet.outstanding;
      if (gathering.hasGap) this.reportLoss();
      done();
    });
  }
  private writeDump(dumps: Iterable<ResourceDump>, id: number): void {
    const lineOf = (event: ControlEvent): string => encodeMessage({ type: 'event', seq: 0, event });
    for (const { events } of dumps) this.outlet.write(events.map(lineOf).join(''));
    send(this.outlet, { type: 'dump-end', id });
  }
  private writeEvent(event: string): void {
    this.outlet.write(`{"type":"event","seq":${++this.sequence},"event":${event}}\n`);
  }

  /** `event` is JSON, the same for every reader. `from`: it is not this worker's own, whose state is dumped last. */
  publish(event: string, from: OtherWorker | undefined): void {
    const { gathering } = this;
    if (!this.isLive || this.isStale) return;
    if (gathering !== undefined) {
      if (from !== undefined && !gathering.awaited.has(from)) gathering.events.push(event);
    } else if (this.outlet.outstanding > this.allowance) this.reportLoss();
    else this.writeEvent(event);
  }
  reportLoss(): void {
    if (this.gathering !== undefined) this.gathering.hasGap = true;
    else if (this.isLive && !this.isStale) {
      this.isStale = true;
      send(this.outlet, { type: 'overrun', lost: 1 });
    }
  }
  onDrained(): void {
    this.allowance = this.backlog;
  }
}
