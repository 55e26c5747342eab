/** Rules that refuse a requested change (engine.md 2.5). The first rule that objects decides. */
import { StateCode } from '../../control/contract/codes';
import { ConnectionState, DiskState, ReplicationState, Role } from '../../control/contract/states';
import { hasAccessibleData, isOpenReadOnly, isSyncTarget } from '../facts/derived';
import { computeQuorum } from '../facts/quorum-view';
import { type ChangeOptions } from '../model/change-options';
import { type DeviceChange, type LinkChange, type StateChange } from '../model/state-change';
import { NO_NODES } from '../node-mask';
import { checkPeerDeviceRules } from './peer-device-rules';

const OK = StateCode.Success;

export function checkSoftRules(change: StateChange, options: ChangeOptions): StateCode {
  const code = resourceRules(change);
  if (code < OK) return code;
  for (const link of change.links) {
    const linkCode = linkRules(change, link);
    if (linkCode < OK) return linkCode;
  }
  for (const node of change.devices) {
    const deviceCode = deviceRules(change, node, options);
    if (deviceCode < OK) return deviceCode;
    for (const peer of node.peers) {
      const peerCode = checkPeerDeviceRules(change, node, peer);
      const isExcused = peerCode === StateCode.PrimaryNop && options.isIoHeld === true;
      if (peerCode < OK && !isExcused) return peerCode;
    }
  }
  return OK;
}

/** V1-V3. */
function resourceRules(change: StateChange): StateCode {
  if (change.old.role === change.new.role || change.new.role !== Role.Primary) return OK;
  for (const link of change.links) {
    if (!link.connection.options.allowTwoPrimaries && link.new.peerRole === Role.Primary) {
      return StateCode.TwoPrimaries;
    }
  }
  for (const node of change.devices) {
    for (const { peerDevice, old } of node.peers) {
      if (peerDevice.inHandshake && old.repl === ReplicationState.Off) return StateCode.InTransientState;
    }
  }
  if (change.old.role === Role.Secondary && change.new.failIo) return StateCode.DeviceInUse;
  return OK;
}

/** V4-V8. */
function linkRules(change: StateChange, link: LinkChange): StateCode {
  const from = link.old.cstate;
  const to = link.new.cstate;
  if (to === ConnectionState.Disconnecting && from === ConnectionState.StandAlone) {
    return StateCode.AlreadyStandAlone;
  }
  if (to === ConnectionState.Connecting && from < ConnectionState.Unconnected) {
    return StateCode.NoNetConfig;
  }
  if (to === ConnectionState.Disconnecting && from === ConnectionState.Unconnected) {
    return StateCode.InTransientState;
  }
  const becomesPrimary = link.old.peerRole !== Role.Primary && link.new.peerRole === Role.Primary;
  if (becomesPrimary && !link.connection.options.allowTwoPrimaries) {
    if (change.new.role === Role.Primary) return StateCode.TwoPrimaries;
    const held = change.devices.some(({ device }) => isOpenReadOnly(device));
    if (!change.new.failIo && held) return StateCode.PrimaryReader;
  }
  return OK;
}

/** V9-V16. */
function deviceRules(change: StateChange, node: DeviceChange, options: ChangeOptions): StateCode {
  const { device } = node;
  const from = node.old.disk;
  const to = node.new.disk;
  const attaches = from < DiskState.Attaching && to === DiskState.Attaching;
  const detaches = from > DiskState.Detaching && to === DiskState.Detaching;
  if ((attaches || detaches) && node.peers.some(({ peerDevice }) => peerDevice.inHandshake)) {
    return StateCode.InTransientState;
  }
  if (
    change.old.role === Role.Primary &&
    change.new.role === Role.Secondary &&
    device.openCount > 0 &&
    device.writable &&
    options.fsIgnOpeners !== true
  ) {
    return StateCode.DeviceInUse;
  }
  if (from === DiskState.Diskless && to > DiskState.Attaching) return StateCode.IsDiskless;
  if (becomesOutdatedFromBelow(node)) return StateCode.LowerThanOutdated;
  return options.isIoHeld === true ? OK : dataRules(change, node, options);
}

/** V12. */
function becomesOutdatedFromBelow(node: DeviceChange): boolean {
  const from = node.old.disk;
  if (node.new.disk !== DiskState.Outdated || from >= DiskState.Outdated) return false;
  if (from === DiskState.Attaching || from === DiskState.Negotiating) return false;
  return !node.peers.some(
    (peer) => isSyncTarget(peer.old.repl) && peer.new.repl === ReplicationState.Established,
  );
}

/** V13-V16. */
function dataRules(change: StateChange, node: DeviceChange, options: ChangeOptions): StateCode {
  const { device } = node;
  const hadData = hasAccessibleData(node, 'old');
  const hasData = hasAccessibleData(node, 'new');
  if (change.new.role === Role.Primary && !hasData && !(change.old.role === Role.Primary && !hadData)) {
    return StateCode.NoUpToDateDisk;
  }
  if (isOpenReadOnly(device) && hadData && !hasData) return StateCode.NoUpToDateDisk;
  if (
    (change.old.role === Role.Secondary ||
      (node.old.haveQuorum && !isCommit(options) && !gainsDisk(node) && !waitsForResync(node))) &&
    change.new.role === Role.Primary &&
    change.new.yieldsTo === NO_NODES &&
    !node.new.haveQuorum
  ) {
    const { text } = computeQuorum(node, 'new');
    if (text !== '') options.infoTexts?.push(text);
    return StateCode.NoQuorum;
  }
  let negotiating = node.new.disk === DiskState.Negotiating ? 1 : 0;
  for (const peer of node.peers) if (peer.new.pdsk === DiskState.Negotiating) negotiating++;
  return negotiating > 1 ? StateCode.InTransientState : OK;
}

/** The other nodes have committed. If another disk has dropped out since our vote, a refusal would leave them waiting forever. */
const isCommit = ({ prepared }: ChangeOptions): boolean => prepared === true;

/** An additional disk may raise the number of copies that quorum needs. If it were refused for that, it would never be resynced. */
const gainsDisk = ({ old, new: now, peers }: DeviceChange): boolean =>
  (old.disk === DiskState.Attaching && now.disk === DiskState.Negotiating) ||
  peers.some((peer) => peer.old.repl === ReplicationState.Off && peer.new.repl !== ReplicationState.Off) ||
  peers.some((peer) => peer.old.pdsk === DiskState.Diskless && peer.new.pdsk === DiskState.Negotiating);

/** Two UpToDate disks have out-of-sync bits. A Primary that needs both copies suspends I/O for that resync, or they would stay different. */
const waitsForResync = ({ device, peers }: DeviceChange): boolean =>
  device.resource.options.onNoQuorum === 'suspend-io' &&
  peers.some(
    ({ old, new: now }) =>
      old.repl === ReplicationState.Established && now.repl === ReplicationState.WFBitMapS,
  );
