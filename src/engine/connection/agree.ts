/** The steps before the first transaction: features, authentication, network settings (wire-protocol.md 7.1-7.3). */
import { type ConnectionRefusal } from '../../contract/refusals';
import { authMessage, CHALLENGE_BYTES, sameBytes, secretBytes } from '../../wire/auth';
import { agreeOnEncryption, checksSecret, encryptionField } from '../../wire/encryption-offer';
import { describeFault, type WireFault } from '../../wire/fault';
import {
  agreeOnExtensions,
  agreeOnProtocol,
  ABILITY,
  OWN_ABILITIES,
  OWN_EXTENSIONS,
  FEATURE,
  NO_VOLUME,
  PROTOCOL_84_MAX,
  type ProtocolOffer,
} from '../../wire/features';
import { packetSpec } from '../../wire/packet-table';
import { CF, type Packet, type PacketOf } from '../../wire/packets';
import { capabilitiesOf, FEATURES_84, OFFER } from '../capabilities';
import { setDryRun } from '../model/connect-options';
import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';
import { giveUp, type HandlerResult, peerFault, refuseForNow } from '../model/packet-handler';
import { type PeerSettings } from '../model/peer-link';
import { forgetRefusal, noteRefusal } from '../model/refusals';
import { type NetOptions } from '../options';
import { type Digest } from '../ports';
import { integrityDigest } from '../send/packet-sender';

/**
 * `refuse`: a fresh attempt after a pause. Where the kernel module goes StandAlone here, the cause may be one damaged bit, or a peer that
 * is about to get the same settings. `encrypt`: TLS begins, and then the features again.
 */
type AgreeStep = 'go-on' | 'encrypt' | 'refuse';

/** Handles a packet that arrives before the link's phase is `running`. */
export function agreeOn(connection: Connection, packet: Packet | WireFault): AgreeStep {
  const { phase } = connection.link;
  if (phase === 'features' && packet.type === 'P_CONNECTION_FEATURES') return onFeatures(connection, packet);
  if (phase === 'challenge' && packet.type === 'P_AUTH_CHALLENGE') return onChallenge(connection, packet);
  if (phase === 'response' && packet.type === 'P_AUTH_RESPONSE') return onResponse(connection, packet);
  if (packet.type === 'fault') {
    logLine(connection, 'error', describeFault(packet, 'data'));
    return 'refuse';
  }
  if (phase !== 'features') noteRefusal(connection, { kind: 'authentication-setup' });
  const wanted =
    phase === 'features' ? 'ConnectionFeatures' : phase === 'challenge' ? 'AuthChallenge' : 'AuthResponse';
  const command = packetSpec(packet.type).number.toString(16).padStart(4, '0');
  logLine(connection, 'error', `expected ${wanted} packet, received: ${packet.type} (0x${command})`);
  return 'refuse';
}

function refuse(connection: Connection, refusal: ConnectionRefusal, text: string): AgreeStep {
  logLine(connection, 'error', text);
  noteRefusal(connection, refusal);
  return 'refuse';
}

// --- features

/** By bit number. */
const SHARED_FEATURE_NAMES = ['TRIM', 'THIN_RESYNC', 'WRITE_SAME', 'WRITE_ZEROES', 'RESYNC_DAGTAG'];

/** The features of the last DRBD release with this protocol. */
const featuresOf = (protocol: number): number =>
  protocol > PROTOCOL_84_MAX ? OFFER.features : protocol === PROTOCOL_84_MAX ? FEATURES_84 : 0;

/**
 * A resync without replication saves bandwidth on a long link, so it is offered under protocol A. Not with a third node: the target would
 * have to agree with several peers on when replication resumes.
 */
