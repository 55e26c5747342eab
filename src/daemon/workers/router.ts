/** Sends each request to the worker that has its resource. A new resource gets a worker here, and a stacked one joins that of the lower one. */
import { setTimeout as pause } from 'node:timers/promises';
import { ErrorCode, isSuccess } from '../../contract/codes';
import { type DumpScope } from '../../contract/messages';
import { type Attach, type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ResourceSnapshot } from '../../contract/snapshot';
import { ConnectionState, Role } from '../../contract/states';
import { refuse } from '../../engine/admin/answer';
import { isOpen } from '../../engine/restart/resource-record';
import { objectRequests } from '../../engine/restart/set-up';
import { FIRST_WORKER } from '../../host-files/worker-files';
import { type Caller } from '../control/served-client';
import { deviceAt, deviceNumber } from '../disk/device-at';
import { type PlacedResource, type Placement } from './placement';

type Respond = (reply: ControlReply) => void;

export interface Worker {
  request(request: ControlRequest, respond: Respond, caller: Caller): void;
  dump(scope: DumpScope | undefined, use: (snapshots: readonly ResourceSnapshot[]) => void): void;
  whenKnown(action: () => void): void;
}
export interface WorkerPool {
  /** The first worker, if that one has gone. */
  get(worker: number): Worker;
  /** The numbers that a new resource may get. */
  choices(): readonly number[];
  /** Starts it unless it runs. False if that is not possible. */
  start(worker: number): boolean;
  /** Readers of events may have another state than the host. */
  reportLoss(): void;
  readonly isSingle: boolean;
  /** Where the block devices' nodes are. */
  readonly nodeDirectory: string;
}

const NOT_STORED = refuse(
  ErrorCode.InvalidRequest,
  'The run directory is full. Free some space there, and try again.',
);

/** Milliseconds: between two looks whether a resource's other requests are answered, and for how long. */
const [LOOK, PATIENCE] = [5, 10_000];

/** Nobody notices if it is taken down and set up again. */
const isUnused = (snapshot: ResourceSnapshot): boolean =>
  snapshot.info.role !== Role.Primary &&
  !isOpen(snapshot) &&
  snapshot.connections.every(({ info }) => info.connection === ConnectionState.StandAlone);

const hasIndex = ({ metaIndex }: Pick<Attach, 'metaIndex'>): boolean => metaIndex >= 0;

const apart = (file: string, resource: string): string =>
  `${file} may belong to another worker of the daemon than ${resource}. Take ${resource} down and up again, or set UDRBD_WORKERS=1.`;

export class Router {
  /** Of each resource that may be about to move: the requests that wait for that. */
  private readonly held = new Map<PlacedResource, (() => void)[]>();
  /** Readers are not told that they go down and come up. */
  readonly moving = new Set<string>();
  private dumps = 0;

  constructor(
    private readonly placement: Placement,
    private readonly pool: WorkerPool,
  ) {}

  /** A dump may show a resource in the middle of its move. */
  noteDump(): void {
    this.dumps++;
  }

  route(request: ControlRequest, respond: Respond, caller: Caller): void {
    const scope = 'resource' in request ? request.resource : { minor: request.minor };
    const placed = this.placement.find(scope) ?? this.place(request);
    if (placed === undefined) {
      const last = this.placement.workerOf(scope);
      return this.pool
        .get(this.pool.choices().includes(last) ? last : FIRST_WORKER)
        .request(request, respond, caller);
    }
    const waiting = this.held.get(placed);
    if (waiting !== undefined) return void waiting.push(() => this.route(request, respond, caller));
    if (request.command === 'attach' && !this.pool.isSingle)
      return void this.attach(placed, request, respond, caller);
    const conflict = this.placement.conflict(placed, request);
    if (conflict === undefined) return this.send(placed, request, respond, caller);
    // What a worker had before its crash may be gone.
    this.pool.get(conflict.worker).whenKnown(() => {
      const reply = this.placement.conflict(placed, request)?.reply;
      if (reply === undefined) this.route(request, respond, caller);
      else respond(reply);
    });
  }

  private place(request: ControlRequest): PlacedResource | undefined {
    if (request.command !== 'new-resource') return undefined;
    const worker = this.placement.choose(request.resource, this.pool.choices());
    return this.placement.add(request.resource, this.pool.start(worker) ? worker : FIRST_WORKER);
  }

