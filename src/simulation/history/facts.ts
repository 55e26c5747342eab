/** What a history may expect of a host, in the words of `drbdsetup status`. */
import { connectionStateName, diskStateName, replicationStateName } from '../../contract/states';
import { type Node } from '../cluster/node';
import { type PeerView } from '../cluster/engine-view';
import { contents } from '../cluster/watch-block';
import { type Arguments } from './arguments';
import { isByConfiguration, type Voters } from '../../contract/membership';
import { nodesIn } from '../../engine/node-mask';
import { letterOf } from '../cluster/layout';
import { resourceName } from '../cluster/requests';

type Fact = (node: Node, args: Arguments) => string;

const ofPeer =
  (tell: (view: PeerView) => string): Fact =>
  (node, args) => {
    const view = node.viewOf(args.host());
    return view === undefined ? 'none' : tell(view);
  };

function lettersOf(voters: Voters): string {
  const [disks, diskless] = [voters.disks, voters.diskless].map((nodes) =>
    nodesIn(nodes).map(letterOf).join(''),
  );
  return isByConfiguration(voters) ? 'configured' : [disks, diskless].filter(Boolean).join('+');
}

export const facts: Readonly<Record<string, Fact>> = {
  role: (node) => (node.isPrimary ? 'Primary' : 'Secondary'),
  disk: (node) => diskStateName(node.diskState),
  quorum: (node) => (node.engine?.hasQuorum ? 'yes' : 'no'),
  // As stored: the disks, then after a plus the diskless nodes. Both sets, with a slash, during a change.
  voters: ({ machine }) => machine.votes.recall(resourceName, 0).membership.sets.map(lettersOf).join('/'),
  unanswered: (node) => String(node.inFlight),
  block: (node, args) => contents(node, args.number()).replaceAll(' ', '-'),
  connection: ofPeer(({ cstate }) => connectionStateName(cstate)),
  replication: ofPeer(({ repl }) => replicationStateName(repl)),
  'peer-disk': ofPeer(({ pdsk }) => diskStateName(pdsk)),
  'out-of-sync': ofPeer(({ outOfSyncBits }) => String(outOfSyncBits)),
  'bitmap-uuid': ({ disk: { superblock } }, args) => {
    const { nodeId } = args.host();
    return 'defect' in superblock || superblock.peers[nodeId]?.bitmapUuid === 0n ? 'none' : 'set';
  },

  generation: (node, args) => (node.disk.currentUuid === args.host().disk.currentUuid ? 'same' : 'other'),
};
