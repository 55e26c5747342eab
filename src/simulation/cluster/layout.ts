/** The nodes of a simulated cluster with their options, from the settings of a history or from a drbd.conf. */
import {
  diskDefaults,
  type DiskOptions,
  netDefaults,
  type NetOptions,
  type PeerDeviceOptions,
  resourceDefaults,
  type ResourceOptions,
} from '../../options/option-values';

interface ConnectionLayout {
  /** Index into `Layout.nodes`. */
  readonly peer: number;
  readonly net: NetOptions;
  readonly peerDevice: PeerDeviceOptions;
}
export interface NodeLayout {
  readonly nodeId: number;
  readonly diskless: boolean;
  readonly resource: ResourceOptions;
  readonly disk: DiskOptions;
  readonly connections: readonly ConnectionLayout[];
  readonly hasFenceHandler: boolean;
}
export interface Layout {
  /** In histories these are a, b, c, ... */
  readonly nodes: readonly NodeLayout[];
  /** Index of the node on which the application starts. */
  readonly firstPrimary: number;
  /** There is no cluster manager and no workload: the history says who is Primary, and what is written. */
  readonly isByHand?: boolean;
  /** An administrator who looks at all nodes decides about promotions, and repairs what is left (managed/administrator.ts). */
  readonly isCareful?: boolean;
  /** The application runs on all nodes at once, as a cluster file system does. */
  readonly isShared?: boolean;
  /** The disks hold different garbage at first, and not zeros. */
  readonly hasGarbage?: boolean;
  /** The size of the device, in blocks of 4 KiB. */
  readonly blocks?: number;
  /** The highest version of the wire protocol that the nodes offer: 86 to 101 are DRBD 8.4's. */
  readonly wire?: number;
  /** By hand: the numbers of completed writes that were not flushed, and may be lost. */
  readonly mayLose?: readonly number[];
  /** A managed cluster is also held to managed/availability.ts. */
  readonly promisesAvailability?: boolean;
  /** No node is promoted while a Primary that it has lost is still running, as where an administrator decides. */
  readonly awaitsPrimary?: boolean;
  /** Default: 1. */
  readonly volumes?: number;
  /** The seed of delays, torn writes and intermittent errors. Without it nothing is left to chance. */
  readonly luck?: number;
  /** Without it the application commits one write after the other. */
  readonly load?: Load;
  /** The members change node by node: only in a healthy cluster, or whenever `udrbd apply --without` would do it. */
  readonly changes?: { readonly when: 'healthy' | 'degraded'; readonly byInit: boolean };
  /** With `changes`: indices of machines that are not in drbd.conf at first. */
  readonly spares?: readonly number[];
  /** As LINSTOR on thin pools: seven bitmap slots, and every new disk gets the UUID of day 0 by `set-gi`. */
  readonly isThin?: boolean;
  /** Bitmap slots of each disk, if not one for each peer, or the seven of `isThin`. */
  readonly slots?: number;
}

/** Bursts of requests, as in `load writers=4 flushes=0.1`. */
export const DEFAULT_LOAD = {
  seed: 1,
  writers: 1,
  /** Requests at each step, and how many small bursts follow it. */
  burst: 2,
  later: 0,
  /** Most milliseconds between two requests of a writer. */
  think: 0,
  /** Probabilities: of a small burst when the node's status changes, and of each kind of request. */
  eager: 0,
  flushes: 1,
  fua: 0,
  zeros: 0,
  reads: 0,
  overlaps: 0,
  /** How many blocks are in use, and the most sectors of a request; 0: always one aligned block. */
  blocks: 32,
  sectors: 0,
  /** The probability of a write to another extent, which the activity log has no room for, and its blocks. */
  scatter: 0,
  scattered: 1,
  /** The probability that a step's burst begins with such a write. The log has room, so that later writes overtake it. */
  cold: 0,
};
export type Load = Readonly<typeof DEFAULT_LOAD>;

export const letterOf = (index: number): string => String.fromCharCode(97 + index);

/** A cluster whose nodes all have the same options. */
export interface ClusterSettings {
  readonly hosts: number;
  readonly resource: ResourceOptions;
  readonly net: NetOptions;
  readonly disk: DiskOptions;
  readonly peerDevice: PeerDeviceOptions;
  /** Node ids of hosts that have no disk on purpose. */
  readonly diskless: ReadonlySet<number>;
}

export function layoutOf(settings: ClusterSettings, firstPrimary = 0): Layout {
  const ids = Array.from({ length: settings.hosts }, (_, id) => id);
  const connectionTo = (peer: number): ConnectionLayout => ({
    peer,
    net: settings.net,
    peerDevice: { ...settings.peerDevice, ...(settings.diskless.has(peer) && { bitmap: false }) },
  });
  const nodes = ids.map((nodeId) => ({
    nodeId,
    diskless: settings.diskless.has(nodeId),
    resource: settings.resource,
    disk: settings.disk,
    connections: ids.filter((peer) => peer !== nodeId).map(connectionTo),
    hasFenceHandler: (settings.net.fencing ?? 'dont-care') !== 'dont-care',
  }));
  return { nodes, firstPrimary };
}

/** Milliseconds after which every timeout of the layout has run out, and every connection has been tried twice. */
export function longestTimeout({ nodes }: Layout): number {
  const times = nodes.flatMap(({ resource, connections }) => [
    { ...resourceDefaults, ...resource }['twopc-timeout'] * 100,
    ...connections.map((connection) => {
      const net = { ...netDefaults, ...connection.net };
      return Math.max(net['ping-int'] * 1000 + net['ping-timeout'] * 200, net['connect-int'] * 2500);
    }),
  ]);
  return Math.max(...times) + 1000;
}

/** Milliseconds after which a disk that hangs has been given up: by its node (`disk-timeout`), and by the peers (`ko-count`). */
export function hangTimeout({ nodes }: Layout): number {
  const times = nodes.flatMap(({ disk, connections }) => [
    { ...diskDefaults, ...disk }['disk-timeout'] * 100,
    ...connections.map((connection) => {
      const net = { ...netDefaults, ...connection.net };
      return net['ko-count'] * net.timeout * 100;
    }),
  ]);
  return Math.max(...times) + 1000;
}

/** For each node the index of the first one that can take its place: same options, and connected in the same way. */
export function symmetryClasses({ nodes }: Layout): number[] {
  const described = (node: NodeLayout, rename: (peer: number) => number): string =>
    JSON.stringify({
      ...node,
      nodeId: 0,
      connections: node.connections
        .map((connection) => ({ ...connection, peer: rename(connection.peer) }))
        .sort((one, two) => one.peer - two.peer),
    });
  const canSwap = (one: number, two: number): boolean => {
    const swap = (index: number): number => (index === one ? two : index === two ? one : index);
    return nodes.every(
      (node, index) => described(node, swap) === described(nodes[swap(index)] ?? node, Number),
    );
  };
  return nodes.map((_, index) => nodes.findIndex((_other, first) => canSwap(first, index)));
}

/** Some link has protocol A or B. */
export const isAsynchronous = ({ nodes }: Layout): boolean =>
  nodes.some(({ connections }) => connections.some(({ net }) => (net.protocol ?? 'C') !== 'C'));
