/** One host of a simulated cluster: its machine, its engine while that runs, and what drbdadm does there. */
import { isSuccess } from '../../contract/codes';
import { type ControlReply, type ControlRequest } from '../../contract/requests';
import {
  ConnectionState,
  connectionStateName,
  DiskState,
  diskStateName,
  ReplicationState,
  replicationStateName,
  Role,
  roleName,
} from '../../contract/states';
import { type ExportedDevice } from '../../engine/application-io';
import { handleRequest } from '../../engine/admin/handle-request';
import { createHost } from '../../engine/create-host';
import { awaitPeer } from '../../engine/restart/await-peer';
import { type Device } from '../../engine/model/objects';
import { type PeerFault } from '../../engine/model/packet-handler';
import { type EnginePorts } from '../../engine/ports';
import { logPrefix } from '../../engine/model/object-log';
import { type NetworkLink } from '../world/network-link';
import { type SimulatedHost, type StopKind } from '../world/simulated-host';
import { type Cluster } from './cluster';
import { EngineView, type PeerView } from './engine-view';
import { letterOf, type NodeLayout } from './layout';
import { NodeDisk } from './node-disk';
import { attachRequest, connectRequest, diskPath, forVolume, resourceName, toPeer } from './requests';
import { Violation } from './violation';

/** Undefined: there was nothing to ask. */
export type Done = (reply?: ControlReply) => void;

const ignore = (): void => undefined;
const socketOf = ({ address }: Node) => ({ family: 'ipv4', host: address, port: 7788 }) as const;

export abstract class Node {
  readonly nodeId: number;
  /** Its name in a history. */
  readonly letter: string;
  readonly address: string;
  readonly machine: SimulatedHost;
  /** By volume. A diskless node has them too, unused. */
  readonly disks: readonly NodeDisk[];
  /** That of volume 0. */
  readonly disk: NodeDisk;
  engine: EngineView | undefined;
  /** By volume. */
  exports: (ExportedDevice | undefined)[] = [];
  /** Commands that have not completed yet. */
  pending = 0;
  private knownPeers: readonly this[] | undefined;

  constructor(
    readonly cluster: Cluster,
    readonly index: number,
    /** Replaced when the node gets another drbd.conf. */
    public layout: NodeLayout,
    readonly name = `node${index}`,
  ) {
    this.nodeId = layout.nodeId;
    this.letter = letterOf(index);
    this.address = `10.0.0.${index + 1}`;
    this.machine = cluster.world.addHost(name, [this.address]);
    this.disk = new NodeDisk(this, diskPath());
    this.disks = [
      this.disk,
      ...cluster.volumes.slice(1).map((volume) => new NodeDisk(this, diskPath(volume))),
    ];
    this.machine.onStopped = () => {
      [this.engine, this.exports, this.pending] = [undefined, [], 0];
      this.stopped();
    };
  }

  /** Requests of its application that have not completed. */
  abstract get inFlight(): number;
  /** The daemon is gone, with or without the machine. */
  protected abstract stopped(): void;

  get alive(): boolean {
    return this.machine.alive;
  }

  /** It can be given a command. */
  get isIdle(): boolean {
    return this.alive && this.pending === 0 && !this.machine.isFrozen;
  }

  /** Those that it has a connection to. */
  get peers(): readonly this[] {
    return (this.knownPeers ??= this.layout.connections.map(({ peer }) => this.cluster.nodes[peer] as this));
  }

  connectionTo(peer: Node): NodeLayout['connections'][number] | undefined {
    return this.layout.connections.find((one) => one.peer === peer.index);
  }

  linkTo(peer: Node): NetworkLink {
    return this.cluster.world.network.link(this.address, peer.address);
  }

  get hasCutLink(): boolean {
    return this.peers.some((peer) => this.cluster.isCut(this, peer));
  }

  // --- what its engine says of volume 0

  get device(): Device | undefined {
    return this.engine?.host.minors.get(0);
  }

  get isPrimary(): boolean {
    return this.engine?.role === Role.Primary;
  }

  get diskState(): DiskState {
    return this.engine?.disk ?? DiskState.Diskless;
  }

  get diskIsUpToDate(): boolean {
    return this.diskState === DiskState.UpToDate;
  }

  /** The state of its disk when nothing is wrong. */
  get healthyDisk(): DiskState {
    return this.layout.diskless ? DiskState.Diskless : DiskState.UpToDate;
  }

  viewOf(peer: Node): PeerView | undefined {
    return this.engine?.peer(peer.nodeId);
  }

  outOfSyncBits(peer: Node): number {
    return this.viewOf(peer)?.outOfSyncBits ?? 0;
  }

  standsAlone(peer: Node): boolean {
    return this.viewOf(peer)?.cstate === ConnectionState.StandAlone;
  }

  isEstablished(peer: Node): boolean {
    const view = this.viewOf(peer);
    return view?.cstate === ConnectionState.Connected && view.repl === ReplicationState.Established;
  }

  seesUpToDate(peer: Node): boolean {
    return this.viewOf(peer)?.pdsk === DiskState.UpToDate;
  }

  /** It sees both disks as healthy, and the replication as Established. */
  seesInSync(peer: Node): boolean {
    return (
      this.isEstablished(peer) &&
      this.viewOf(peer)?.pdsk === peer.healthyDisk &&
      this.diskState === this.healthyDisk
    );
  }

