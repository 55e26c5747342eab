/** The scrub gives way: while the application reads or writes, it works on one small piece at a time, and rests in between. */
import { largestRequest } from '../../engine/facts/device-limits';
import { type Device } from '../../engine/model/objects';
import { BLOCK } from '../../control/scrub/findings';
import { sleep, type Steps } from './steps';

/** Bytes of a piece, and pieces under way. */
const ALONE = { piece: 1 << 20, depth: 8 };
const BESIDE_APPLICATION = { piece: 512 << 10, depth: 1 };
/** Times as long as it has worked. */
const REST = 9;
/** Milliseconds: a disk that has stalled once does not stop the scrub for long; the application counts as active for so long. */
const [LONGEST_REST, ACTIVE_FOR] = [2000, 100];

export class Pace {
  private seen: number;
  private activeUntil = -Infinity;
  private workingSince = 0;
  /** When the bytes so far have taken as long as the rate says. */
  private dueAt = 0;

  /** `rate`: bytes a second. */
  constructor(
    private readonly device: Device,
    private readonly rate = Infinity,
  ) {
    this.seen = this.traffic;
    this.restart();
  }

  get piece(): number {
    const { piece } = this.isActive ? BESIDE_APPLICATION : ALONE;
    const most = Math.min(piece, largestRequest(this.device), this.rate / 4);
    return Math.max(BLOCK, most - (most % BLOCK));
  }
  get depth(): number {
    return (this.isActive ? BESIDE_APPLICATION : ALONE).depth;
  }
  /** The time since the last rest was no work. */
  restart(): void {
    this.workingSince = this.scheduler.now();
  }
  /** Before the next piece. */
  *rest(length: number): Steps {
    const now = this.scheduler.now();
    const giveWay = this.isActive ? Math.min(LONGEST_REST, REST * (now - this.workingSince)) : 0;
    const rest = Math.max(giveWay, this.dueAt - now);
    this.dueAt = Math.max(this.dueAt, now) + (1000 * length) / this.rate;
    if (rest >= 1) yield* sleep(this.scheduler, rest);
    this.restart();
  }

  private get scheduler() {
    return this.device.resource.host.ports.scheduler;
  }
  /** A Secondary sees the writes of the Primary, and not its reads. */
  private get traffic(): number {
    const { resource, io } = this.device;
    return resource.connections.reduce((sum, one) => sum + one.lastDagtag, resource.dagtag + io.readSectors);
  }
  private get isActive(): boolean {
    const [now, { traffic }] = [this.scheduler.now(), this];
    if (traffic !== this.seen || this.device.io.upperPending > 0) this.activeUntil = now + ACTIVE_FOR;
    this.seen = traffic;
    return now < this.activeUntil;
  }
}
