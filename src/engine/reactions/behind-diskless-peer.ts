/**
 * A diskless Secondary connects with a current UUID that we never had. It accepts us only if it knows ours to be older, so we outdate our
 * disk: the vote of a node whose disk has failed could otherwise give us quorum with old data.
 */
import { DiskState, Role } from '../../control/contract/states';
import { isUnknownTo } from '../facts/data-trust';
import { type DeviceChange, type PeerDeviceChange } from '../model/state-change';
import { changeState } from '../state/transaction';

export function outdateBehindDisklessPeer(node: DeviceChange): void {
  const { device } = node;
  if (node.old.haveQuorum || device.now.disk <= DiskState.Outdated || !node.peers.some(bringsUnknownUuid))
    return;
  changeState(device.resource, { tag: 'connected', hard: true }, () => {
    device.next.disk = DiskState.Outdated;
  });
}

const bringsUnknownUuid = ({ peerDevice: { device, uuids }, link, new: now }: PeerDeviceChange): boolean =>
  link.old.peerRole === Role.Unknown &&
  link.new.peerRole === Role.Secondary &&
  now.pdsk === DiskState.Diskless &&
  isUnknownTo(device, uuids?.currentUuid ?? 0n);
