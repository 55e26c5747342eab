import { EventQueue, CallbackEvent, type SimulatedEvent } from './event-queue';
import { RandomStream } from './random-stream';
import { SimulatedHost, type StopKind } from './simulated-host';
import { SimulatedNetwork } from './simulated-network';
import { Trace } from './trace';

/**
 * A deterministic world of hosts, disks and cables. Everything random comes from the seed and everything that happens
 * is an event at a moment of simulated time, so that one seed is one history, bit for bit.
 */
export class World {
  readonly random: RandomStream;
  readonly network: SimulatedNetwork;
  readonly trace: Trace;
  readonly events = new EventQueue();
  private readonly hosts = new Map<string, SimulatedHost>();
  private time = 0;
  private happened = 0;
  /** Looks at the world after every event. */
  observer: () => void = () => undefined;

  /** `traceSink` gets every line of what happens. */
  constructor(
    seed: number,
    traceSink?: (line: string) => void,
    /** Decides delays, and what a crash leaves. Engines draw from `random`. */
    readonly luck = RandomStream.fromSeed(seed),
  ) {
    this.random = RandomStream.fromSeed(seed);
    this.trace = new Trace(
      traceSink && ((line) => traceSink(`${this.time.toFixed(3).padStart(12)} ${line}`)),
    );
    this.network = new SimulatedNetwork(this, luck.split('network'));
  }

  /** Milliseconds since the world began. */
  now(): number {
    return this.time;
  }
  get eventCount(): number {
    return this.happened;
  }
  /** A new machine, not started. */
  addHost(name: string, addresses: readonly string[]): SimulatedHost {
    const host = new SimulatedHost(name, addresses, this);
    this.hosts.set(name, host);
    return host;
  }
  host(name: string): SimulatedHost {
    const host = this.hosts.get(name);
    if (host === undefined) throw new Error(`no host ${name}`);
    return host;
  }
  crash(name: string, kind: StopKind = 'power-lost'): void {
    this.host(name).stop(kind);
  }
  /** `action` runs `delay` milliseconds from now, outside of any host's input. */
  later(delay: number, action: () => void): void {
    this.events.push(new CallbackEvent(action), this.time + delay);
  }

  get nextEvent(): SimulatedEvent | undefined {
    return this.events.peek();
  }
  /** One event. False if there is none before `limit` (milliseconds since the world began). */
  step(limit = Infinity): boolean {
    const event = this.events.peek();
    if (event === undefined || event.time > limit) return false;
    this.events.pop();
    this.time = event.time;
    this.happened++;
    this.trace.moment(event.time);
    event.happen();
    this.observer();
    return true;
  }
  /** Lets `milliseconds` pass. */
  run(milliseconds: number): void {
    const end = this.time + milliseconds;
    while (this.step(end));
    this.time = end;
  }
  /**
   * Runs until `condition` holds, looked at every `interval` milliseconds. False if it does not hold after
   * `milliseconds`.
   */
  runUntil(condition: () => boolean, milliseconds: number, interval = 10): boolean {
    const end = this.time + milliseconds;
    while (!condition()) {
      if (this.time >= end) return false;
      this.run(interval);
    }
    return true;
  }
}
