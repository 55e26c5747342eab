/** A healthy cluster of two to four hosts, and a seed's worth of faults and careless commands that bring it into a bad state. */
import { DiskState, ReplicationState, Role } from '../../src/contract/states';
import { Cluster } from '../../src/simulation/cluster/cluster';
import { type Layout, layoutOf } from '../../src/simulation/cluster/layout';
import { type RandomStream } from '../../src/simulation/world/random-stream';
import { World } from '../../src/simulation/world/world';
import { BLOCK, BLOCKS, type Shape, RESOURCE, SimulatedNode } from './simulated-node';
import { type } from './simulated-shell';
import { diskPath } from '../../src/simulation/cluster/requests';

/** Each goes to a block of its own, which it fills with the block's number plus one. */
export interface Write {
  readonly volume: number;
  readonly block: number;
}

function randomShape(random: RandomStream): Shape {
  const hosts = random.between(2, 4);
  const quorum = hosts > 2 && random.chance(0.6);
  const fencing = random.chance(0.3) && random.pick(['resource-only', 'resource-and-stonith'] as const);
  return {
    hosts,
    disks: hosts > 2 && random.chance(0.4) ? hosts - 1 : hosts,
    volumes: random.chance(0.2) ? [0, 1] : [0],
    resource: {
      // Only with auto-promote can a Secondary be read.
      'auto-promote': random.chance(0.5),
      'on-no-data-accessible': random.pick(['io-error', 'suspend-io'] as const),
      ...(quorum && { quorum: 'majority', 'on-no-quorum': random.pick(['io-error', 'suspend-io'] as const) }),
    },
    net: {
      'ping-int': 2,
      'connect-int': 2,
      'ko-count': random.pick([0, 2, 7]),
      ...(fencing && { fencing }),
      ...(random.chance(0.2) && { 'allow-two-primaries': true }),
    },
    // The handler fails, or takes a peer that it cannot reach for dead.
    fenceExitCode: random.pick([1, 5]),
  };
}

function layoutFor({ hosts, disks, resource, net, disk = {} }: Shape): Layout {
  const ids = Array.from({ length: hosts }, (_, id) => id);
  return layoutOf({ hosts, diskless: new Set(ids.slice(disks)), resource, net, disk, peerDevice: {} });
}

export class TroubledCluster extends Cluster<SimulatedNode> {
  readonly shape: Shape;
  readonly nodes: readonly SimulatedNode[];
  readonly flushed: Write[] = [];
  /** All that was done and said, for whoever has to understand a failure. */
  readonly story: string[] = [];
  readonly random: RandomStream;
  private written = 0;

  constructor(
    readonly seed: number,
    given?: Shape,
  ) {
    const world = new World(seed);
    const random = world.random.split('troubles');
    const shape = given ?? randomShape(random);
    super(world, layoutFor(shape), {
      dataSectors: (BLOCKS * BLOCK) / 512,
      volumes: shape.volumes.length,
    });
    [this.random, this.shape] = [random, shape];
    this.nodes = this.layout.nodes.map((layout, index) => new SimulatedNode(this, index, layout, shape));
    this.story.push(`seed ${seed}: ${JSON.stringify(this.shape)}`);
    for (const node of this.nodes) this.start(node);
    this.world.run(5000);
    for (const line of ['new-current-uuid', 'primary']) type(this.node('alpha'), `drbdadm ${line} r0`);
    if (this.shape.net['allow-two-primaries'] === true) this.type(this.node('beta'), 'drbdadm primary r0');
    this.write();
    if (!this.isHealthy(this.nodes)) throw new Error(`seed ${seed} does not come up`);
  }

  node(name: string): SimulatedNode {
    const node = this.nodes.find((one) => one.name === name);
    if (node === undefined) throw new Error(`no host ${name}`);
    return node;
  }
  type(node: SimulatedNode, line: string): number {
    const code = type(node, line);
    this.story.push(`${node.name}: ${line}${code === 0 ? '' : ` (refused: ${code})`}`);
    return code;
  }
  holds(node: SimulatedNode, { volume, block }: Write): boolean {
    return (
      node.hasDisk &&
      node
        .diskOf(volume)
        .medium.readNow(block * BLOCK, BLOCK)
        .every((byte) => byte === block + 1)
    );
  }
  isHealthy(nodes: readonly SimulatedNode[]): boolean {
    const wanted = (nodeId: number): DiskState =>
      nodeId < this.shape.disks ? DiskState.UpToDate : DiskState.Diskless;
    return nodes.every(({ snapshot, nodeId }) => {
      if (snapshot === undefined) return false;
      const { info, devices, connections } = snapshot;
      const peers = connections.filter(({ peerNodeId }) => nodes.some((node) => node.nodeId === peerNodeId));
      return (
        !(info.suspUser || info.suspQuorum || info.suspNoData || info.suspFencing || info.failIo) &&
        devices.every((device) => device.info.disk === wanted(nodeId) && device.info.hasQuorum) &&
        peers.length === nodes.length - 1 &&
        peers.every(({ peerNodeId, peerDevices }) =>
          peerDevices.every(
            (one) =>
              one.info.replication === ReplicationState.Established &&
              one.info.disk === wanted(peerNodeId) &&
              one.statistics?.outOfSync === 0,
          ),
        )
      );
    });
  }

