/** Which worker has which resource, with its minors and addresses. It follows the workers' events, and the requests that are under way. */
import { ErrorCode } from '../../contract/codes';
import { type ControlEvent } from '../../contract/events';
import { type DumpScope } from '../../contract/messages';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type SocketAddress } from '../../contract/snapshot';
import { refuse } from '../../engine/admin/answer';
import { cannotRename } from '../../engine/admin/resource-requests';
import { addressKey } from '../../engine/model/endpoints';
import { FIRST_WORKER, type Placed } from '../../host-files/worker-files';

/** Resources that are down, whose last worker is remembered: it has their history. */
const REMEMBERED = 4096;

/** Where the placement outlasts the first worker. */
export interface PlacementFiles {
  /** False if it could not be written. */
  write(placed: Placed): boolean;
  remove(resource: string): void;
}

interface Addresses {
  readonly local: SocketAddress;
  readonly remote: SocketAddress;
}
const pathKey = ({ local, remote }: Addresses): string => `${addressKey(local)} ${addressKey(remote)}`;

export class PlacedResource {
  /** Its worker has reported it, and not yet its end. */
  exists = false;
  /** The volume of each minor. */
  readonly minors = new Map<number, number>();
  readonly paths = new Map<string, Addresses>();
  /** Not answered yet: what they ask for is taken already. */
  readonly requests = new Set<ControlRequest>();

  constructor(
    public name: string,
    public worker: number,
    readonly order: number,
  ) {}

  get allMinors(): number[] {
    const asked = [...this.requests].flatMap((one) => (one.command === 'new-minor' ? one.minor : []));
    return [...new Set([...this.minors.keys(), ...asked])];
  }
  get allPaths(): Addresses[] {
    const asked = [...this.requests].flatMap((one) => (one.command === 'new-path' ? one : []));
    return [...this.paths.values(), ...asked];
  }
}

export class Placement {
  private readonly resources = new Map<string, PlacedResource>();
  /** The last resource that has claimed each minor or address. Look whether it still has it. */
  private readonly claims = new Map<number | string, PlacedResource>();
  private readonly lastWorkers = new Map<string, number>();
  private readonly written = new WeakMap<PlacedResource, string>();
  private count = 0;
  private claimsInUse = 0;

  constructor(
    private readonly files: PlacementFiles,
    stored: readonly Placed[],
  ) {
    for (const { resource, worker, order, minors } of stored) {
      const placed = this.add(resource, worker, order);
      placed.exists = true;
      for (const minor of minors) this.addMinor(placed, minor, -1);
      this.written.set(placed, JSON.stringify(this.placedOf(placed)));
    }
  }

  get all(): Iterable<PlacedResource> {
    return this.resources.values();
  }
  find(scope: DumpScope): PlacedResource | undefined {
    if (typeof scope === 'string') return this.resources.get(scope);
    const placed = this.claims.get(scope.minor);
    return placed?.allMinors.includes(scope.minor) === true ? placed : undefined;
  }
  countOf(worker: number): number {
    return this.resources.values().reduce((sum, one) => sum + Number(one.worker === worker), 0);
  }
  /** Also of a resource that is down. */
  workerOf(scope: DumpScope): number {
    const last = typeof scope === 'string' ? this.lastWorkers.get(scope) : undefined;
    return this.find(scope)?.worker ?? last ?? FIRST_WORKER;
  }
  /** The resource is to come up there, if that is one of the workers to choose from. */
  prefer(resource: string, worker: number): void {
    this.lastWorkers.delete(resource);
    this.lastWorkers.set(resource, worker);
    const [eldest = ''] = this.lastWorkers.keys();
    if (this.lastWorkers.size > REMEMBERED) this.lastWorkers.delete(eldest);
  }

  /** A new resource goes where it was before, or else to the first of `workers` with the fewest. */
  choose(resource: string, workers: readonly number[]): number {
    const last = this.lastWorkers.get(resource);
    if (last !== undefined && workers.includes(last)) return last;
    const counts = workers.map((worker) => this.countOf(worker));
    return workers[counts.indexOf(Math.min(...counts))] ?? FIRST_WORKER;
  }
  add(name: string, worker: number, order = this.count): PlacedResource {
    const placed = new PlacedResource(name, worker, order);
    this.count = Math.max(this.count, order + 1);
    this.resources.set(name, placed);
    return placed;
  }

  /** What the engine would answer if it had the resources of the other workers, too, and whose resource is in the way. */
  conflict(
    own: PlacedResource,
    request: ControlRequest,
  ): { readonly reply: ControlReply; readonly worker: number } | undefined {
    const against = (other: PlacedResource | undefined, code: number, ...texts: string[]) =>
      other && other.worker !== own.worker
        ? { reply: refuse(code, ...texts), worker: other.worker }
        : undefined;
    if (request.command === 'new-minor') return against(this.find(request), ErrorCode.MinorOrVolumeExists);
    if (request.command === 'rename-resource')
      return against(this.find(request.newName), ErrorCode.AlreadyExists, cannotRename(request.newName));
    if (request.command !== 'new-path') return undefined;
    const local = this.userOf('local', request);
    const hasBoth = local?.allPaths.some((path) => pathKey(path) === pathKey(request)) === true;
    return (
      against(local, hasBoth ? ErrorCode.LocalAndPeerAddress : ErrorCode.LocalAddress) ??
      against(this.userOf('remote', request), ErrorCode.PeerAddress)
    );
  }

