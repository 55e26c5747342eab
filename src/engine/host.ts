/**
 * One DRBD host: the registry of its resources and minors, and the door for requests (architecture.md section 4).
 */
import { type DeviceOpener } from '../control/contract/openers';
import { type ResourceFacts } from '../control/contract/refusals';
import { type ResourceSnapshot } from '../control/contract/snapshot';
import { type DataActions, type PeerActions } from './actions';
import { type ExportedDevice, type ExportListener } from './application-io';
import { Endpoints } from './endpoints';
import { resourceFacts } from './notify/facts';
import { Notifier, type EventSubscriber } from './notify/notifier';
import { resourceSnapshot } from './notify/snapshot';
import { Connection, type Device, PeerDevice, type Resource } from './objects';
import { type PeerFault } from './peer-fault';
import { type Disk, type EnginePorts, type TimerHandle } from './ports';
import { noteRefusal } from './refusals';
import { deviceOpeners } from './roles/opener-texts';
import { logLine } from './state/object-log';

export interface HostSettings {
  /** `uname -n`, for messages. */
  readonly nodeName: string;
  /** The highest protocol to offer: with 101 two engines talk to each other as to DRBD 8.4, for the simulator. */
  readonly protocolMax?: number | undefined;
  readonly exportListener?: ExportListener;
  /** Where a close is not told, as with a loop device: closes what nobody has open any more. `done` is an input of its own. */
  readonly lookAtOpeners?: (done: () => void) => void;
  /** Internal meta-data have followed the end of their disk. */
  readonly onMetaDataMoved?: (minor: number, disk: Pick<Disk, 'path' | 'size'>) => void;
  /** The minor works on another current UUID. No event tells of that, and the next daemon has to know it. */
  readonly onUuidExposed?: (minor: number) => void;
  /** `isolate` stops the I/O and the connections of that resource alone. `createHost` makes `throw` the default. */
  readonly onViolation?: 'throw' | 'isolate';
  /** Told of every packet that breaks the protocol: between hosts of this engine, a defect of one of the two. */
  readonly onPeerFault?: (fault: PeerFault) => void;
}

export class Host {
  readonly resources = new Map<string, Resource>();
  readonly minors = new Map<number, Device>();
  readonly endpoints = new Endpoints();
  readonly notices = new Notifier();
  /** How many devices may sync at a time, 0 for all (data/resync/parallel-resyncs.ts). */
  readonly resyncLimit: { most: number; timer: TimerHandle | undefined } = { most: 0, timer: undefined };

  constructor(
    readonly ports: EnginePorts,
    readonly settings: HostSettings,
    readonly peerActions: PeerActions,
    readonly dataActions: DataActions,
  ) {}

  /** State of one resource, by name or by a minor of it, or of all in the order of their creation. */
  snapshots(scope?: string | { readonly minor: number }): ResourceSnapshot[] {
    if (scope === undefined) return [...this.resources.values()].map(resourceSnapshot);
    const resource =
      typeof scope === 'string' ? this.resources.get(scope) : this.minors.get(scope.minor)?.resource;
    return resource === undefined ? [] : [resourceSnapshot(resource)];
  }
  /** Of one resource, or of all. */
  facts(name?: string): ResourceFacts[] {
    const resources = name === undefined ? [...this.resources.values()] : [this.resources.get(name)];
    return resources.flatMap((resource) => (resource === undefined ? [] : [resourceFacts(resource)]));
  }
  openers(): DeviceOpener[] {
    return [...this.minors.values()].flatMap(deviceOpeners);
  }
  /** `subscriber` gets every event from now on; the returned function ends that. */
  subscribe(subscriber: EventSubscriber): () => void {
    return this.notices.subscribe(subscriber);
  }
  exported(device: Device): ExportedDevice {
    return this.dataActions.exportedDevice(device);
  }
  reportPeerFault(fault: PeerFault): void {
    logLine(fault.on, fault.level, fault.text);
    const connection = fault.on instanceof PeerDevice ? fault.on.connection : fault.on;
    if (connection instanceof Connection) noteRefusal(connection, { kind: 'peer-fault', text: fault.text });
    this.settings.onPeerFault?.(fault);
  }
  deviceResized(device: Device): void {
    this.settings.exportListener?.onDeviceResized(this.exported(device));
  }
}