  describe(): string {
    if (this.engine === undefined) return `${this.name} is down`;
    const links = this.peers.map((peer) => {
      const view = this.viewOf(peer);
      if (view === undefined) return `no connection to ${peer.name}`;
      return `${peer.name} ${connectionStateName(view.cstate)}/${replicationStateName(view.repl)}/${diskStateName(view.pdsk)}`;
    });
    const waiting = `${this.pending} commands, ${this.inFlight} requests`;
    const own = [this.name, roleName(this.engine.role), diskStateName(this.diskState)];
    return [...own, ...links, waiting].join(' ');
  }

  // --- its life

  /** Boots, and does what `drbdadm up` does. */
  start(): void {
    if (!this.layout.diskless) for (const disk of this.disks) disk.prepare();
    this.boot();
    const attach = this.layout.diskless ? [] : [attachRequest(this.layout.disk)];
    const connect = this.peers.map((peer) => connectRequest(peer));
    this.run(this.forAllVolumes([...this.configuration(), ...attach, ...connect]));
  }

  /** The daemon runs, and has no resource. */
  boot(): void {
    const ports = this.withPorts(this.machine.start());
    const exportListener = {
      onDeviceAppeared: (device: ExportedDevice) => void (this.exports[device.volume] = device),
      onDeviceResized: ignore,
      onDeviceGone: (device: ExportedDevice) => void (this.exports[device.volume] = undefined),
    };
    const onPeerFault = (fault: PeerFault): void => {
      if (!this.tolerates(fault))
        throw new Violation(`a peer broke the protocol (${fault.kind}): ${logPrefix(fault.on)}${fault.text}`);
    };
    const { wire: protocolMax } = this.cluster.layout;
    const settings = {
      nodeName: this.name,
      protocolMax,
      exportListener,
      onPeerFault,
      onPeerAway: awaitPeer,
    };
    this.machine.input(() => (this.engine = new EngineView(createHost(ports, settings))));
  }

  protected withPorts(ports: EnginePorts): EnginePorts {
    return ports;
  }

  /** No fault makes a peer send what it must not: a bad link breaks a stream, and leaves no gap in it. */
  protected tolerates({ kind }: PeerFault): boolean {
    return kind === 'no-answer';
  }

  stop(kind: StopKind): void {
    this.machine.stop(kind);
  }

  /** Outside of any input, and only in this life of the daemon. */
  later(delay: number, action: () => void): void {
    const life = this.machine.currentLife;
    this.cluster.world.later(delay, () => life.whenRunning(action));
  }

  // --- commands

  /** What `drbdadm up` sends before it attaches. */
  configuration(): ControlRequest[] {
    const { nodeId, diskless, resource: options } = this.layout;
    const resource = resourceName;
    return [
      { command: 'new-resource', resource, nodeId, options },
      { command: 'new-minor', resource, minor: 0, volume: 0, options: diskless ? { diskless } : {} },
      ...this.peers.flatMap((peer) => this.newPeer(peer)),
    ];
  }

  newPeer(peer: Node): ControlRequest[] {
    const { net, peerDevice = {} } = this.connectionTo(peer) ?? {};
    return [
      { command: 'new-peer', ...toPeer(peer), options: { ...net, _name: peer.name } },
      { command: 'new-path', ...toPeer(peer), local: socketOf(this), remote: socketOf(peer) },
      { command: 'peer-device-options', ...toPeer(peer), volume: 0, options: peerDevice, setDefaults: false },
    ];
  }

  forAllVolumes(requests: readonly ControlRequest[]): ControlRequest[] {
    return requests.flatMap((request) =>
      'minor' in request || 'volume' in request
        ? this.cluster.volumes.map((volume) => forVolume(request, volume))
        : request,
    );
  }

  /** As `drbdadm attach` does, if there is a disk that is not attached. */
  attach(done: Done = ignore): void {
    this.attachEach(this.disks, done);
  }
  protected attachEach(disks: typeof this.disks, done: Done): void {
    const [disk, ...rest] = disks;
    if (this.layout.diskless || disk === undefined) return done();
    if (this.machine.holdsOpen(disk.path)) return this.attachEach(rest, done);
    disk.prepare();
    const request = forVolume(attachRequest(this.layout.disk), this.disks.indexOf(disk));
    this.ask(request, rest.length > 0 ? () => this.attachEach(rest, done) : done);
  }

  ask(request: ControlRequest, done: Done = ignore): void {
    const { world } = this.cluster;
    const { command } = request;
    this.pending++;
    world.trace.line(() => `${this.name} request: ${command}`);
    const answered = (reply: ControlReply): void => {
      this.pending--;
      world.trace.line(() => `${this.name} ${command} answered ${reply.code} ${reply.infoTexts.join(' ')}`);
      // The answer comes from within an input, and inputs do not nest.
      this.later(0.01, () => done(reply));
    };
    this.machine.input(() => this.engine && handleRequest(this.engine.host, request, answered));
  }

  /** One request after the other, until one is refused. */
  run([first, ...rest]: readonly ControlRequest[], done: Done = ignore): void {
    if (first === undefined) return done();
    this.ask(first, (reply) => (rest.length > 0 && isDone(reply) ? this.run(rest, done) : done(reply)));
  }

  /** One request after the other, whatever the answers are. */
  runAll([first, ...rest]: readonly ControlRequest[], done: () => void = ignore): void {
    if (first === undefined) done();
    else this.ask(first, () => this.runAll(rest, done));
  }
}

export const isDone = (reply: ControlReply | undefined): boolean =>
  reply === undefined || isSuccess(reply.code);
