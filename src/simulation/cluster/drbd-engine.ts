import { type ControlReply, type ControlRequest } from '../../contract/requests';
import { type ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import { handleRequest } from '../../engine/admin/handle-request';
import { createHost } from '../../engine/create-host';
import { type Host } from '../../engine/host';
import { type Device, type PeerDevice, type Resource } from '../../engine/model/objects';
import {
  type DiskClaims,
  type EngineView,
  type EngineFactory,
  type IoPolicy,
  type PeerView,
} from './engine-view';
import { resourceName } from './requests';
import { hasWritesInLog } from '../../engine/facts/unflushed-writes';
import { outOfSyncBits } from '../../engine/model/meta-data';

/** Asked after every event: one object a peer, no copies. */
class DrbdPeerView implements PeerView {
  constructor(readonly peerDevice: PeerDevice) {}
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
  get isPausedByUser(): boolean {
    return this.peerDevice.now.resyncSuspUser;
  }
  get outOfSyncBits(): number {
    return outOfSyncBits(this.peerDevice);
  }
  get leastUnderWay(): number {
    const { io, connection } = this.peerDevice;
    return Math.min(
      io.pending,
      io.unacked,
      connection.io.sentWrites.unackedSectors,
      connection.resyncInFlight,
    );
  }
  get mostUnderWay(): number {
    const { io, connection } = this.peerDevice;
    return Math.max(
      io.pending,
      io.unacked,
      connection.io.sentWrites.unackedSectors,
      connection.resyncInFlight,
    );
  }
}

/** The real engine, with the one resource of the simulation. */
class DrbdEngine implements EngineView {
  private readonly views: (DrbdPeerView | undefined)[] = [];
  private known: Resource | undefined;

  constructor(readonly host: Host) {}

  request(request: ControlRequest, done: (reply: ControlReply) => void): void {
    handleRequest(this.host, request, done);
  }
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
  get hasDisk(): boolean {
    return this.disk !== DiskState.Diskless;
  }
  get currentUuid(): bigint | undefined {
    return this.resource?.devices[0]?.backing?.superblock.currentUuid;
  }
  get unannouncedUuid(): EngineView['unannouncedUuid'] {
    return this.resource?.devices[0]?.known.unannouncedUuid;
  }
  peer(nodeId: number): PeerView | undefined {
    const known = this.views[nodeId];
    if (known?.exists) return known;
    const peerDevice = this.resource?.connectionTo(nodeId)?.peerDevices[0];
    const view = (this.views[nodeId] = peerDevice && new DrbdPeerView(peerDevice));
    return view;
  }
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
  get suspendedByUser(): boolean {
    return this.resource?.now.suspUser === true;
  }
  get ioPolicy(): IoPolicy {
    const { resource } = this;
    return {
      hasQuorum: resource?.devices[0]?.now.haveQuorum !== false,
      onNoQuorum: resource?.options.onNoQuorum ?? 'suspend-io',
      onNoData: resource?.options.onNoDataAccessible ?? 'io-error',
    };
  }
  get transferLogIsEmpty(): boolean {
    const { resource } = this;
    return resource === undefined || !hasWritesInLog(resource);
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

export const engineSpeaking =
  (
    protocolMax: number | undefined,
    more?: Pick<Host['settings'], 'onPeerAway' | 'usesStamps'>,
  ): EngineFactory =>
  (ports, nodeName, exportListener, onPeerFault) =>
    new DrbdEngine(createHost(ports, { nodeName, protocolMax, exportListener, onPeerFault, ...more }));

export const drbdEngine = engineSpeaking(undefined);
