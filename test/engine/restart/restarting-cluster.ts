/** A simulated cluster whose daemons are reloaded and killed, under an application that never stops writing. */
import { type Opener } from '../../../src/engine/application-io';
import { FormerBitmap } from '../../../src/engine/bitmap/shared-bitmap';
import { type Resource } from '../../../src/engine/model/objects';
import { awaitPeer } from '../../../src/engine/restart/await-peer';
import {
  drain,
  keepRole,
  leavePeers,
  rejoinPeers,
  takeDown,
  whyNotNow,
} from '../../../src/engine/restart/leave-cluster';
import { recordOf, type ResourceRecord } from '../../../src/engine/restart/resource-record';
import { Resumption } from '../../../src/engine/restart/resumption';
import { QuorumCluster } from '../hosts/quorum-cluster';
import { DATA_SECTORS, type TestHost } from '../hosts/two-hosts';

const BLOCK = 4096;
const BLOCKS = DATA_SECTORS / 8;
/** Milliseconds: for the start of a daemon, and that I/O waits. */
const [START, PATIENCE] = [150, 20_000];

/** Four writers, each with blocks of its own. As the kernel does, it sends again what a dead daemon has not completed. */
class Application {
  readonly errors: number[] = [];
  /** What each block must hold; it is left out while it is being written. */
  readonly expected = new Map<number, number>();
  completed = 0;
  private opener: Opener | undefined;
  private readonly inFlight = new Set<number>();
  private readonly counts = [0, 0, 0, 0];
  private isHeld = false;

  constructor(
    private readonly cluster: RestartingCluster,
    readonly host: TestHost,
  ) {}

  get isIdle(): boolean {
    return this.inFlight.size === 0;
  }
  /** Within an input. */
  open(done: () => void): void {
    this.host.device?.open({ command: 'test', pid: 1 }, true, false, {
      onOpened: (opener) => {
        this.opener = opener;
        this.inFlight.clear();
        this.hold(false);
        done();
      },
      onOpenFailed: (error) => void this.errors.push(error),
    });
  }
  hold(isHeld: boolean): void {
    this.isHeld = isHeld;
    for (let writer = 0; writer < this.counts.length; writer++) this.write(writer);
  }
  close(): void {
    this.opener?.close();
  }
  private write(writer: number): void {
    const { opener } = this;
    if (this.isHeld || opener === undefined || this.inFlight.has(writer)) return;
    const count = this.counts[writer] ?? 0;
    const [block, value] = [((count * 331) % (BLOCKS / 4)) * 4 + writer, 1 + (count % 255)];
    this.inFlight.add(writer);
    this.expected.delete(block);
    const onIoDone = (error: number): void => {
      if (error === 0) this.expected.set(block, value);
      else this.errors.push(error);
      this.completed++;
      this.counts[writer] = count + 1;
      this.inFlight.delete(writer);
      this.host.engine.ports.scheduler.after(this.cluster.writePause, { onTimer: () => this.write(writer) });
    };
    opener.write(block * BLOCK, new Uint8Array(BLOCK).fill(value), false, { onIoDone });
  }
}

/** `ended` once the users of the resource go on, get errors, or the reload is refused. */
export interface Restart {
  ended?: 'resumed' | `refused: ${string}` | `failed: ${string}`;
}

export class RestartingCluster extends QuorumCluster {
  application: Application | undefined;
  writePause = 20;
  hasBadDisk = false;

