/**
 * Starts TLS on both streams of a connection. With `tls yes` that is right after the initial packets (wire-protocol.md 4.5); otherwise
 * it is after P_CONNECTION_FEATURES, which both nodes then send again.
 */
import { type LinkEncryption } from '../../contract/snapshot';
import { type EncryptionOffer, type EncryptionWish, NO_ENCRYPTION } from '../../wire/encryption-offer';
import { HeldStream } from '../model/held-stream';
import { type Connection } from '../model/objects';
import { type NetOptions } from '../options';
import { type Encryption, type Path } from '../ports';
import { type StreamKind } from './arriving-streams';
import { type EstablishedStreams } from './establish-streams';

export interface EncryptedWaiter {
  /** Whether the connection still waits for its streams. */
  isWanted(): boolean;
  /** `binding`: see `LinkSecurity`. */
  onEncrypted(streams: EstablishedStreams, binding: Uint8Array): void;
  onFailed(reason: string, isWrongSecret: boolean): void;
}

export const tlsFiles = ({ tlsKeyring, tlsCertificate, tlsPrivkey }: NetOptions) => ({
  authorities: tlsKeyring,
  certificate: tlsCertificate,
  privateKey: tlsPrivkey,
});

/** `tls yes` without any of the files, as LINSTOR writes it, takes its key from the shared secret. */
export const usesCertificates = (options: NetOptions): boolean =>
  options.tls && Object.values(tlsFiles(options)).some((file) => file !== '');

const kindOfTls = (options: NetOptions): 'certificates' | 'shared-secret' =>
  usesCertificates(options) ? 'certificates' : 'shared-secret';

/** Nobody on a network can pose as a proxy at such an address. */
const endsOnThisHost = ({ local, remote }: Path): boolean =>
  remote.host === local.host || remote.host === '::1' || remote.host.startsWith('127.');

/** What has to be the same on both nodes for them to authenticate each other. */
export const credentialsOf = ({ cramHmacAlg, sharedSecret }: NetOptions): string =>
  `${cramHmacAlg} ${sharedSecret}`;

/** Sets what this node is going to offer on streams in clear text. `done` may be called at once. */
export function chooseOffer(connection: Connection, path: Path, done: () => void): void {
  const { link, resource, options, peerNodeId } = connection;
  const { ports, settings } = resource.host;
  const { attempt } = link;
  const choose = (offer: EncryptionOffer, wasEncrypted = false): void => {
    const by = options.tls ? kindOfTls(options) : undefined;
    if (!attempt.isOver)
      link.encryption = { offer, wasEncrypted, by, toldCredentials: credentialsOf(options) };
    done();
  };
  if (ports.encryptedPeers === undefined) return choose(NO_ENCRYPTION);
  const withoutSecret: EncryptionWish = settings.trustsNetwork === true ? 'able' : 'wanted';
  if (options.tls || options.sharedSecret === '') return choose({ withSecret: 'unable', withoutSecret });
  if (settings.trustsNetwork === true) return choose({ withSecret: 'able', withoutSecret });
  ports.encryptedPeers.recall(resource.name, peerNodeId, (wasEncrypted) => {
    const withSecret = wasEncrypted && !endsOnThisHost(path) ? 'required' : 'wanted';
    choose({ withSecret, withoutSecret }, wasEncrypted);
  });
}

/** From now on a peer that has had the shared secret is refused without it. */
export function noteEncrypted({ link, resource, peerNodeId }: Connection, by: LinkEncryption): void {
  link.encryption.by = by;
  if (by === 'shared-secret') resource.host.ports.encryptedPeers?.remember(resource.name, peerNodeId);
}

function encryptionOf(connection: Connection, kind: StreamKind, held: HeldStream): Encryption {
  const { options, name, resource, peerNodeId, link } = connection;
  const timeout = options.timeout * 100;
  if (usesCertificates(options)) {
    // The kernel module ends a connection on which anything but data follows the handshake.
    const mayChangeKeys = (): boolean => connection.hasExtensions;
    return { ...tlsFiles(options), isServer: held.accepted, peerName: name, timeout, mayChangeKeys };
  }
  const nodes = [resource.nodeId, peerNodeId].sort((one, other) => one - other);
  const purpose = `${kind} stream of nodes ${nodes.join(' and ')}`;
  // Everybody knows the key of an empty secret. The key exchange that comes with it still shuts out a listener.
  const secret = !options.tls && link.encryption.agreed === 'unauthenticated' ? '' : options.sharedSecret;
  return { secret, purpose, isServer: resource.nodeId > peerNodeId, timeout };
}

/** Waits for both streams even if one fails: only the other may learn the reason. */
export function encryptStreams(
  connection: Connection,
  streams: EstablishedStreams,
  waiter: EncryptedWaiter,
): void {
  const { path } = streams;
  const ready: { data?: HeldStream; control?: HeldStream } = {};
  const bindings: Record<StreamKind, Iterable<number>> = { data: [], control: [] };
  let failure: Parameters<EncryptedWaiter['onFailed']> | undefined;
  let open = 2;
  const onOutcome = (): void => {
    if (--open > 0) return;
    const { data, control } = ready;
    if (data && control && waiter.isWanted())
      return waiter.onEncrypted(
        { data, control, path },
        Uint8Array.of(...bindings.data, ...bindings.control),
      );
    for (const held of [data, control]) held?.destroy();
    if (failure !== undefined && waiter.isWanted()) waiter.onFailed(...failure);
  };
  for (const kind of ['control', 'data'] as const) {
    const held = streams[kind];
    connection.resource.host.ports.network.encrypt?.(
      held.stream,
      held.release(),
      encryptionOf(connection, kind, held),
      {
        onEncrypted: (stream, binding) => {
          bindings[kind] = binding;
          ready[kind] = new HeldStream(stream, path, held.accepted);
          onOutcome();
        },
        onNotEncrypted: (reason, isWrongSecret) => {
          if (failure === undefined || isWrongSecret) failure = [reason, isWrongSecret];
          onOutcome();
        },
      },
    );
  }
}
