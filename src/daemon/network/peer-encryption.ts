/** TLS 1.3 between the daemons of two hosts, each of which shows a certificate. */
import fs from 'node:fs';
import { Duplex } from 'node:stream';
import tls from 'node:tls';
import { errorCode, errorMessage, errorText } from '../../control/program/system-error';
import {
  type ByteStream,
  type Encryption,
  type EncryptionWaiter,
  type ErrnoCode,
  type StreamReceiver,
} from '../../engine/ports';
import { withoutSessionTickets } from '../../system/tls-tickets';
import { type InputQueue } from './input-queue';
import { revocationLists } from './revocation-lists';
import { TlsStream } from './tls-stream';

export type KeyFiles = Pick<Encryption, 'authorities' | 'certificate' | 'privateKey'>;

/** Bytes on their way to the network at which the writer waits. */
const FULL = 1024 * 1024;

type Pems = Readonly<Record<keyof KeyFiles, Buffer>>;
const OPTIONS = {
  authorities: 'tls-keyring',
  certificate: 'tls-certificate',
  privateKey: 'tls-privkey',
} as const;

function pathOf(files: KeyFiles, kind: keyof KeyFiles): string {
  if (files[kind].startsWith('/')) return files[kind];
  throw new Error(`${OPTIONS[kind]} is not the absolute path of a PEM file: "${files[kind]}"`);
}
const unreadable = (files: KeyFiles, kind: keyof KeyFiles, cause: unknown): Error =>
  new Error(`${OPTIONS[kind]}: cannot read ${files[kind]}: ${errorText(cause)}`, { cause });

/** Throws an Error that says what is wrong. */
function checkedKeys(files: KeyFiles, pems: Pems, keyMode: number): tls.SecureContextOptions {
  const keys: tls.SecureContextOptions = {
    ca: pems.authorities,
    crl: revocationLists(pems.authorities),
    cert: pems.certificate,
    key: pems.privateKey,
    minVersion: 'TLSv1.3',
  };
  if ((keyMode & 0o004) !== 0)
    throw new Error(`tls-privkey: every user can read ${files.privateKey}: make it private with chmod o-r`);
  tls.createSecureContext(keys);
  return keys;
}

/** For each connection, since certificates are renewed; in a thread, since their file system may hang. */
async function readKeys(files: KeyFiles): Promise<tls.SecureContextOptions> {
  const read = (kind: keyof KeyFiles): Promise<Buffer> =>
    fs.promises
      .readFile(pathOf(files, kind))
      .catch((error: unknown) => Promise.reject(unreadable(files, kind, error)));
  const pems = {
    authorities: await read('authorities'),
    certificate: await read('certificate'),
    privateKey: await read('privateKey'),
  };
  return checkedKeys(files, pems, (await fs.promises.stat(files.privateKey)).mode);
}

export function whyNotEncrypted(files: KeyFiles): string | undefined {
  const read = (kind: keyof KeyFiles): Buffer => {
    const file = pathOf(files, kind);
    try {
      return fs.readFileSync(file);
    } catch (error) {
      throw unreadable(files, kind, error);
    }
  };
  try {
    const pems = {
      authorities: read('authorities'),
      certificate: read('certificate'),
      privateKey: read('privateKey'),
    };
    checkedKeys(files, pems, fs.statSync(files.privateKey).mode);
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}

/** A stream of the engine's kind as Node's TLS wants it. */
class PlainSide extends Duplex implements StreamReceiver {
  /** Every byte is copied at once, so the stream may use its memory again. */
  readonly window = { kept: 0, missing: 0, moveTo: () => undefined };
  private waiting: (() => void) | undefined;

  constructor(
    private readonly stream: ByteStream,
    early: readonly Uint8Array[],
  ) {
    super();
    for (const bytes of early) this.push(Buffer.from(bytes));
    stream.setReceiver(this);
  }
  // --- StreamReceiver
  onBytes(bytes: Uint8Array): void {
    if (!this.push(Buffer.from(bytes))) this.stream.pauseReading();
  }
  onClosed(_error: ErrnoCode): void {
    this.push(null);
    this.release();
  }
  onDrained(): void {
    this.release();
  }
  private release(): void {
    const { waiting } = this;
    this.waiting = undefined;
    waiting?.();
  }
  // --- Duplex
  override _read(): void {
    this.stream.resumeReading();
  }
  override _write(bytes: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.stream.write(bytes);
    if (this.stream.queuedBytes < FULL) done();
    else this.waiting = done;
  }
  override _final(done: () => void): void {
    this.stream.end();
    done();
  }
  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.stream.destroy();
    done(error);
  }
}

/** Errors of the network pass, those of certificates and protocols do not. */
const isLasting = (error: unknown): boolean => !/^E[A-Z]+$/.test(errorCode(error));

export function encryptStream(
  queue: InputQueue,
  stream: ByteStream,
  early: readonly Uint8Array[],
  encryption: Encryption,
  waiter: EncryptionWaiter,
): void {
  const { isServer, peerName, timeout } = encryption;
  const plain = new PlainSide(stream, early);
  let over = false;
  const end = (tell: () => void): void => {
    if (over) return;
    over = true;
    clearTimeout(timer);
    queue.later(tell);
  };
  const fail = (reason: string, lasting: boolean): void => {
    plain.destroy();
    end(() => waiter.onNotEncrypted(reason, lasting));
  };
  const onError = (error: unknown): void => fail(errorMessage(error), isLasting(error));
  const timer = setTimeout(() => fail('no answer in time', false), timeout);
  plain.on('error', onError);
  plain.on('close', () => fail('the peer closed the connection', false));
  // Node's server would wait until the timeout. An alert that came before the end is reported first.
  plain.on('end', () => setImmediate(() => over || plain.destroy()));
  const onSecure = (socket: tls.TLSSocket): void => {
    // Not left to Node (rejectUnauthorized), which hangs up before it tells why.
    if (!socket.authorized)
      return fail(`the peer's certificate is refused: ${errorMessage(socket.authorizationError)}`, true);
    const wrong =
      peerName === '' ? undefined : tls.checkServerIdentity(peerName, socket.getPeerCertificate());
    if (wrong !== undefined) onError(wrong);
    else end(() => waiter.onEncrypted(new TlsStream(queue, socket, stream.local, stream.remote, stream)));
  };
  const shakeHands = (keys: tls.SecureContextOptions): void => {
    if (over) return;
    if (isServer) {
      // The kernel module ends a connection on which anything but data follows the handshake.
      const server = withoutSessionTickets(() =>
        tls.createServer({ ...keys, requestCert: true, rejectUnauthorized: false }, onSecure),
      );
      server.on('tlsClientError', onError);
      server.emit('connection', plain);
    } else {
      const socket = tls.connect(
        { ...keys, socket: plain, rejectUnauthorized: false, checkServerIdentity: () => undefined },
        () => onSecure(socket),
      );
      socket.on('error', onError);
    }
  };
  readKeys(encryption)
    .then(shakeHands)
    .catch((error: unknown) => fail(errorMessage(error), true));
}
