/** What the simulation reads of a node's engine: the committed state of volume 0. */
import {
  ConnectionState,
  DiskState,
  ReplicationState,
  replicationStateName,
  Role,
} from '../../contract/states';
import { type Host } from '../../engine/host';
import { outOfSyncBits } from '../../engine/model/meta-data';
import { type Device, type PeerDevice, type Resource } from '../../engine/model/objects';
import { type Bases } from '../../metadata/bitmap-basis';
import { type Superblock09 } from '../../metadata/superblock-09';
import { resourceName } from './requests';

/** What a node says of its connection to one peer. It is asked after every event, so it copies nothing. */
export class PeerView {
  constructor(private readonly peerDevice: PeerDevice) {}

  get exists(): boolean {
    const { connection, device } = this.peerDevice;
    return connection.resource.connections.includes(connection) && !device.unregistered;
  }
  get cstate(): ConnectionState {
    return this.peerDevice.connection.now.cstate;
  }
  get repl(): ReplicationState {
    return this.peerDevice.now.repl;
  }
  get pdsk(): DiskState {
    return this.peerDevice.now.pdsk;
  }
  get peerRole(): Role {
    return this.peerDevice.connection.now.peerRole;
  }
  get outOfSyncBits(): number {
    return outOfSyncBits(this.peerDevice);
  }
  /** The counters of what is under way between both: requests, answers and sectors. */
  get underWay(): readonly number[] {
    const { io, connection } = this.peerDevice;
    return [io.pending, io.unacked, connection.io.sentWrites.unackedSectors, connection.resyncInFlight];
  }
}

/** StandAlone, Connecting (for all that passes on the way), or the replication state. */
export function linkOf({ cstate, repl }: PeerView): string {
  if (repl !== ReplicationState.Off) return replicationStateName(repl);
  return cstate === ConnectionState.StandAlone ? 'StandAlone' : 'Connecting';
}

/** What a host remembers of what the others' disks have and its own has not, or the other way round. */
export interface DiskClaims {
  readonly superblock: Readonly<Superblock09>;
  readonly bases: Readonly<Bases>;
  /** Size of the device in sectors. */
  readonly size: number;
  /** Is the bit of this block of 4 KiB set in this slot of the bitmap? */
  isSet(slot: number, block: number): boolean;
  /** The slot may lack bits for blocks that have changed since its bitmap UUID. */
  isPartial(slot: number): boolean;
  /** There is a write of which it is not known yet who has it. */
  isUndecided(block: number): boolean;
}

export class EngineView {
  private readonly views: (PeerView | undefined)[] = [];
  private known: Resource | undefined;

  constructor(readonly host: Host) {}

  private get resource(): Resource | undefined {
    if (this.known?.unregistered !== false) this.known = this.host.resources.get(resourceName);
    return this.known;
  }
  get role(): Role {
    return this.resource?.now.role ?? Role.Secondary;
  }
  get disk(): DiskState {
    return this.resource?.devices[0]?.now.disk ?? DiskState.Diskless;
  }
  /** A disk is attached, or on its way in or out. */
  get hasDisk(): boolean {
    return this.disk !== DiskState.Diskless;
  }
  get hasQuorum(): boolean {
    return this.resource?.devices[0]?.now.haveQuorum !== false;
  }
  /** Undefined: no such connection, or no volume. */
  peer(nodeId: number): PeerView | undefined {
    const known = this.views[nodeId];
    if (known?.exists) return known;
    const peerDevice = this.resource?.connectionTo(nodeId)?.peerDevices[0];
    return (this.views[nodeId] = peerDevice && new PeerView(peerDevice));
  }
  /** Undefined while a disk comes or goes, or a bitmap is on its way. */
  get claims(): DiskClaims | undefined {
    const device = this.resource?.devices[0];
    const backing = device?.backing;
    if (device === undefined || backing === undefined) return undefined;
    const { Negotiating } = DiskState;
    if (device.now.disk <= Negotiating || device.peerDevices.some(({ now }) => isExchanging(now.repl)))
      return undefined;
    return {
      superblock: backing.superblock,
      bases: backing.bases,
      size: device.size,
      isSet: (slot, block) => backing.bitmap.anyInRange(slot, block * 8, 8),
      isPartial: (slot) => backing.bitmap.isPartial(slot),
      isUndecided: (block) => isUndecided(device, block),
    };
  }
}

const isExchanging = (repl: ReplicationState): boolean =>
  repl > ReplicationState.Established && repl < ReplicationState.SyncSource;

function isUndecided({ io, resource }: Device, block: number): boolean {
  const overlaps = ({ sector, sectors }: { readonly sector: number; readonly sectors: number }): boolean =>
    sector < block * 8 + 8 && block * 8 < sector + sectors;
  if (io.intervals.find(block * 8, 8, ~0)) return true;
  for (let request = resource.io.logHead; request; request = request.next) if (overlaps(request)) return true;
  return resource.connections.some((connection) => connection.io.unacked.all().some(overlaps));
}
