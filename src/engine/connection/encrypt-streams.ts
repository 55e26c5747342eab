/**
 * Starts TLS on both streams of a connection. With `tls yes` that is right after the initial packets (wire-protocol.md 4.5); with only a
 * shared secret it is after P_CONNECTION_FEATURES, which both nodes then send again.
 */
import { type EncryptionWish } from '../../wire/encryption-offer';
import { HeldStream } from '../model/held-stream';
import { type Connection } from '../model/objects';
import { type NetOptions } from '../options';
import { type Encryption, type Path } from '../ports';
import { type StreamKind } from './arriving-streams';
import { type EstablishedStreams } from './establish-streams';

export interface EncryptedWaiter {
  /** Whether the connection still waits for its streams. */
  isWanted(): boolean;
  onEncrypted(streams: EstablishedStreams): void;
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

export const kindOfTls = (options: NetOptions): 'certificates' | 'shared-secret' =>
  usesCertificates(options) ? 'certificates' : 'shared-secret';

/** Nobody on a network can pose as a proxy at such an address. */
const endsOnThisHost = ({ local, remote }: Path): boolean =>
  remote.host === local.host || remote.host === '::1' || remote.host.startsWith('127.');

/** Sets what this node is going to offer on streams in clear text. `done` may be called at once. */
export function chooseWish(connection: Connection, path: Path, done: () => void): void {
  const { link, resource, options, peerNodeId } = connection;
  const { ports, settings } = resource.host;
  const { attempt } = link;
  const choose = (wish: EncryptionWish, wasEncrypted = false): void => {
    if (!attempt.isOver)
      link.encryption = { wish, wasEncrypted, by: options.tls ? kindOfTls(options) : undefined };
    done();
  };
  if (options.tls || options.sharedSecret === '' || ports.encryptedPeers === undefined)
    return choose('unable');
  if (settings.trustsNetwork === true) return choose('able');
  ports.encryptedPeers.recall(resource.name, peerNodeId, (wasEncrypted) =>
    choose(wasEncrypted && !endsOnThisHost(path) ? 'required' : 'wanted', wasEncrypted),
  );
}

function encryptionOf(connection: Connection, kind: StreamKind, held: HeldStream): Encryption {
  const { options, name, resource, peerNodeId } = connection;
  const timeout = options.timeout * 100;
  if (usesCertificates(options))
    return { ...tlsFiles(options), isServer: held.accepted, peerName: name, timeout };
  const nodes = [resource.nodeId, peerNodeId].sort((one, other) => one - other);
  const purpose = `${kind} stream of nodes ${nodes.join(' and ')}`;
  return { secret: options.sharedSecret, purpose, isServer: resource.nodeId > peerNodeId, timeout };
}

/** Waits for both streams even if one fails: only the other may learn the reason. */
export function encryptStreams(
  connection: Connection,
  streams: EstablishedStreams,
  waiter: EncryptedWaiter,
): void {
  const { path } = streams;
  const ready: { data?: HeldStream; control?: HeldStream } = {};
  let failure: Parameters<EncryptedWaiter['onFailed']> | undefined;
  let open = 2;
  const onOutcome = (): void => {
    if (--open > 0) return;
    const { data, control } = ready;
    if (data && control && waiter.isWanted()) return waiter.onEncrypted({ data, control, path });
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
        onEncrypted: (stream) => {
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