  /** Before the request goes to its worker. False if the placement could not be stored. */
  begin(placed: PlacedResource, request: ControlRequest): boolean {
    if (request.command === 'new-minor' && this.find(request) === undefined)
      this.claims.set(request.minor, placed);
    if (request.command === 'new-path') this.claimPath(placed, request, false);
    placed.requests.add(request);
    return this.store(placed);
  }
  end(placed: PlacedResource, request: ControlRequest): void {
    placed.requests.delete(request);
    this.store(placed);
  }

  onEvent(worker: number, event: ControlEvent): void {
    const placed = this.apply(worker, event);
    if (placed !== undefined) this.store(placed);
  }
  /** The worker has exactly what these events of a dump show. */
  replace(worker: number, dump: readonly ControlEvent[]): void {
    const own = (): PlacedResource[] => [...this.all].filter((one) => one.worker === worker);
    for (const placed of own()) this.empty(placed);
    for (const event of dump) this.apply(worker, event);
    for (const placed of own()) this.store(placed);
  }
  /** Writes all files, also those that seem to be there. */
  storeAll(): boolean {
    return [...this.all].every((placed) => (this.written.delete(placed), this.store(placed)));
  }

  private apply(worker: number, event: ControlEvent): PlacedResource | undefined {
    if (event.action === 'change') return undefined;
    const isThere = event.action === 'create' || event.action === 'exists';
    const known = this.resources.get(event.resource);
    const placed =
      known ?? (event.kind === 'resource' && isThere ? this.add(event.resource, worker) : undefined);
    if (placed?.worker !== worker) return undefined;
    if (event.kind === 'resource' && event.action === 'rename') this.rename(placed, event.newName);
    else if (event.kind === 'resource' && isThere) placed.exists = true;
    else if (event.kind === 'resource') this.empty(placed);
    else if (event.kind === 'device' && isThere) this.addMinor(placed, event.minor, event.volume);
    else if (event.kind === 'device') placed.minors.delete(event.minor);
    else if (event.kind === 'path' && isThere) this.claimPath(placed, event, true);
    else if (event.kind === 'path') placed.paths.delete(pathKey(event));
    return placed;
  }
  private addMinor(placed: PlacedResource, minor: number, volume: number): void {
    placed.minors.set(minor, volume);
    this.claims.set(minor, placed);
  }
  private claimPath(placed: PlacedResource, { local, remote }: Addresses, exists: boolean): void {
    if (exists) placed.paths.set(pathKey({ local, remote }), { local, remote });
    for (const side of ['local', 'remote'] as const)
      if (exists || this.userOf(side, { local, remote }) === undefined)
        this.claims.set(`${side} ${addressKey({ local, remote }[side])}`, placed);
  }
  private userOf(side: keyof Addresses, path: Addresses): PlacedResource | undefined {
    const key = addressKey(path[side]);
    const placed = this.claims.get(`${side} ${key}`);
    return placed?.allPaths.some((one) => addressKey(one[side]) === key) === true ? placed : undefined;
  }
  private empty(placed: PlacedResource): void {
    placed.exists = false;
    placed.minors.clear();
    placed.paths.clear();
  }
  private rename(placed: PlacedResource, newName: string): void {
    this.resources.delete(placed.name);
    this.files.remove(placed.name);
    placed.name = newName;
    this.resources.set(newName, placed);
  }

  private placedOf({ name, worker, order, allMinors }: PlacedResource): Placed {
    return { resource: name, worker, order, minors: allMinors };
  }
  private store(placed: PlacedResource): boolean {
    if (!placed.exists && placed.requests.size === 0) return this.forget(placed);
    const text = JSON.stringify(this.placedOf(placed));
    if (text !== this.written.get(placed) && !this.files.write(this.placedOf(placed))) return false;
    this.written.set(placed, text);
    return true;
  }
  private forget(placed: PlacedResource): true {
    if (this.resources.get(placed.name) !== placed) return true;
    this.resources.delete(placed.name);
    this.files.remove(placed.name);
    this.prefer(placed.name, placed.worker);
    // Claims are not looked for when they end, but they must not pile up.
    if (this.claims.size > 2 * this.claimsInUse) this.pruneClaims();
    return true;
  }
  private pruneClaims(): void {
    for (const [key, placed] of this.claims)
      if (this.resources.get(placed.name) !== placed) this.claims.delete(key);
    this.claimsInUse = this.claims.size;
  }
}
