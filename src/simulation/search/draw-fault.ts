/** The faults of the search, as steps of a history. */
import { type ManagedNode } from '../managed/managed-node';
import { type RandomStream } from '../world/random-stream';

const OF_HOSTS = ['kill', 'power-off', 'crash', 'freeze', 'isolate'];
const OF_LINKS = ['unplug', 'hold', 'cut', 'reset', 'half-reset'];
const OF_DISKS = ['fail', 'pull', 'refuse-writes', 'hang', 'fail-sometimes'];
export const FAULTS = [...OF_HOSTS, ...OF_LINKS, ...OF_DISKS];

/** Undefined: this kind cannot hit that node now. */
export function drawFault(node: ManagedNode, random: RandomStream, kind: string): string | undefined {
  const { letter, cluster } = node;
  if (!node.alive || node.machine.isFrozen || node.peers.length === 0) return undefined;
  if (OF_LINKS.includes(kind)) {
    const primary = node.peers.find(({ isPrimary }) => isPrimary);
    const peer = primary !== undefined && random.chance(0.5) ? primary : random.pick(node.peers);
    return cluster.isCut(node, peer) ? undefined : `${kind} ${letter} ${peer.letter}`;
  }
  if (kind === 'stop-midway')
    return `${random.pick(['power-off', 'power-off', 'kill'])} ${letter} ${random.between(1, 40)}`;
  if (kind === 'crash') return node.canCrash ? `crash ${letter}` : undefined;
  if (kind === 'isolate' && node.peers.length > 2 && random.chance(0.5))
    return `isolate ${letter} ${random.pick(node.peers).letter}`;
  if (OF_HOSTS.includes(kind) || kind === 'fail-votes') return `${kind} ${letter}`;
  if (node.layout.diskless || node.hasBadDisk) return undefined;
  const volume = random.pick(cluster.volumes);
  const disk = volume === 0 ? letter : `${letter} volume ${volume}`;
  if (kind !== 'fail-sometimes') return `${kind} ${disk}`;
  return `fail ${disk} ${random.pick(['reads', 'writes', 'writes', 'flushes'])}${random.pick(['', ' 0.1', ' 0.3'])}`;
}
