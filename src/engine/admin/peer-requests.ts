/** Requests on connections and paths (engine.md 9.7). */
import { ErrorCode } from '../../contract/codes';
import { plainHost } from '../../contract/host-address';
import { connectionNameRefusal, netOptionRefusals } from '../../contract/option-refusals';
import {
  type ChangeNetOptions,
  type ChangePath,
  type ControlReply,
  type ForgetPeer,
  type NewPeer,
  type RemovePeer,
} from '../../contract/requests';
import { type SocketAddress } from '../../contract/snapshot';
import { ConnectionState, Role } from '../../contract/states';
import { sendProtocol, tuneStreams } from '../connection/agree';
import { tlsFiles, usesCertificates } from '../connection/encrypt-streams';
import { tellChangedSecret } from '../connection/secret-proof';
import { limitText, peerWith84, SECOND_PEER } from '../drbd84/limits';
import { isConnected, isRunningSync, isVerify } from '../facts/derived';
import { addressKey } from '../model/endpoints';
import { markDirty } from '../model/meta-data';
import { type Connection, type Device, type HostState, type Resource } from '../model/objects';
import { hasNode, isInvalidNodeId, nodeBit } from '../node-mask';
import { givenNetOptions, keptOptions, type NetOptions, netOptions } from '../options';
import { sendSyncParameters } from '../send/announce';
import { freeSlot } from '../uuid/day-zero';
import { type Answer, invalid, OK, okOrRefuse, peerNodeIdRefusal, refuse, refuseWith } from './answer';
import { goesWithoutBitmap, STILL_ATTACHING } from './bitmap-slots';
import { deletePeer, disconnect } from './disconnect';
import { createConnection, createPath, destroyPath } from './object-tree';
import { whenStored } from './stored-result';
import { noteLeftDisks } from '../state/members';
import { seatOf } from '../../contract/membership';
import { forceConfiguredVoters } from '../uuid/change-membership';
import { differingBlocks } from '../facts/verify-choice';
import { noteOperatorChooses } from '../model/connect-options';
import { NO_VOLUME } from '../../wire/features';

/** Combinations the kernel refuses, here and in net-options (9.7). */
function checkNetOptions(host: HostState, options: NetOptions, old?: Connection): ControlReply | undefined {
  const areBothPrimary = old?.now.peerRole === Role.Primary && old.resource.isPrimary;
  if (areBothPrimary && old.options.allowTwoPrimaries && !options.allowTwoPrimaries)
    return refuse(ErrorCode.NeedAllowTwoPrimaries);
  const { digests } = host.ports;
  const [refused] = netOptionRefusals(givenNetOptions(options), {
    hasHash: (algorithm) => digests.hash(algorithm) !== undefined,
    hasHmac: (algorithm) => digests.hmac(algorithm, new Uint8Array(1)) !== undefined,
  });
  if (refused) return refuseWith(refused);
  if (old && old.now.cstate >= ConnectionState.Connecting && options.tls !== old.options.tls)
    return invalid('tls cannot be changed while connected: disconnect first');
  return options.tls ? checkEncryption(host, options) : undefined;
}

function checkEncryption(host: HostState, options: NetOptions): ControlReply | undefined {
  const { network } = host.ports;
  if (network.encrypt === undefined) return invalid('tls is not possible here');
  if (!usesCertificates(options))
    return options.sharedSecret === ''
      ? invalid('tls needs a shared-secret, or tls-keyring, tls-certificate and tls-privkey')
      : undefined;
  const reason = network.whyNotEncrypted?.(tlsFiles(options));
  return reason === undefined ? undefined : invalid(reason);
}

function checkName({ connections }: Resource, name: string): ControlReply | undefined {
  const refused = connectionNameRefusal(name);
  if (refused !== undefined) return refuseWith(refused);
  const isTaken = connections.some((other) => other.name === name);
  return isTaken ? refuse(ErrorCode.AlreadyExists, 'name already exists') : undefined;
}

