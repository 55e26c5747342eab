/** One DRBD host: the registry of its resources and minors, and the entry point of requests (architecture.md section 4). */
import { type DeviceOpener } from '../contract/openers';
import { type ResourceFacts } from '../contract/refusals';
import { type ResourceSnapshot } from '../contract/snapshot';
import { type ExportedDevice } from './application-io';
import { DeviceExport } from './data/device-export';
import { deviceOpeners } from './facts/opener-texts';
import { type Actions } from './model/actions';
import { Endpoints } from './model/endpoints';
import { logLine } from './model/object-log';
import {
  Connection,
  type Device,
  type HostSettings,
  type HostState,
  PeerDevice,
  type Resource,
} from './model/objects';
import { type PeerFault } from './model/packet-handler';
import { noteRefusal } from './model/refusals';
import { resourceFacts } from './notify/facts';
import { type EventSubscriber, Notifier } from './notify/notifier';
import { resourceSnapshot } from './notify/snapshot';
import { type EnginePorts, type TimerHandle } from './ports';
import { VolumeCopies } from './volume-copies';
import { MemoryBudget } from './memory-budget';
import { type ResyncsElsewhere } from '../contract/between-workers';

/** One resource, by its name or one of its minors; undefined: all, in the order of their creation. */
type Scope = string | { readonly minor: number } | undefined;

export class Host implements HostState {
  readonly resources = new Map<string, Resource>();
  readonly minors = new Map<number, Device>();
  readonly takenDown: HostState['takenDown'] = new Map();
  readonly endpoints = new Endpoints<Connection>();
  readonly memory = this.ports.memory ?? new MemoryBudget();
  readonly notices = new Notifier();
  /** How many devices may sync at a time, 0 for all (data/resync/parallel-resyncs.ts). */
  readonly resyncLimit: { most: number; timer: TimerHandle | undefined } = { most: 0, timer: undefined };
  resyncsElsewhere: ResyncsElsewhere | undefined = undefined;

  private readonly exports = new WeakMap<Device, DeviceExport>();

  constructor(
    readonly ports: EnginePorts,
    readonly settings: HostSettings,
    readonly actions: Actions,
  ) {}

  snapshots(scope?: Scope): ResourceSnapshot[] {
    return this.resourcesIn(scope).map(resourceSnapshot);
  }
  facts(name?: string): ResourceFacts[] {
    return this.resourcesIn(name).map(resourceFacts);
  }
  private resourcesIn(scope: Scope): Resource[] {
    if (scope === undefined) return [...this.resources.values()];
    const resource =
      typeof scope === 'string' ? this.resources.get(scope) : this.minors.get(scope.minor)?.resource;
    return resource === undefined ? [] : [resource];
  }
  openers(): DeviceOpener[] {
    return [...this.minors.values()].flatMap(deviceOpeners);
  }
  /** `subscriber` gets every event from now on; the returned function ends that. */
  subscribe(subscriber: EventSubscriber): () => void {
    return this.notices.subscribe(subscriber);
  }
  exported(device: Device): ExportedDevice {
    const known = this.exports.get(device) ?? new DeviceExport(device);
    this.exports.set(device, known);
    return known;
  }
  copies(resource: string, volume: number): VolumeCopies | undefined {
    const device = this.resources.get(resource)?.volume(volume);
    return device && new VolumeCopies(device, this.exported(device));
  }
  reportPeerFault(fault: PeerFault): void {
    logLine(fault.on, fault.level, fault.text, fault.event);
    const connection = fault.on instanceof PeerDevice ? fault.on.connection : fault.on;
    if (connection instanceof Connection) noteRefusal(connection, { kind: 'peer-fault', text: fault.text });
    this.settings.onPeerFault?.(fault);
  }
  deviceAppeared(device: Device): void {
    this.settings.exportListener?.onDeviceAppeared(this.exported(device));
  }
  deviceGone(device: Device): void {
    this.settings.exportListener?.onDeviceGone(this.exported(device));
  }
  deviceResized(device: Device): void {
    this.settings.exportListener?.onDeviceResized(this.exported(device));
  }
}
