/** What a history may expect of a host, in the words of `drbdsetup status`. */
import { connectionStateName, diskStateName, replicationStateName } from '../../control/contract/states';
import { type ClusterNode } from '../cluster/cluster-node';
import { type PeerView } from '../cluster/engine-door';
import { contents } from '../cluster/watch-block';
import { type Words } from './words';

type Fact = (node: ClusterNode, words: Words) => string;

const ofPeer =
  (tell: (view: PeerView) => string): Fact =>
  (node, words) => {
    const view = node.viewOf(words.host());
    return view === undefined ? 'none' : tell(view);
  };

export const facts: Readonly<Record<string, Fact>> = {
  role: (node) => (node.isPrimary ? 'Primary' : 'Secondary'),
  disk: (node) => diskStateName(node.diskState),
  quorum: (node) => (node.door?.ioPolicy.hasQuorum ? 'yes' : 'no'),
  unanswered: (node) => String(node.application.inFlight),
  block: (node, words) => contents(node, words.number()).replaceAll(' ', '-'),
  connection: ofPeer(({ cstate }) => connectionStateName(cstate)),
  replication: ofPeer(({ repl }) => replicationStateName(repl)),
  'peer-disk': ofPeer(({ pdsk }) => diskStateName(pdsk)),
  marks: ofPeer(({ outOfSyncBits }) => String(outOfSyncBits)),
  'bitmap-uuid': ({ superblock }, words) => {
    const { nodeId } = words.host();
    return 'defect' in superblock || superblock.peers[nodeId]?.bitmapUuid === 0n ? 'none' : 'set';
  },

  generation: (node, words) => (node.currentUuid === words.host().currentUuid ? 'same' : 'other'),
};
