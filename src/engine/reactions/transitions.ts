/** Tests for what a state change does to one object. */
import { DiskState, type ReplicationState } from '../../control/contract/states';
import { type DeviceChange, type PeerDeviceChange, type Side } from '../model/state-change';

/** The field had another value before the change. */
export const becomes = <S, K extends keyof S>(change: Record<Side, S>, field: K, to: S[K]): boolean =>
  change.old[field] !== to && change.new[field] === to;
export const goes = <S, K extends keyof S>(change: Record<Side, S>, field: K, from: S[K], to: S[K]) =>
  change.old[field] === from && change.new[field] === to;
/** The replication state enters a group of states, such as those of a resync. */
export const enters = (peer: PeerDeviceChange, isIn: (repl: ReplicationState) => boolean): boolean =>
  !isIn(peer.old.repl) && isIn(peer.new.repl);

/** Our disk is only Consistent until the cluster says whether a lost peer has newer data. */
export const comesIntoDoubt = (node: DeviceChange): boolean =>
  goes(node, 'disk', DiskState.UpToDate, DiskState.Consistent);