  private send(placed: PlacedResource, request: ControlRequest, respond: Respond, caller: Caller): void {
    let isStored = this.placement.begin(placed, request) || placed.worker === FIRST_WORKER;
    if (!isStored && !placed.exists) [placed.worker, isStored] = [FIRST_WORKER, true];
    const answer: Respond = (reply) => {
      if (request.command === 'new-resource' && isSuccess(reply.code)) placed.exists = true;
      this.placement.end(placed, request);
      respond(reply);
    };
    if (!isStored && request.command === 'new-minor') answer(NOT_STORED);
    else this.pool.get(placed.worker).request(request, answer, caller);
  }

  /**
   * A stacked disk is reached within its worker, and from another one only as a block device. One process claims a device with indexed
   * meta-data for all who share it, so those resources belong in the first worker.
   */
  private async attach(
    placed: PlacedResource,
    request: Attach,
    respond: Respond,
    caller: Caller,
  ): Promise<void> {
    const waiting: (() => void)[] = [];
    this.held.set(placed, waiting);
    const lower = await this.lowerResource(request.backingDevice);
    const wanted = hasIndex(request) ? FIRST_WORKER : (lower?.worker ?? placed.worker);
    let refusal = wanted === placed.worker ? undefined : await this.moveIfUnused(placed, wanted, caller);
    if (
      lower !== undefined &&
      lower.worker !== placed.worker &&
      (await deviceNumber(request.backingDevice)) === undefined
    )
      refusal ??= refuse(ErrorCode.OpenBackingDevice, apart(request.backingDevice, placed.name));
    const explain: Respond = (reply) =>
      respond(
        hasIndex(request) && reply.code === ErrorCode.MetaDeviceClaimed
          ? { ...reply, infoTexts: [...reply.infoTexts, apart(request.metaDevice, placed.name)] }
          : reply,
      );
    this.held.delete(placed);
    if (refusal === undefined) this.send(placed, request, explain, caller);
    else respond(refusal);
    for (const goOn of waiting) goOn();
  }
  private async lowerResource(file: string): Promise<PlacedResource | undefined> {
    const { placement, pool } = this;
    const devices = () =>
      [...placement.all].flatMap(({ name, minors }) =>
        [...minors].map(([minor, volume]) => ({ minor, volume, resourceName: name })),
      );
    const device = (minor: number) => devices().find((one) => one.minor === minor);
    const found = await deviceAt(file, { device, devices, nodeDirectory: pool.nodeDirectory });
    return found && placement.find(found.resourceName);
  }
  /** Resolves with a refusal if the move has failed half way. */
  private async moveIfUnused(
    placed: PlacedResource,
    worker: number,
    caller: Caller,
  ): Promise<ControlReply | undefined> {
    for (let waited = 0; placed.requests.size > 0 && waited < PATIENCE; waited += LOOK) await pause(LOOK);
    const [snapshot] = await new Promise<readonly ResourceSnapshot[]>((resolve) =>
      this.pool.get(placed.worker).dump(placed.name, resolve),
    );
    if (snapshot === undefined || !isUnused(snapshot) || placed.requests.size > 0) return undefined;
    for (const disk of snapshot.devices.flatMap((device) => device.disk ?? []))
      if (hasIndex(disk) || (await this.lowerResource(disk.backingDevice)) !== undefined) return undefined;
    return this.move(placed, snapshot, worker, caller);
  }
  private async move(
    placed: PlacedResource,
    snapshot: ResourceSnapshot,
    worker: number,
    caller: Caller,
  ): Promise<ControlReply | undefined> {
    const ask = (request: ControlRequest): Promise<ControlReply> =>
      new Promise((resolve) => this.send(placed, request, resolve, caller));
    const keepsItPlaced = { command: 'new-resource', resource: placed.name, nodeId: 0, options: {} } as const;
    this.placement.begin(placed, keepsItPlaced);
    const attaches = snapshot.devices.flatMap(({ minor, disk }): Attach[] =>
      disk ? [{ command: 'attach', minor, ...disk }] : [],
    );
    this.moving.add(placed.name);
    const { dumps } = this;
    let reply = await ask({ command: 'down', resource: placed.name });
    if (isSuccess(reply.code)) placed.worker = worker;
    for (const request of [...objectRequests(snapshot), ...attaches])
      if (isSuccess(reply.code)) reply = await ask(request);
    this.moving.delete(placed.name);
    if (!isSuccess(reply.code) || dumps !== this.dumps) this.pool.reportLoss();
    this.placement.end(placed, keepsItPlaced);
    return isSuccess(reply.code) ? undefined : reply;
  }
}
