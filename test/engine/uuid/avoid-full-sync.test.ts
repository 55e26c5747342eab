/** When a source whose bitmap UUID does not fit resyncs by bitmap all the same. */
// Differences from the kernel module that are tested here:
// - A sync target meets a second source that has the first one's current UUID, and no bitmap UUID for where the resync
//   began. udrbd: resync by bitmap: the target has set the bits of the first resync for every node. Kernel module: full
//   sync.
// - Two connected disks compare UUIDs again, and no bitmap UUID fits. udrbd: resync by bitmap: it has covered all
//   differences since their handshake. Kernel module: full sync.
import { ConnectionState, DiskState, ReplicationState, Role } from '../../../src/contract/states';
import { avoidFullSync } from '../../../src/engine/handshake/avoid-full-sync';
import { makeView } from '../../../src/engine/handshake/handshake-view';
import { strategyName } from '../../../src/engine/handshake/strategy';
import { UUID_FLAG } from '../../../src/wire/uuids110';
import {
  attachBacking,
  buildResource,
  firstDevice,
  peerDeviceNamed,
  peerUuids,
  place,
  World,
} from '../state/world';

const [FIRST, SECOND, THIRD] = [0x100n, 0x200n, 0x300n];
const UDRBD = UUID_FLAG.FROM_UDRBD;

/** We are at THIRD, and our bitmap for the peer covers all since SECOND. */
function resyncOf(current: bigint, flags: bigint, isCompared = false): string {
  const resource = buildResource(new World(), { peers: ['b', 'c'] });
  const { bases } = attachBacking(firstDevice(resource), DiskState.UpToDate, THIRD);
  const peer = peerDeviceNamed(resource, 'b');
  bases[peer.peerNodeId] = SECOND;
  place(peer, ConnectionState.Connecting, ReplicationState.Off, DiskState.DUnknown);
  peer.uuids = peerUuids(current, flags);
  const view = makeView(peer, DiskState.Inconsistent, Role.Secondary, false);
  if (view === undefined) throw new Error('nothing to compare');
  return strategyName(avoidFullSync(view, 'history-self', { kind: 'source', how: 'set-bitmap' }, isCompared));
}

test('a disk at the basis is resynced by bitmap, an older one in full', () => {
  expect([resyncOf(SECOND, UDRBD), resyncOf(FIRST, UDRBD)]).toEqual([
    'source-use-bitmap',
    'source-set-bitmap',
  ]);
});

test('the target of a node with our UUID is resynced by bitmap', () => {
  expect(resyncOf(THIRD, UDRBD | UUID_FLAG.SYNC_TARGET)).toBe('source-use-bitmap');
});

test('a disk that has been connected since its handshake is resynced by bitmap', () => {
  expect(resyncOf(FIRST, UDRBD | UUID_FLAG.SYNC_TARGET, true)).toBe('source-use-bitmap');
});

test('a kernel module is synced in full', () => {
  expect([resyncOf(SECOND, 0n), resyncOf(THIRD, UUID_FLAG.SYNC_TARGET)]).toEqual([
    'source-set-bitmap',
    'source-set-bitmap',
  ]);
});
