/**
 * The state of a settled cluster as text, so that the explorer can skip what it has seen. It holds every status, the
 * meta-data flags, who has which UUID, whether bitmaps are empty, which disks lack flushed writes and, `withFlags`, every
 * boolean of the engine's objects. It leaves out the values of UUIDs, counters, timers and the names of interchangeable nodes.
 */
import { createHash } from 'node:crypto';
import { type ManagedCluster } from '../managed/managed-cluster';
import { type ManagedNode } from '../managed/managed-node';
import { type Superblock09 } from '../../metadata/superblock-09';

/** Which side accepted a socket, and whether it is the first one: these tell equal states apart by chance. */
const INCIDENTAL = new Set(['resolveConflicts', 'reconnect']);

const booleansOf = (object: object): string =>
  Object.entries(object)
    .map(([name, value]) => (value === true && !INCIDENTAL.has(name) ? `${name} ` : ''))
    .join('');

interface Described {
  readonly node: ManagedNode;
  readonly superblock: Superblock09 | undefined;
  readonly own: string;
  /** By the index of the peer. */
  readonly towards: readonly string[];
}

function describe(node: ManagedNode, symmetryClass: number, withFlags: boolean): Described {
  const stateOf = (object: { readonly now: object }): string =>
    Object.values(object.now).map(Number).join() + (withFlags ? booleansOf(object) : '');
  const { cluster, device, application, machine, layout } = node;
  const read = layout.diskless ? undefined : node.disk.superblock;
  const superblock = read === undefined || 'defect' in read ? undefined : read;
  const area = superblock && node.readWrittenArea();
  const own = [
    symmetryClass,
    node.alive,
    // A killed daemon leaves its cache to the machine.
    withFlags && machine.running,
    node.disk.fails,
    node.disk.faults.losesCache && machine.openDisks > 0,
    node.pending,
    node.absence,
    node.mayGetFullSync,
    device?.size,
    cluster.fenceAgent.bans.has(node),
    application.isOpen,
    application.isServing,
    device && stateOf(device.resource) + stateOf(device),
    superblock?.flags,
    area && cluster.ledger.missingIn(area).length > 0,
  ].join();
  const towards = cluster.nodes.map((peer) => {
    const view = device?.peerDeviceOf(peer.nodeId);
    const live = view && stateOf(view) + stateOf(view.connection) + (node.outOfSyncBits(peer) > 0);
    return peer === node
      ? ''
      : [cluster.isCut(node, peer), superblock?.peers[peer.nodeId]?.flags, live].join();
  });
  return { node, superblock, own, towards };
}

/** UUIDs get numbers in the order in which they are met. Of a history only those count that somebody still uses. */
function uuidsOf(all: readonly Described[]): string {
  const numbers = new Map<bigint, number>([[0n, 0]]);
  const numberOf = (uuid = 0n): number => {
    const number = numbers.get(uuid & ~1n) ?? numbers.size;
    numbers.set(uuid & ~1n, number);
    return number;
  };
  const used = all.map(({ node, superblock }) => [
    numberOf(superblock?.currentUuid),
    numberOf(node.device?.exposedUuid),
    all.map((peer) => numberOf(superblock?.peers[peer.node.nodeId]?.bitmapUuid)),
  ]);
  const former = all.map(({ superblock }) =>
    [...new Set(superblock?.historyUuids.map((uuid) => numbers.get(uuid & ~1n) ?? 0))].sort(),
  );
  return JSON.stringify([used, former]);
}

export function stateKey(
  cluster: ManagedCluster,
  symmetryClasses: readonly number[],
  withFlags = false,
): string {
  const rank = ({ own, towards }: Described): string => own + [...towards].sort().join();
  const all = cluster.nodes
    .map((node) => describe(node, symmetryClasses[node.index] ?? node.index, withFlags))
    .sort((one, two) => Number(rank(one) > rank(two)) - Number(rank(one) < rank(two)));
  const nodes = all.map(({ own, towards }) => [own, ...all.map(({ node }) => towards[node.index])].join('|'));
  const text = [cluster.fenceAgent.brokenAnswer, ...nodes, uuidsOf(all)].join('\n');
  return createHash('sha256').update(text).digest('base64').slice(0, 20);
}
