/** What applications, operators and fate do in a history. Operators are as careful as those of random runs. */
import { type ControlRequest } from '../../control/contract/requests';
import { ConnectionState } from '../../control/contract/states';
import { demote, promotable, promote } from '../cluster/change-roles';
import { type Cluster } from '../cluster/cluster';
import { type ClusterNode } from '../cluster/cluster-node';
import { block } from '../cluster/cluster-settings';
import { mendDisk } from '../cluster/rare-deeds';
import * as requests from '../cluster/requests';
import { type Words } from './words';

/** False: it makes no sense at this moment, and is left out. */
type Deed = (node: ClusterNode, words: Words) => boolean | void;

/** Bytes by which all disks grow before a resize. */
const GROWTH = 65536;

const isIdle = (node: ClusterNode): boolean => node.alive && node.pending === 0 && !node.changingRole;
const ask = (node: ClusterNode, request: ControlRequest, done = (): void => undefined): boolean | void =>
  isIdle(node) && node.run(request.command, [request], done);
const canReplace = (source: ClusterNode, target: ClusterNode): boolean =>
  !target.isPrimary &&
  !target.isDiskless &&
  !source.isDiskless &&
  source.seesInSync(target) &&
  target.seesInSync(source);

const ofApplications: Record<string, Deed> = {
  write: (node, words) => node.application.write(words.number() * block, block, 'write'),
  read: ({ application }, words) => application.isOpen && application.read(words.number() * block, block),
  flush: ({ application }) => application.isOpen && application.flush(),
};

const ofOperators: Record<string, Deed> = {
  primary: (node, { cluster }) =>
    node.exportedDevice !== undefined &&
    promotable(cluster).includes(node) &&
    promote(node, node.exportedDevice),
  secondary: (node, { cluster }) => node.application.isOpen && !node.changingRole && demote(cluster, node),
  up: (node) => !node.alive && node.start(),
  down: (node) =>
    !node.isPrimary &&
    !node.application.isBusy &&
    ask(node, requests.downRequest, () => node.stop('process-killed')),
  connect: (node, words) => {
    const peer = words.host();
    return (
      node.viewOf(peer)?.cstate === ConnectionState.StandAlone && ask(node, requests.connectRequest(peer))
    );
  },
  disconnect: (node, words) => ask(node, requests.disconnectRequest(words.host())),
  'force-disconnect': (node, words) => ask(node, requests.forcedDisconnectRequest(words.host())),
  attach: (node) => isIdle(node) && node.door?.hasDisk === false && !node.isDiskless && node.attach(),
  detach: (node) => node.diskIsUpToDate && ask(node, requests.detachRequest),
  'force-detach': (node, { cluster }) =>
    node.diskIsUpToDate && ask(node, requests.forcedDetachRequest) !== false && cluster.gaveUpDisk(node),
  invalidate: (node, { cluster }) =>
    isIdle(node) &&
    cluster.peersOf(node).some((peer) => canReplace(peer, node)) &&
    ask(node, requests.invalidateRequest, cluster.invalidates(node)),
  'invalidate-remote': (node, words) => {
    const peer = words.host();
    const request = requests.peerDeviceRequest('invalidate-remote', peer);
    return node.isPrimary && node.diskIsUpToDate && ask(node, request, words.cluster.invalidates(peer));
  },
  resize: (node, { cluster }) => {
    for (const each of cluster.nodes) each.growDisk(GROWTH);
    return ask(node, requests.resizeRequest);
  },
  verify: (node, words) => ask(node, requests.peerDeviceRequest('verify', words.host())),
  'pause-sync': (node, words) => ask(node, requests.peerDeviceRequest('pause-sync', words.host())),
  'resume-sync': (node, words) => ask(node, requests.peerDeviceRequest('resume-sync', words.host())),
  'suspend-io': (node) => node.isPrimary && ask(node, requests.suspendRequest),
  'resume-io': (node) => node.isPrimary && ask(node, requests.resumeRequest),
};

const diskErrors = { reads: 'readError', writes: 'writeError', flushes: 'flushError' } as const;

const ofMachines: Record<string, Deed> = {
  kill: (node) => node.alive && node.stop('process-killed'),
  'power-off': (node) => node.alive && node.stop('power-lost'),
  fail: ({ host }, words) => void (host.faults(requests.diskPath)[words.oneOf(diskErrors)] = 1),
  'refuse-writes': ({ host }) =>
    void Object.assign(host.faults(requests.diskPath), { writeError: 1, losesCache: true }),
  // Without chance an operation takes half of the longest time.
  'slow-disk': ({ host }, words) => void (host.faults(requests.diskPath).slowest = 2 * words.number()),
  mend: mendDisk,
  'slow-helpers': ({ host }, words) => {
    const takes = words.number();
    host.helperScript = () => ({ exitCode: 0, takes });
  },
};

/** From one host to the other everything arrives again, and in time. */
export function healLink({ world: { network } }: Cluster, from: ClusterNode, to: ClusterNode): void {
  Object.assign(network.link(from.address, to.address).lag, { data: 0, control: 0 });
  network.heal(from.address, to.address);
}

const ofLinks: Record<string, Deed> = {
  hold: (node, words) => words.cluster.world.network.blackhole(node.address, words.host().address),
  reset: (node, words) => words.cluster.world.network.resetStreams(node.address, words.host().address),
  cut: ({ address }, words) => {
    const { network } = words.cluster.world;
    const peer = words.host();
    network.blackhole(address, peer.address);
    network.blackhole(peer.address, address);
    network.resetStreams(address, peer.address);
  },
  lag: (node, words) => {
    const { lag } = words.cluster.world.network.link(node.address, words.host().address);
    const milliseconds = words.number();
    if (words.isAtEnd) lag.data = lag.control = milliseconds;
    else lag[words.oneOf({ data: 'data', control: 'control' } as const)] = milliseconds;
  },
  heal: (node, words) => {
    const peer = words.host();
    healLink(words.cluster, node, peer);
    healLink(words.cluster, peer, node);
  },
};

export const deeds: Readonly<Record<string, Deed>> = {
  ...ofApplications,
  ...ofOperators,
  ...ofMachines,
  ...ofLinks,
};
