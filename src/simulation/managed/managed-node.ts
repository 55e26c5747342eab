/** One host of a managed cluster: its machine, its engine while it runs, and the requests sent to it. */
import { type ControlRequest } from '../../control/contract/requests';
import { type SocketAddress } from '../../control/contract/snapshot';
import { DiskState, MetaIndex, Role } from '../../control/contract/states';
import { handleRequest } from '../../engine/admin/handle-request';
import { type ExportedDevice } from '../../engine/application-io';
import { createHost } from '../../engine/create-host';
import { type Host } from '../../engine/host';
import { type Device, type PeerDevice } from '../../engine/model/objects';
import { INDEX_INTERNAL } from '../../metadata/layout';
import { connectRequest, diskPath, isDone, minor, resourceName, volume } from '../cluster/requests';
import { Violation } from '../cluster/violation';
import { letterOf } from '../history/parse-history';
import { applyActivityLog, createMetadata, diskSizeFor, type MetadataPlace } from '../metadata-tool';
import { sectorsPerBlock } from '../model/tagged-sectors';
import { type SimulatedHost, type StopKind } from '../world/simulated-host';
import { type NodeLayout } from './layout';
import { ManagedApplication } from './managed-application';
import { type ManagedCluster } from './managed-cluster';
import { DEVICE_BLOCKS } from './write-ledger';
import { outOfSyncBits } from '../../engine/model/meta-data';

const socketOf = ({ address }: ManagedNode): SocketAddress => ({ family: 'ipv4', host: address, port: 7788 });

export class ManagedNode {
  readonly name: string;
  readonly letter: string;
  readonly address: string;
  readonly machine: SimulatedHost;
  application: ManagedApplication;
  exported: ExportedDevice | undefined;
  /** Requests that have no answer yet. */
  pending = 0;
  private engine: Host | undefined;

  constructor(
    private readonly cluster: ManagedCluster,
    readonly index: number,
    readonly layout: NodeLayout,
  ) {
    this.name = `node${index}`;
    this.letter = letterOf(index);
    this.address = `10.0.0.${index + 1}`;
    this.machine = cluster.world.addHost(this.name, [this.address]);
    this.application = new ManagedApplication(cluster, this);
    if (layout.diskless) return;
    const maxPeers = Math.max(1, cluster.layout.nodes.length - 1);
    this.machine.addDisk(diskPath, diskSizeFor(DEVICE_BLOCKS * sectorsPerBlock, maxPeers));
    createMetadata(this.disk, maxPeers);
  }

  get nodeId(): number {
    return this.layout.nodeId;
  }
  get alive(): boolean {
    return this.machine.alive;
  }
  /** Those that it has a connection to. */
  get peers(): ManagedNode[] {
    return this.layout.connections.flatMap(({ peer }) => this.cluster.nodes[peer] ?? []);
  }
  get disk(): MetadataPlace {
    return { medium: this.machine.medium(diskPath), index: INDEX_INTERNAL };
  }
  get diskFails(): boolean {
    return !this.layout.diskless && this.machine.faults(diskPath).writeError > 0;
  }
  get diskIsPulled(): boolean {
    return this.diskFails && this.machine.faults(diskPath).losesCache === true;
  }
  setDisk(condition: 'works' | 'fails' | 'pulled'): void {
    const chance = Number(condition !== 'works');
    Object.assign(this.machine.faults(diskPath), {
      losesCache: condition === 'pulled',
      readError: chance,
      writeError: chance,
      flushError: chance,
    });
  }
  get device(): Device | undefined {
    return this.engine?.minors.get(minor);
  }
  get isPrimary(): boolean {
    return this.device?.resource.now.role === Role.Primary;
  }
  get diskState(): DiskState {
    return this.device?.now.disk ?? DiskState.Diskless;
  }
  viewOf(peer: ManagedNode): PeerDevice | undefined {
    return this.device?.peerDeviceOf(peer.nodeId);
  }
  outOfSyncBits(peer: ManagedNode): number {
    const view = this.viewOf(peer);
    return view === undefined ? 0 : (outOfSyncBits(view) ?? 0);
  }

  /** Boots and does what `drbdadm up` does; a disk that fails is left detached. */
  start(): void {
    const ports = this.machine.start();
    this.machine.input(() => {
      this.engine = createHost(ports, {
        nodeName: this.name,
        exportListener: {
          onDeviceAppeared: (device) => (this.exported = device),
          onDeviceResized: () => undefined,
          onDeviceGone: () => undefined,
        },
        onPeerFault: ({ kind, text }) => {
          if (kind !== 'no-answer') throw new Violation(`a peer of ${this.name} broke the protocol: ${text}`);
        },
      });
    });
    this.askAll(this.configuration(), () => this.attach(() => this.askAll(this.peers.map(connectRequest))));
  }
  stop(kind: StopKind): void {
    if (kind === 'power-lost') this.cluster.world.network.dropSentBy(this.address);
    this.machine.stop(kind);
    this.engine = this.exported = undefined;
    this.pending = 0;
    this.application = new ManagedApplication(this.cluster, this);
  }
  /** As `drbdadm attach` does, if there is a working disk that is not attached. */
  attach(done = (): void => undefined): void {
    if (this.layout.diskless || this.diskFails || this.machine.openDisks > 0) return done();
    const applied = applyActivityLog(this.disk);
    if ('defect' in applied) throw new Violation(`meta-data of ${this.name}: ${applied.defect}`);
    const places = { backingDevice: diskPath, metaDevice: diskPath, metaIndex: MetaIndex.FlexInternal };
    this.ask({ command: 'attach', minor, ...places, options: this.layout.disk }, done);
  }
  private configuration(): ControlRequest[] {
    const { nodeId, diskless, resource: options, connections } = this.layout;
    const resource = resourceName;
    const ofPeers = connections.flatMap(({ peer: index, net, peerDevice }): ControlRequest[] => {
      const peer = this.cluster.nodes[index] ?? this;
      const on = { resource, peerNodeId: peer.nodeId };
      return [
        { command: 'new-peer', ...on, options: { ...net, _name: peer.name } },
        { command: 'new-path', ...on, local: socketOf(this), remote: socketOf(peer) },
        { command: 'peer-device-options', ...on, volume, options: peerDevice, setDefaults: false },
      ];
    });
    return [
      { command: 'new-resource', resource, nodeId, options },
      { command: 'new-minor', resource, minor, volume, options: diskless ? { diskless } : {} },
      ...ofPeers,
    ];
  }

  /** Outside of any input, and only in this life of the host. */
  later(delay: number, action: () => void): void {
    const life = this.machine.currentLife;
    this.cluster.world.later(delay, () => life.alive && action());
  }
  ask(request: ControlRequest, done: (ok: boolean) => void = () => undefined): void {
    const { engine } = this;
    if (engine === undefined) return;
    const { trace } = this.cluster.world;
    this.pending++;
    trace.line(() => `${this.name} request: ${request.command}`);
    this.machine.input(() =>
      handleRequest(engine, request, (reply) =>
        this.later(0.01, () => {
          this.pending--;
          trace.line(
            () => `${this.name} ${request.command} answered ${reply.code} ${reply.infoTexts.join(' ')}`,
          );
          if (!isDone(reply))
            this.cluster.lastRefusal = `${request.command}: ${reply.infoTexts.join(' ') || reply.code}`;
          done(isDone(reply));
        }),
      ),
    );
  }
  /** One after the other, whatever the answers are. */
  askAll([first, ...rest]: readonly ControlRequest[], done = (): void => undefined): void {
    if (first === undefined) done();
    else this.ask(first, () => this.askAll(rest, done));
  }
}
