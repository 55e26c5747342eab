import { type ControlRequest } from '../../control/contract/requests';
import {
  DiskState,
  diskStateName,
  ReplicationState,
  replicationStateName,
  Role,
  roleName,
} from '../../control/contract/states';
import { handleRequest } from '../../engine/admin/handle-request';
import { type ExportedDevice, type Opener } from '../../engine/application-io';
import { createHost } from '../../engine/create-host';
import { type PeerDevice, type Resource } from '../../engine/model/objects';
import { type Host } from '../../engine/host';
import { INDEX_INTERNAL } from '../../metadata/layout';
import { type ClusterSettings } from '../cluster/cluster-settings';
import { type Histogram } from '../cluster/histogram';
import { diskPath, isDone, type NodeAddress, resourceName, upRequests } from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { applyActivityLog, createMetadata, diskSizeFor, type MetadataPlace } from '../metadata-tool';
import { type SimulatedHost } from '../world/simulated-host';
import { type World } from '../world/world';
import { outOfSyncBits } from '../../engine/model/meta-data';

export interface Surroundings {
  readonly world: World;
  readonly histogram: Histogram;
  readonly settings: ClusterSettings;
  readonly protocol: number | undefined;
  /** Their numbers, which are those of their minors. */
  readonly volumes: readonly number[];
}

/** A request about volume 0, for another one. */
export function forVolume(request: ControlRequest, volume: number): ControlRequest {
  return {
    ...request,
    ...('minor' in request && { minor: volume }),
    ...('volume' in request && { volume }),
    ...('backingDevice' in request && { backingDevice: diskPath + volume, metaDevice: diskPath + volume }),
  };
}

/** A host with a disk for each volume. */
export class FencedHost implements NodeAddress {
  readonly name: string;
  readonly address: string;
  readonly machine: SimulatedHost;
  /** By volume, while applications run here. */
  openers: Opener[] = [];
  private devices: ExportedDevice[] = [];
  private engine: Host | undefined;
  private isAsked = false;

  constructor(
    private readonly around: Surroundings,
    readonly nodeId: number,
  ) {
    const { world, settings, volumes } = around;
    this.name = `node${nodeId}`;
    this.address = `10.0.0.${nodeId + 1}`;
    this.machine = world.addHost(this.name, [this.address]);
    for (const volume of volumes) {
      this.machine.addDisk(diskPath + volume, diskSizeFor(settings.dataSectors, settings.hosts - 1));
      createMetadata(this.disk(volume), settings.hosts - 1);
    }
  }
  disk(volume: number): MetadataPlace {
    return { medium: this.machine.medium(diskPath + volume), index: INDEX_INTERNAL };
  }
  get resource(): Resource | undefined {
    return this.machine.alive ? this.engine?.resources.get(resourceName) : undefined;
  }
  get peerDevices(): PeerDevice[] {
    return this.resource?.devices.flatMap((device) => device.peerDevices) ?? [];
  }
  get isIdle(): boolean {
    return this.machine.alive && !this.isAsked;
  }
  get isPrimary(): boolean {
    return this.resource?.now.role === Role.Primary;
  }
  get isUpToDate(): boolean {
    return this.resource?.devices.every(({ now }) => now.disk === DiskState.UpToDate) === true;
  }
  get isEstablished(): boolean {
    return this.isIdle && this.peerDevices.every(({ now }) => now.repl === ReplicationState.Established);
  }
  get isInSync(): boolean {
    const isEqual = (peer: PeerDevice): boolean =>
      peer.now.pdsk === DiskState.UpToDate && outOfSyncBits(peer) === 0;
    return this.isEstablished && this.isUpToDate && this.peerDevices.every(isEqual);
  }
  describe(): string {
    const states = this.peerDevices.map((peer) => {
      const { device, connection, now } = peer;
      const marks = outOfSyncBits(peer);
      return `${device.vnr}:${diskStateName(device.now.disk)} ${connection.name} ${replicationStateName(now.repl)}/${diskStateName(now.pdsk)} (${marks} marks)`;
    });
    return `${this.name} ${roleName(this.resource?.now.role ?? Role.Unknown)} ${states.join(', ')}`;
  }

  start(peers: readonly NodeAddress[]): void {
    const { settings, volumes } = this.around;
    for (const volume of volumes) applyActivityLog(this.disk(volume));
    const ports = this.machine.start();
    this.devices = [];
    this.machine.input(() => {
      this.engine = createHost(ports, {
        nodeName: this.name,
        protocolMax: this.around.protocol,
        exportListener: {
          onDeviceAppeared: (device) => (this.devices[device.volume] = device),
          onDeviceResized: () => undefined,
          onDeviceGone: () => undefined,
        },
        onPeerFault: ({ kind, text }) => {
          if (kind !== 'no-answer') throw new Violation(`a peer of ${this.name} broke the protocol: ${text}`);
        },
      });
    });
    this.ask(upRequests(settings, this, peers).flatMap((request) => this.forAllVolumes(request)));
  }
  forAllVolumes(request: ControlRequest): ControlRequest[] {
    if (!('minor' in request || 'volume' in request)) return [request];
    return this.around.volumes.map((volume) => forVolume(request, volume));
  }
  /** One after the other, until one is refused. */
  ask([first, ...rest]: readonly ControlRequest[], allDone = (): void => undefined): void {
    const { world, histogram } = this.around;
    const { engine, machine } = this;
    if (first === undefined || engine === undefined) return allDone();
    const life = machine.currentLife;
    this.isAsked = true;
    world.trace.line(() => `${this.name} operator: ${first.command}`);
    machine.input(() =>
      handleRequest(engine, first, (reply) =>
        world.later(0.01, () => {
          if (!life.alive) return;
          this.isAsked = false;
          histogram.count(`${first.command}: ${isDone(reply) ? 'done' : `code ${reply.code}`}`);
          if (isDone(reply)) this.ask(rest, allDone);
        }),
      ),
    );
  }
  open(): void {
    this.machine.input(() => {
      for (const device of this.devices)
        device.open({ command: 'application', pid: 1 }, true, false, {
          onOpened: (opener) => (this.openers[device.volume] = opener),
          onOpenFailed: (error) => {
            throw new Violation(`${this.name} is Primary and cannot be opened: error ${error}`);
          },
        });
    });
  }
  close(): void {
    this.machine.input(() => this.openers.splice(0).forEach((opener) => opener.close()));
  }
}