function offerTo({ options, peerDevices, resource }: Connection): ProtocolOffer {
  const { protocolMax } = resource.host.settings;
  if (protocolMax !== undefined)
    return { ...OFFER, protocolMax, features: OFFER.features & featuresOf(protocolMax) };
  const isWanted = peerDevices.some((peerDevice) => peerDevice.options.resyncWithoutReplication);
  if (!isWanted || options.protocol !== 'A' || resource.connections.length > 1) return OFFER;
  return { ...OFFER, features: OFFER.features | FEATURE.RESYNC_WITHOUT_REPLICATION };
}

const extensionsOf = ({ resource }: Connection): bigint =>
  resource.host.settings.extensions ?? OWN_EXTENSIONS;

export function sendFeatures(connection: Connection): void {
  const offer = (connection.link.offer = offerTo(connection));
  const nodeIds = { senderNodeId: connection.resource.nodeId, receiverNodeId: connection.peerNodeId };
  const extensions = extensionsOf(connection);
  const encryption = encryptionField(connection.link.encryption.offer);
  connection.link.sendData({
    type: 'P_CONNECTION_FEATURES',
    volume: 0,
    ...offer,
    ...nodeIds,
    encryption,
    extensions,
    abilities: extensions === 0n ? 0 : OWN_ABILITIES,
  });
}

function onFeatures(connection: Connection, packet: PacketOf<'P_CONNECTION_FEATURES'>): AgreeStep {
  const { link, peerNodeId, resource } = connection;
  const agreement = agreeOnProtocol(link.offer, packet);
  if (!agreement.agreed)
    return refuse(connection, { kind: 'protocol-version', text: agreement.reason }, agreement.reason);
  const { protocol, features } = agreement;
  const { senderNodeId: presented, receiverNodeId: expected } = packet;
  // DRBD 8.4 has no node ids.
  const { speaks84 } = capabilitiesOf(protocol);
  if (!speaks84 && presented !== peerNodeId) {
    const text = `Peer presented a node_id of ${presented} instead of ${peerNodeId}`;
    return refuse(connection, { kind: 'peer-node-id', presented, configured: peerNodeId }, text);
  }
  if (!speaks84 && expected !== resource.nodeId) {
    const text = `Peer expects me to have a node_id of ${expected} instead of ${resource.nodeId}`;
    return refuse(connection, { kind: 'own-node-id', expected, configured: resource.nodeId }, text);
  }
  link.encryption.peerChecksSecret = checksSecret(packet.encryption);
  const step = link.encryption.by === undefined ? onEncryptionOffer(connection, packet.encryption) : 'go-on';
  if (step !== 'go-on') return step;
  connection.agreedProtocol = protocol;
  connection.agreedFeatures = features;
  connection.hasExtensions = agreeOnExtensions(extensionsOf(connection), packet.extensions);
  connection.hasPositions = connection.hasExtensions && (packet.abilities & ABILITY.POSITIONS) !== 0;
  if (speaks84 && !resource.host.actions.drbd84.accepts(connection)) return 'refuse';
  link.setContext(agreement);
  const version = `Agreed network protocol version ${protocol}`;
  logLine(connection, 'info', `Handshake to peer ${peerNodeId} successful: ${version}`);
  const names = SHARED_FEATURE_NAMES.filter((_, bit) => features & (1 << bit));
  const flags = `0x${features.toString(16)} ${names.join(' ') || 'none'}`;
  logLine(connection, 'info', `Feature flags enabled on protocol level: ${flags}`);
  return 'go-on';
}

function onEncryptionOffer(connection: Connection, offer: bigint): AgreeStep {
  const { link, resource, peerNodeId: nodeId } = connection;
  const agreement = agreeOnEncryption(link.encryption.offer, offer, link.encryption.wasEncrypted);
  if (agreement === 'proxies') link.encryption.by = agreement;
  if (agreement === 'proxies' || agreement === 'none') return 'go-on';
  if (agreement !== 'refused') {
    link.encryption.agreed = agreement;
    return 'encrypt';
  }
  const text = `Peer has encrypted before, and now offers no encryption with the shared-secret. To accept that: udrbd allow-clear-text ${resource.name} ${nodeId}`;
  return refuse(connection, { kind: 'clear-text', resource: resource.name, nodeId }, text);
}