  constructor(...layout: ConstructorParameters<typeof QuorumCluster>) {
    super(...layout);
    for (const host of this.hosts) host.onPeerAway = awaitPeer;
  }
  startWriting(host: TestHost): Application {
    const application = new Application(this, host);
    this.application = application;
    host.primary();
    host.machine.input(() => application.open(() => undefined));
    this.expectWrites();
    return application;
  }
  expectWrites(): void {
    const target = (this.application?.completed ?? 0) + 40;
    this.until(() => (this.application?.completed ?? 0) >= target);
  }
  /** No request has failed, and all disks have every completed write. */
  expectAllWritten(): void {
    const { application } = this;
    if (application === undefined) throw new Error('nobody writes');
    this.expectWrites();
    application.hold(true);
    this.until(() => application.isIdle);
    this.expectHealthy();
    if (application.errors.length > 0) throw new Error(`I/O errors\n${this.logs()}`);
    const [first, ...others] = this.hosts.filter((host) => host.engine.minors.get(0)?.backing !== undefined);
    const contents = Buffer.from(first?.contents() ?? []);
    expect([...application.expected].filter(([block, value]) => contents[block * BLOCK] !== value)).toEqual(
      [],
    );
    for (const other of others) expect(contents.equals(other.contents())).toBe(true);
  }

  resourceOf(host: TestHost): Resource {
    const resource = host.engine.resources.get('r0');
    if (resource === undefined) throw new Error(`${host.name} is down`);
    return resource;
  }
  private usersOn(host: TestHost): Application | undefined {
    return this.application?.host === host ? this.application : undefined;
  }

  /** Returns what starts the next daemon. */
  crashDaemon(host: TestHost, record = recordOf(this.resourceOf(host))): () => Restart {
    this.kill(host);
    return () => this.restart(host, record, 'crash', {});
  }
  reload(host: TestHost): Restart {
    const [restart, resource, users] = [{} as Restart, this.resourceOf(host), this.usersOn(host)];
    const record = recordOf(resource);
    const refuse = (reason: string): void =>
      rejoinPeers(host.engine, resource, record.snapshot, () => {
        users?.hold(false);
        restart.ended = `refused: ${reason}`;
      });
    const handOver = (): void => {
      keepRole(resource);
      users?.close();
      takeDown(host.engine, resource, record, (last, refusal) => {
        if (refusal !== undefined) restart.ended = `failed: ${refusal}`;
        else this.world.later(1, () => (this.kill(host), this.restart(host, last, 'reload', restart)));
      });
    };
    const leave = (): void => leavePeers(resource, (refusal) => (refusal ? refuse(refusal) : handOver()));
    host.machine.input(() => {
      const obstacle = whyNotNow(record.snapshot);
      if (obstacle !== undefined) return refuse(obstacle);
      users?.hold(true);
      drain(resource, 5000, (late) => (late ? refuse(late) : leave()));
    });
    return restart;
  }
  private restart(
    host: TestHost,
    record: ResourceRecord,
    after: 'reload' | 'crash',
    restart: Restart,
  ): Restart {
    const former = host.sharedMemory && FormerBitmap.take(host.sharedMemory);
    const users = this.usersOn(host);
    const setUp = (resumption: Resumption): void =>
      resumption.attachAndConnect(new Map(former && [[0, former]]), (refusals) => {
        if (!this.hasBadDisk) expect(refusals).toEqual([]);
        resumption.whenReady(PATIENCE, (failure) => {
          const settle = (): void =>
            resumption.settleRole(failure !== undefined, () => {
              restart.ended = failure === undefined ? 'resumed' : `failed: ${failure}`;
            });
          if (failure === undefined && users !== undefined) users.open(settle);
          else settle();
        });
      });
    this.world.later(START, () => {
      host.startDaemon();
      host.machine.recallSizes(record.volumes.flatMap(({ disks }) => disks));
      host.machine.input(() => {
        const resumption = new Resumption(host.engine, record, after);
        resumption.createObjects(() => setUp(resumption));
      });
    });
    return restart;
  }
  endOf(restart: Restart): Restart['ended'] {
    this.until(() => restart.ended !== undefined, 100_000);
    return restart.ended;
  }
  expectResumed(restart: Restart): void {
    if (this.endOf(restart) !== 'resumed') throw new Error(`${restart.ended}\n${this.logs()}`);
  }
}
