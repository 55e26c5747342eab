/** Sanitize, rule S16: which disk states go with a replication state (engine.md 2.3). */
import { DiskState, ReplicationState } from '../../contract/states';
import { type OpenDeviceChange, type OpenPeerDeviceChange } from '../model/state-change';

/** Disk from..to, peer disk from..to. */
type Clamp = readonly [DiskState, DiskState, DiskState, DiskState];
const { Diskless, Inconsistent, Outdated, DUnknown, Consistent, UpToDate } = DiskState;
const bitmapTarget: Clamp = [Inconsistent, Outdated, Inconsistent, UpToDate];
const bitmapSource: Clamp = [Inconsistent, UpToDate, Inconsistent, Consistent];
const syncTarget: Clamp = [Inconsistent, Inconsistent, Inconsistent, UpToDate];
const verify: Clamp = [Inconsistent, UpToDate, Inconsistent, UpToDate];

const CLAMPS: Readonly<Record<ReplicationState, Clamp>> = {
  [ReplicationState.Off]: [Diskless, UpToDate, Inconsistent, DUnknown],
  [ReplicationState.Established]: [Diskless, UpToDate, Diskless, UpToDate],
  [ReplicationState.WFBitMapT]: bitmapTarget,
  [ReplicationState.StartingSyncT]: bitmapTarget,
  [ReplicationState.WFSyncUUID]: bitmapTarget,
  [ReplicationState.Behind]: bitmapTarget,
  [ReplicationState.WFBitMapS]: bitmapSource,
  [ReplicationState.PausedSyncS]: bitmapSource,
  [ReplicationState.StartingSyncS]: bitmapSource,
  [ReplicationState.Ahead]: bitmapSource,
  [ReplicationState.SyncSource]: [Inconsistent, UpToDate, Inconsistent, Inconsistent],
  [ReplicationState.SyncTarget]: syncTarget,
  [ReplicationState.PausedSyncT]: syncTarget,
  [ReplicationState.VerifyS]: verify,
  [ReplicationState.VerifyT]: verify,
};

const lesser = (a: DiskState, b: DiskState): DiskState => (a < b ? a : b);
const greater = (a: DiskState, b: DiskState): DiskState => (a > b ? a : b);

export function clampByReplication(node: OpenDeviceChange, peer: OpenPeerDeviceChange): void {
  const [diskMin, diskMax, pdskMin, pdskMax] = CLAMPS[peer.new.repl];
  node.new.disk = greater(lesser(node.new.disk, diskMax), diskMin);
  peer.new.pdsk = greater(lesser(peer.new.pdsk, pdskMax), pdskMin);
  // P_SYNC_UUID makes the target Inconsistent at once, without its reporting that.
  if (peer.new.repl === ReplicationState.PausedSyncS && peer.peerDevice.connection.capabilities.usesSyncUuid)
    peer.new.pdsk = Inconsistent;
}