// --- CRAM-HMAC

function keyed(connection: Connection): Digest | undefined {
  const { cramHmacAlg, sharedSecret } = connection.options;
  return connection.resource.host.ports.digests.hmac(cramHmacAlg, secretBytes(sharedSecret));
}

export function sendChallenge(connection: Connection): void {
  const challenge = new Uint8Array(CHALLENGE_BYTES);
  const { ports, settings } = connection.resource.host;
  ports.random.fill(challenge);
  challenge.set(settings.challengeMark ?? []);
  connection.link.myChallenge = challenge;
  connection.link.sendData({ type: 'P_AUTH_CHALLENGE', volume: NO_VOLUME, challenge });
}

/** A connection of this node has sent it. The answer would let whoever asks pass that connection's authentication. */
function isOwnChallenge({ link, resource }: Connection, challenge: Uint8Array): boolean {
  const own = resource.host.settings.challengeMark ?? link.myChallenge;
  return own !== undefined && sameBytes(own, challenge.subarray(0, own.length));
}

function onChallenge(connection: Connection, packet: PacketOf<'P_AUTH_CHALLENGE'>): AgreeStep {
  const { link } = connection;
  if (packet.challenge.length !== CHALLENGE_BYTES)
    return refuse(connection, { kind: 'authentication-setup' }, 'unexpected AuthChallenge payload.');
  if (isOwnChallenge(connection, packet.challenge))
    return refuse(connection, { kind: 'authentication-setup' }, 'Peer presented the same challenge!');
  const digest = keyed(connection);
  if (digest === undefined) return 'refuse';
  const message = authMessage(packet.challenge, connection.agreedProtocol, connection.resource.nodeId);
  link.sendData({ type: 'P_AUTH_RESPONSE', volume: NO_VOLUME, response: digest.digest(message) });
  return 'go-on';
}

function onResponse(connection: Connection, packet: PacketOf<'P_AUTH_RESPONSE'>): AgreeStep {
  const digest = keyed(connection);
  const { myChallenge } = connection.link;
  if (digest === undefined || myChallenge === undefined) return 'refuse';
  if (packet.response.length !== digest.size) {
    const text = `expected AuthResponse payload of ${digest.size} bytes, received ${packet.response.length}`;
    return refuse(connection, { kind: 'authentication-setup' }, text);
  }
  const expected = digest.digest(authMessage(myChallenge, connection.agreedProtocol, connection.peerNodeId));
  if (!sameBytes(expected, packet.response))
    return refuse(connection, { kind: 'wrong-secret' }, 'Authentication of peer failed');
  logLine(connection, 'info', `Peer authenticated using ${digest.size} bytes HMAC`);
  return 'go-on';
}

// --- P_PROTOCOL

const PROTOCOL_NUMBER = { A: 1, B: 2, C: 3 } as const;
const AFTER_SB = {
  disconnect: 0,
  'discard-younger-primary': 1,
  'discard-older-primary': 2,
  'discard-zero-changes': 3,
  'discard-least-changes': 4,
  'discard-local': 5,
  'discard-remote': 6,
  consensus: 7,
  'discard-secondary': 8,
  'call-pri-lost-after-sb': 9,
  'violently-as0p': 10,
} as const;
/** The peer's value that matches ours: discard-local here is discard-remote there. */
const mirrored = (value: number): number => (value === 5 ? 6 : value === 6 ? 5 : value);

