/**
 * A shared secret that changes while the nodes are connected. Each node proves the one that it has now, so both know whether they could
 * connect again. The proof covers the TLS sessions, so it also authenticates a link that was encrypted without a secret. A reconnect would
 * do that too, but could cost a Primary its quorum, or get its peer fenced.
 */
import { sameBytes, secretBytes } from '../../wire/auth';
import { NO_VOLUME } from '../../wire/features';
import { type PacketOf } from '../../wire/packets';
import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';
import { differingSetting } from './agree';
import { credentialsOf, noteEncrypted } from './encrypt-streams';

const SALT_BYTES = 16;

function proofOf(connection: Connection, sender: number, salt: Uint8Array): Uint8Array {
  const { options, link, resource } = connection;
  const digest = resource.host.ports.digests.hmac('sha256', secretBytes(options.sharedSecret));
  if (digest === undefined) throw new Error('sha256 is not available');
  const subject = secretBytes(`udrbd: node ${sender} has this secret and ${options.cramHmacAlg}\n`);
  const message = Uint8Array.of(...subject, ...salt, ...(link.encryption.binding ?? []));
  return Uint8Array.of(...salt, ...digest.digest(message));
}

function sendProof(connection: Connection): void {
  const { link, resource, options } = connection;
  const salt = new Uint8Array(SALT_BYTES);
  resource.host.ports.random.fill(salt);
  const proof = proofOf(connection, resource.nodeId, salt);
  link.sendData({ type: 'P_SECRET_PROOF', volume: NO_VOLUME, proof });
  link.encryption.toldCredentials = credentialsOf(options);
  link.encryption.hasSentProof = true;
}

function peerHasOurSecret(connection: Connection): boolean {
  const { peersProof, hasSentProof, toldCredentials } = connection.link.encryption;
  if (peersProof === undefined)
    return hasSentProof !== true && toldCredentials === credentialsOf(connection.options);
  const salt = peersProof.subarray(0, SALT_BYTES);
  return sameBytes(proofOf(connection, connection.peerNodeId, salt), peersProof);
}

function authenticateLink(connection: Connection): void {
  const { link, options } = connection;
  if (link.encryption.by !== 'unauthenticated' || options.sharedSecret === '') return;
  if (!peerHasOurSecret(connection)) return;
  noteEncrypted(connection, 'shared-secret');
  logLine(connection, 'info', 'Peer has proved the new shared-secret, which protects this link from now on');
}

/** The options of a connection that is Connected may have changed since the peer last heard of them. */
export function tellChangedSecret(connection: Connection): void {
  const { link, options, capabilities } = connection;
  if (link.encryption.toldCredentials === credentialsOf(options)) return;
  if (link.encryption.peerChecksSecret !== true || capabilities.speaks84) return;
  sendProof(connection);
  authenticateLink(connection);
}

export function onSecretProof(connection: Connection, { proof }: PacketOf<'P_SECRET_PROOF'>): void {
  const { encryption } = connection.link;
  encryption.peersProof = Uint8Array.from(proof);
  if (encryption.hasSentProof !== true) sendProof(connection);
  authenticateLink(connection);
}

/** Why the handshake of a connection that is Connected would fail if it were repeated now, and what to do about that. */
export function whyNoNewHandshake(connection: Connection): string | undefined {
  const { link, name } = connection;
  const remedy = `Make it the same on both nodes, and run 'drbdadm adjust' on both`;
  const setting = link.peerSettings && differingSetting(connection, link.peerSettings);
  if (setting !== undefined) return `${name} has another ${setting}. ${remedy}`;
  if (peerHasOurSecret(connection)) return undefined;
  return link.encryption.peerChecksSecret === true
    ? `${name} has another shared-secret or cram-hmac-alg. ${remedy}`
    : `the shared-secret or cram-hmac-alg has changed since they connected, and ${name} cannot confirm it. ${remedy}, then disconnect and connect ${name}`;
}