  mendDisks(node: SimulatedNode): void {
    node.diskTrouble.kind = undefined;
    for (const volume of node.diskVolumes)
      Object.assign(node.machine.faults(diskPath(volume)), { writeError: 0, readError: 0 });
  }
  link(one: SimulatedNode, other: SimulatedNode, what: 'blackhole' | 'heal'): void {
    const ends = [one.address, other.address] as const;
    this.world.network[what](ends[0], ends[1]);
    this.world.network[what](ends[1], ends[0]);
  }
  private start(node: SimulatedNode): void {
    node.boot();
    if (node.snapshot === undefined) type(node, 'drbdadm up r0');
  }
  /** On every Primary. */
  write(): void {
    for (const node of this.nodes.filter(({ snapshot }) => snapshot?.info.role === Role.Primary)) {
      if (this.written >= BLOCKS) return;
      const write = { volume: this.random.pick(this.shape.volumes), block: this.written++ };
      node.write(write.volume, write.block, new Uint8Array(BLOCK).fill(write.block + 1), () => {
        this.flushed.push(write);
        this.story.push(`${node.name} has flushed block ${write.block} of volume ${write.volume}`);
      });
    }
  }

  private troubles(node: SimulatedNode, peer: SimulatedNode): Readonly<Record<string, () => unknown>> {
    const { random, world } = this;
    const command = (line: string) => () => this.type(node, `drbdadm ${line}`);
    const others = this.nodes.filter((other) => other !== node);
    const isolate = (): void => others.forEach((other) => this.link(node, other, 'blackhole'));
    const stop = (): void => node.machine.stop(random.pick(['power-lost', 'process-killed'] as const));
    const failDisk = (): void =>
      node.diskVolumes.forEach((volume) =>
        Object.assign(node.machine.faults(diskPath(volume)), { writeError: 1, readError: random.below(2) }),
      );
    return {
      stops: stop,
      'is restarted': () => (stop(), this.start(node)),
      starts: () => this.start(node),
      [`is cut from ${peer.name}`]: () => this.link(node, peer, 'blackhole'),
      'is cut off': isolate,
      'is cut off and promoted': () => (
        isolate(),
        world.run(8000),
        command(`primary ${random.pick(['', '--force '])}r0`)()
      ),
      'sees the network come back': () =>
        this.nodes.forEach((one) =>
          this.nodes.forEach((other) => one !== other && this.link(one, other, 'heal')),
        ),
      'has failing disks': failDisk,
      'has disks that hang': () => (node.diskTrouble.kind = 'hangs'),
      'has disks that are full': () => (node.diskTrouble.kind = 'full'),
      'is read by a program': () => node.startReader(),
      'is read by a program while it is disconnected': () => (command('disconnect r0')(), node.startReader()),
      'has its disks repaired': () => (this.mendDisks(node), command('attach r0')()),
      'gets new disks': () => {
        if (
          node.diskVolumes.some((volume) =>
            others.every((other) => !other.hasDisk || typeof other.stored(volume) === 'string'),
          )
        )
          return;
        stop();
        for (const volume of node.diskVolumes)
          node.diskOf(volume).medium.zeroNow(0, node.diskOf(volume).medium.size);
        this.mendDisks(node);
      },
      'begins with data of its own': () => {
        node.stopPrograms();
        isolate();
        command('down r0 && drbdadm create-md --force r0 && drbdadm up r0 && drbdadm primary --force r0')();
      },
      'has another protocol': () => {
        // A connection that runs with protocol A promises nothing of flushed writes.
        if (command(`disconnect r0:${peer.name}`)() !== 0) return;
        node.request({
          command: 'net-options',
          resource: RESOURCE,
          peerNodeId: peer.nodeId,
          options: { protocol: 'A' },
          setDefaults: false,
        });
        command(`connect r0:${peer.name}`)();
      },
      'is demoted': () => (node.stopPrograms(), command('secondary r0')()),
      'goes down': () => (node.stopPrograms(), command('down r0')()),
      ...Object.fromEntries(
        [
          'primary r0',
          'primary --force r0',
          'disconnect r0',
          `disconnect r0:${peer.name}`,
          'adjust r0',
          `del-peer r0:${peer.name}`,
          'detach r0',
          'invalidate r0',
          'outdate r0',
          'suspend-io r0',
          'pause-sync r0',
        ].map((line) => [`is told: ${line}`, command(line)]),
      ),
    };
  }

  makeTrouble(): void {
    const { random, world, nodes } = this;
    for (let left = random.between(1, 7); left > 0; left--) {
      const node = random.pick(nodes);
      const [name, trouble] = random.pick(
        Object.entries(this.troubles(node, random.pick(nodes.filter((other) => other !== node)))),
      );
      this.story.push(`${node.name} ${name}`);
      trouble();
      world.run(random.pick([1, 50, 8000, 8000]));
      if (random.chance(0.8)) this.write();
      world.run(random.pick([1, 8000]));
    }
  }
}