export function sendProtocol(connection: Connection, update = false): void {
  const { options, link } = connection;
  link.sendData({
    type: update ? 'P_PROTOCOL_UPDATE' : 'P_PROTOCOL',
    volume: NO_VOLUME,
    protocol: PROTOCOL_NUMBER[options.protocol],
    afterSb0p: AFTER_SB[options.afterSb0pri],
    afterSb1p: AFTER_SB[options.afterSb1pri],
    afterSb2p: AFTER_SB[options.afterSb2pri],
    connFlags: (connection.discardMyData ? CF.DISCARD_MY_DATA : 0) | (connection.dryRun ? CF.DRY_RUN : 0),
    twoPrimaries: Number(options.allowTwoPrimaries),
    integrityAlg: options.dataIntegrityAlg,
  });
}

/** The first setting that has to be the same on both sides and is not, among those that P_PROTOCOL_UPDATE does not change. */
export function differingSetting({ options }: Connection, peer: PeerSettings): string | undefined {
  if (mirrored(peer.afterSb0p) !== AFTER_SB[options.afterSb0pri]) return 'after-sb-0pri';
  if (mirrored(peer.afterSb1p) !== AFTER_SB[options.afterSb1pri]) return 'after-sb-1pri';
  if (mirrored(peer.afterSb2p) !== AFTER_SB[options.afterSb2pri]) return 'after-sb-2pri';
  return peer.integrityAlg === options.dataIntegrityAlg ? undefined : 'data-integrity-alg';
}

function firstMismatch(connection: Connection, packet: PacketOf<'P_PROTOCOL'>): string | undefined {
  const { options } = connection;
  if (connection.discardMyData && packet.connFlags & CF.DISCARD_MY_DATA) return 'discard-my-data';
  if (packet.protocol !== PROTOCOL_NUMBER[options.protocol]) return 'protocol';
  if ((packet.twoPrimaries !== 0) !== options.allowTwoPrimaries) return 'allow-two-primaries';
  return differingSetting(connection, packet);
}

export function onProtocol(connection: Connection, packet: PacketOf<'P_PROTOCOL'>): HandlerResult {
  if (packet.connFlags & CF.DRY_RUN) setDryRun(connection, true);
  const mismatch = firstMismatch(connection, packet);
  if (mismatch !== undefined) {
    logLine(connection, 'error', `incompatible ${mismatch} settings`);
    // Which side is to lose its data is for the operator to decide anew.
    const end = mismatch === 'discard-my-data' ? giveUp : refuseForNow;
    return end(connection, { kind: 'setting', option: mismatch });
  }
  connection.link.peerSettings = packet;
  connection.link.peerIntegrityAlg = packet.integrityAlg;
  forgetRefusal(connection);
  return 'ok';
}

/**
 * Makes a name from a peer safe to log, display and send again. Every character that is not printable ASCII, and could be a terminal escape
 * or start another log line, becomes a question mark, so the name gets no longer.
 */
export const plainName = (name: string): string => name.replace(/[^ -~]/g, '?');

/** The peer changed its settings while connected: they hold for both (wire-protocol.md 7.3). */
export function onProtocolUpdate(
  connection: Connection,
  packet: PacketOf<'P_PROTOCOL_UPDATE'>,
): HandlerResult {
  const name = plainName(packet.integrityAlg);
  if (name !== '' && integrityDigest(connection, name) === undefined)
    return peerFault(connection, 'wrong-digest', `peer data-integrity-alg ${name} not supported`);
  connection.link.peerSettings = packet;
  connection.link.peerIntegrityAlg = name;
  const letters: readonly NetOptions['protocol'][] = ['A', 'B', 'C'];
  const protocol = letters[packet.protocol - 1] ?? connection.options.protocol;
  connection.options = { ...connection.options, protocol, allowTwoPrimaries: packet.twoPrimaries !== 0 };
  return 'ok';
}

/** Applies sndbuf-size, rcvbuf-size, tcp-cork and the protocol to a connection's streams, when they are new or the options change. */
export function tuneStreams(connection: Connection): void {
  for (const warning of connection.link.tune(connection.options)) logLine(connection, 'warning', warning);
}