export function newPeer(resource: Resource, request: NewPeer, answer: Answer): void {
  const { peerNodeId } = request;
  const wrongId = peerNodeIdRefusal(resource, peerNodeId);
  if (wrongId !== undefined) return answer(wrongId);
  if (resource.connectionTo(peerNodeId))
    return answer(invalid(`Connection for peer node id ${peerNodeId} already exists`));
  if (peerWith84(resource) !== undefined) return answer(invalid(limitText(SECOND_PEER)));
  if (resource.devices.some(goesWithoutBitmap))
    return answer(invalid('Cannot add a peer while having a disk without an allocated bitmap'));
  const name = request.options._name ?? '';
  const options = netOptions(request.options);
  const wrong = checkName(resource, name) ?? checkNetOptions(resource.host, options);
  if (wrong !== undefined) return answer(wrong);
  createConnection(resource, peerNodeId, name, options);
  answer(OK);
}

export function changeNetOptions(connection: Connection, request: ChangeNetOptions, answer: Answer): void {
  const { host } = connection.resource;
  const { transport, loadBalancePaths } = connection.options;
  const given = { ...request.options, transport, 'load-balance-paths': loadBalancePaths };
  const options = netOptions(given, keptOptions(request, connection.options));
  const name = request.options._name || connection.name;
  const wrong =
    (name === connection.name ? undefined : checkName(connection.resource, name)) ??
    checkNetOptions(host, options, connection) ??
    checkRunning(connection, options);
  if (wrong !== undefined) return answer(wrong);
  connection.name = name;
  connection.options = options;
  tuneStreams(connection);
  if (connection.now.cstate >= ConnectionState.Connected) {
    if (connection.capabilities.asksForAcks) sendProtocol(connection, true);
    for (const peerDevice of connection.peerDevices) sendSyncParameters(peerDevice);
    tellChangedSecret(connection);
  }
  answer(OK);
}
function checkRunning(connection: Connection, options: NetOptions): ControlReply | undefined {
  const isFixed = connection.now.cstate === ConnectionState.Connected && !connection.capabilities.asksForAcks;
  const agreed = ['protocol', 'allowTwoPrimaries', 'dataIntegrityAlg'] as const;
  if (isFixed && agreed.some((name) => options[name] !== connection.options[name]))
    return refuse(ErrorCode.NeedProtocol100);
  const repls = connection.peerDevices.map((peerDevice) => peerDevice.now.repl);
  if (repls.some(isRunningSync) && options.csumsAlg !== connection.options.csumsAlg)
    return refuse(ErrorCode.CsumsResyncRunning);
  if (repls.some(isVerify) && options.verifyAlg !== connection.options.verifyAlg)
    return refuse(ErrorCode.VerifyRunning);
  return undefined;
}

export function removePeer(connection: Connection, request: RemovePeer, answer: Answer): void {
  const remove = request.command === 'del-peer' ? deletePeer : disconnect;
  if (request.command === 'disconnect') chooseAtNextConnect(connection);
  remove(connection, { force: request.force, tag: request.command }, (code, infoTexts) =>
    answer(okOrRefuse(code, ...infoTexts)),
  );
}

const same = (a: SocketAddress, b: SocketAddress): boolean => addressKey(a) === addressKey(b);

/** Addresses are compared and shown in one notation. */
const plainAddress = (address: SocketAddress): SocketAddress => ({
  ...address,
  host: plainHost(address.host),
});

