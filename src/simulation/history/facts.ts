/** What a history may expect of a host, in the words of `drbdsetup status`. */
import { connectionStateName, diskStateName, replicationStateName } from '../../control/contract/states';
import { type Node } from '../cluster/node';
import { type PeerView } from '../cluster/engine-view';
import { contents } from '../cluster/watch-block';
import { type Arguments } from './arguments';

type Fact = (node: Node, args: Arguments) => string;

const ofPeer =
  (tell: (view: PeerView) => string): Fact =>
  (node, args) => {
    const view = node.viewOf(args.host());
    return view === undefined ? 'none' : tell(view);
  };

export const facts: Readonly<Record<string, Fact>> = {
  role: (node) => (node.isPrimary ? 'Primary' : 'Secondary'),
  disk: (node) => diskStateName(node.diskState),
  quorum: (node) => (node.engine?.ioPolicy.hasQuorum ? 'yes' : 'no'),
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
