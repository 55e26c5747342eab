/** Tests for what a state change does: to any condition, or to one field of an object. */
import { DiskState, type ReplicationState } from '../../contract/states';
import { type DeviceChange, type PeerDeviceChange, type Side } from '../model/state-change';

/** The change makes a condition true, or false. */
export const becomes = (holds: (side: Side) => boolean): boolean => holds('new') && !holds('old');
export const ceases = (holds: (side: Side) => boolean): boolean => holds('old') && !holds('new');

export const goes = <S, K extends keyof S>(change: Record<Side, S>, field: K, from: S[K], to: S[K]) =>
  change.old[field] === from && change.new[field] === to;
/** From any other value, and to any other. */
export const goesTo = <S, K extends keyof S>(change: Record<Side, S>, field: K, to: S[K]): boolean =>
  becomes((side) => change[side][field] === to);
export const goesFrom = <S, K extends keyof S>(change: Record<Side, S>, field: K, from: S[K]): boolean =>
  ceases((side) => change[side][field] === from);
/** The replication state enters a group of states, such as those of a resync. */
export const enters = (peer: PeerDeviceChange, isIn: (repl: ReplicationState) => boolean): boolean =>
  becomes((side) => isIn(peer[side].repl));

/** Our disk is only Consistent until the cluster says whether a lost peer has newer data. */
export const comesIntoDoubt = (node: DeviceChange): boolean =>
  goes(node, 'disk', DiskState.UpToDate, DiskState.Consistent);
export const getsOutdated = (node: DeviceChange): boolean =>
  node.old.disk > DiskState.Outdated && node.new.disk === DiskState.Outdated;
export const diskFails = (node: DeviceChange): boolean =>
  node.old.disk > DiskState.Failed && node.new.disk === DiskState.Failed;
