/** Rules that refuse a requested change (engine.md 2.5). The first rule that objects decides. */
import { StateCode } from '../../contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../contract/states';
import {
  actsAsEstablished,
  gainsPrimary,
  getsEstablished,
  hasAccessibleData,
  isDemotion,
  isOpenForWriting,
  isOpenReadOnly,
  isPrimaryWithoutData,
  isPromotion,
  isSyncTarget,
} from '../facts/derived';
import { ALONE_SINCE_BOOT, awaitsFirstPeer, computeQuorum } from '../facts/quorum-view';
import { becomes, ceases, goes } from '../facts/transitions';
import { type ChangeOptions } from '../model/change-options';
import { withoutPrimaryBit } from '../model/lineage';
import {
  type DeviceChange,
  type LinkChange,
  type PeerDeviceChange,
  type StateChange,
} from '../model/state-change';
import { NO_NODES } from '../node-mask';
import { configuredOptions } from '../options';
import { checkPeerDeviceRules } from './peer-device-rules';

export function checkSoftRules(change: StateChange, options: ChangeOptions): StateCode | undefined {
  let refusal = resourceRules(change);
  for (const link of change.links) refusal ??= linkRules(change, link);
  for (const node of change.devices) {
    refusal ??= deviceRules(change, node, options);
    for (const peer of node.peers) refusal ??= checkPeerDeviceRules(change, node, peer, options);
  }
  return refusal;
}

/** V1-V3: no promotion beside a Primary without allow-two-primaries, during a handshake, or while I/O is forced to fail. */
function resourceRules(change: StateChange): StateCode | undefined {
  if (!isPromotion(change)) return undefined;
  const excludesUs = (link: LinkChange): boolean =>
    !link.connection.options.allowTwoPrimaries && link.new.peerRole === Role.Primary;
  if (change.links.some(excludesUs)) return StateCode.TwoPrimaries;
  const connects = ({ peerDevice, old }: PeerDeviceChange): boolean =>
    peerDevice.inHandshake && old.repl === ReplicationState.Off;
  if (change.devices.some(({ peers }) => peers.some(connects))) return StateCode.InTransientState;
  return change.new.failIo ? StateCode.DeviceInUse : undefined;
}

/** V6-V8. The hard rules have already refused what V4 and V5 would. */
function linkRules(change: StateChange, link: LinkChange): StateCode | undefined {
  if (goes(link, 'cstate', ConnectionState.Unconnected, ConnectionState.Disconnecting))
    return StateCode.InTransientState;
  if (!gainsPrimary(link) || link.connection.options.allowTwoPrimaries) return undefined;
  if (change.new.role === Role.Primary) return StateCode.TwoPrimaries;
  const held = change.resource.devices.some(isOpenReadOnly);
  return held && !change.new.failIo ? StateCode.PrimaryReader : undefined;
}

/** V9-V16: when a volume may attach, detach, be outdated or change its role. */
function deviceRules(change: StateChange, node: DeviceChange, options: ChangeOptions): StateCode | undefined {
  const { device } = node;
  const from = node.old.disk;
  const to = node.new.disk;
  const attaches = from < DiskState.Attaching && to === DiskState.Attaching;
  const detaches = from > DiskState.Detaching && to === DiskState.Detaching;
  if ((attaches || detaches) && node.peers.some(({ peerDevice }) => peerDevice.inHandshake))
    return StateCode.InTransientState;
  if (isDemotion(change) && isOpenForWriting(device) && options.fsIgnOpeners !== true)
    return StateCode.DeviceInUse;
  if (from === DiskState.Diskless && to > DiskState.Attaching) return StateCode.IsDiskless;
  if (becomesOutdatedFromBelow(node)) return StateCode.LowerThanOutdated;
  return options.isIoHeld === true ? undefined : dataRules(change, node, options);
}

/** V12: `outdate` must not improve a disk that is Inconsistent or worse. */
function becomesOutdatedFromBelow(node: DeviceChange): boolean {
  const from = node.old.disk;
  if (node.new.disk !== DiskState.Outdated || from >= DiskState.Outdated) return false;
  if (from === DiskState.Attaching || from === DiskState.Negotiating) return false;
  return !node.peers.some(
    (peer) => isSyncTarget(peer.old.repl) && peer.new.repl === ReplicationState.Established,
  );
}

/** V13-V16: a Primary needs UpToDate data and quorum, and a reader needs data. */
function dataRules(change: StateChange, node: DeviceChange, options: ChangeOptions): StateCode | undefined {
  const { device } = node;
  if (becomes((side) => isPrimaryWithoutData(change, node, side))) return StateCode.NoUpToDateDisk;
  if (isPromotion(change) && reliesOnDifferentData(node)) return StateCode.NoUpToDateDisk;
  if (isOpenReadOnly(device) && ceases((side) => hasAccessibleData(node, side)))
    return StateCode.NoUpToDateDisk;
  if (
    (change.old.role === Role.Secondary ||
      (node.old.haveQuorum && !isCommit(options) && !addsDisk(node) && !waitsForResync(node, options))) &&
    change.new.role === Role.Primary &&
    change.new.yieldsTo === NO_NODES &&
    !node.new.haveQuorum
  ) {
    const { text: why, have } = computeQuorum(node, 'new', options);
    const text = (have || node.device.restoreQuorum) && awaitsFirstPeer(node, 'new') ? ALONE_SINCE_BOOT : why;
    if (text !== '') options.infoTexts?.push(text);
    return StateCode.NoQuorum;
  }
  const disks = [node.new.disk, ...node.peers.map((peer) => peer.new.pdsk)];
  const negotiating = disks.filter((disk) => disk === DiskState.Negotiating);
  return negotiating.length > 1 ? StateCode.InTransientState : undefined;
}

/** As Primary we would read from all UpToDate peers, and give them one new current UUID, which would hide that they differ. */
export function reliesOnDifferentData({ new: { disk }, peers }: DeviceChange): boolean {
  const upToDate = peers.filter((peer) => peer.new.pdsk === DiskState.UpToDate);
  const uuids = new Set(upToDate.map(({ peerDevice }) => withoutPrimaryBit(peerDevice.peerUuid)));
  return disk < DiskState.UpToDate && uuids.size > 1;
}

/** The other nodes have committed. If another disk has dropped out since our vote, a refusal would leave them waiting forever. */
const isCommit = ({ prepared }: ChangeOptions): boolean => prepared === true;

/** An additional disk may raise the number of copies that quorum needs. If it were refused for that, it would never be resynced. */
const addsDisk = (node: DeviceChange): boolean =>
  goes(node, 'disk', DiskState.Attaching, DiskState.Negotiating) ||
  node.peers.some(
    (peer) => getsEstablished(peer) || goes(peer, 'pdsk', DiskState.Diskless, DiskState.Negotiating),
  );

/**
 * Two UpToDate disks have out-of-sync bits. A Primary that needs both copies suspends I/O for that resync, or they would stay different.
 * For a peer's request, a wait for some other node (restart/await-peer.ts) does not count: it may end before the resync does.
 */
const waitsForResync = ({ device: { resource }, peers }: DeviceChange, { tag }: ChangeOptions): boolean =>
  (tag === 'remote' ? configuredOptions(resource.options) : resource.options).onNoQuorum === 'suspend-io' &&
  peers.some((peer) => actsAsEstablished(peer.old.repl) && peer.new.repl === ReplicationState.WFBitMapS);