export function changePath(connection: Connection, request: ChangePath, answer: Answer): void {
  const [local, remote] = [plainAddress(request.local), plainAddress(request.remote)];
  const existing = connection.paths.find((path) => same(path.local, local) && same(path.remote, remote));
  if (request.command === 'del-path') {
    if (existing === undefined) return answer(invalid('no such path'));
    if (connection.paths.length === 1 && connection.now.cstate >= ConnectionState.Connecting)
      return answer(invalid('Can not delete last path, use disconnect first!'));
    destroyPath(connection, existing);
  } else {
    const wrong = checkPath(connection, local, remote);
    if (wrong !== undefined) return answer(wrong);
    createPath(connection, { local, remote, established: false });
  }
  connection.link.balanced?.followPaths();
  answer(OK);
}
function checkPath(own: Connection, local: SocketAddress, remote: SocketAddress): ControlReply | undefined {
  for (const { resource, paths } of own.resource.host.endpoints.users(local, remote))
    for (const path of paths) {
      const sameLocal = same(path.local, local);
      const sameRemote = same(path.remote, remote);
      if (sameLocal && sameRemote) return refuse(ErrorCode.LocalAndPeerAddress);
      if (resource === own.resource) continue;
      if (sameLocal) return refuse(ErrorCode.LocalAddress);
      if (sameRemote) return refuse(ErrorCode.PeerAddress);
    }
  return undefined;
}

const MAY_GIVE_UP_WRITES =
  'This node had no quorum, so the forgotten disk may have newer writes. A promotion gives them up. To keep them, add that peer again, and promote only once it is connected.';
const mayLackWritesOf = ({ resource, now, backing }: Device, node: number): boolean =>
  !now.haveQuorum &&
  (hasNode(resource.leftDisks, node) || (backing?.superblock.peers[node]?.bitmapIndex ?? -1) >= 0);

const isVoter = ({ vote }: Device, node: number): boolean =>
  vote.membership.sets.some((set) => seatOf(set, node) !== 'none');

function remembers(device: Device, node: number): boolean {
  const slot = device.backing?.superblock.peers[node];
  const hasSlot = slot !== undefined && (slot.bitmapIndex >= 0 || slot.flags !== 0);
  return hasSlot || isVoter(device, node) || hasNode(device.resource.leftDisks, node);
}

export function forgetPeer(resource: Resource, request: ForgetPeer, answer: Answer): void {
  if (resource.connectionTo(request.peerNodeId)) return answer(refuse(ErrorCode.NetConfigured));
  if (isInvalidNodeId(request.peerNodeId) || request.peerNodeId === resource.nodeId)
    return answer(refuse(ErrorCode.InvalidPeerNodeId));
  if (resource.devices.some(({ attaching }) => attaching)) return answer(STILL_ATTACHING);
  const isAtRisk = resource.devices.some((device) => mayLackWritesOf(device, request.peerNodeId));
  const isKnown = resource.devices.some((device) => remembers(device, request.peerNodeId));
  noteLeftDisks(resource, nodeBit(request.peerNodeId), false);
  for (const device of resource.devices) {
    const slot = device.backing?.superblock.peers[request.peerNodeId];
    if (slot === undefined || (slot.bitmapIndex < 0 && slot.flags === 0)) continue;
    // A diskless node has no bitmap slot, but still a vote that has to be forgotten.
    if (slot.bitmapIndex >= 0) freeSlot(device, slot);
    slot.flags = 0;
    markDirty(device);
  }
  // With quorum the members agree on the change, once each of them has forgotten the node.
  for (const device of resource.devices)
    if (isVoter(device, request.peerNodeId)) forceConfiguredVoters(device);
  // No failure: LINSTOR and `udrbd apply` repeat the command, and the peer is forgotten as they want.
  const unknown = `Nothing was forgotten: this node knows no peer with the id ${request.peerNodeId}.`;
  const infoTexts = isAtRisk ? [MAY_GIVE_UP_WRITES] : isKnown ? [] : [unknown];
  whenStored(resource.devices, answer)({ ...OK, infoTexts });
}

/** `disconnect` and `connect` is DRBD's way to resync what a verify has found, on either node. */
function chooseAtNextConnect(connection: Connection): void {
  if (!connection.peerDevices.some((peer) => differingBlocks(peer) > 0)) return;
  noteOperatorChooses(connection, true);
  if (isConnected(connection) && connection.hasExtensions)
    connection.link.sendData({ type: 'P_OPERATOR_CHOOSES', volume: NO_VOLUME });
}
