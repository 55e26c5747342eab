/** TLS 1.3 between the daemons of two hosts: each shows a certificate, or both know the shared secret. */
import fs from 'node:fs';
import tls from 'node:tls';
import { keyFromSecret } from '../../host-files/secret-key';
import { errorMessage, errorText } from '../../program/system-error';
import { type ByteStream, type Encryption, type EncryptionWaiter, type KeyFiles } from '../../engine/ports';
import { certificatesOf, type Credentials } from '../../system/tls-session';
import { noteOwnCertificates, notePeerCertificate } from './certificate-dates';
import { type InputQueue } from './input-queue';
import { revocationLists } from './revocation-lists';
import { TlsStream } from './tls-stream';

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
  noteOwnCertificates(files, pems);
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
    tls.createSecureContext(checkedKeys(files, pems, fs.statSync(files.privateKey).mode));
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}

async function credentialsOf(encryption: Encryption): Promise<Credentials> {
  if ('secret' in encryption) return { key: keyFromSecret(encryption.secret, encryption.purpose) };
  const keys = await readKeys(encryption);
  const { peerName, mayChangeKeys } = encryption;
  return { certificates: certificatesOf(() => tls.createSecureContext(keys)), peerName, mayChangeKeys };
}

export function encryptStream(
  queue: InputQueue,
  below: ByteStream,
  early: readonly Uint8Array[],
  encryption: Encryption,
  waiter: EncryptionWaiter,
): void {
  const stream = new TlsStream(queue, below);
  let over = false;
  const end = (tell: () => void): void => {
    if (over) return;
    over = true;
    timer.cancel();
    queue.later(tell);
  };
  const giveUp = (reason: string): void => {
    stream.destroy();
    end(() => waiter.onNotEncrypted(reason, false));
  };
  const timer = queue.after(encryption.timeout, { onTimer: () => giveUp('no answer in time') });
  stream.listen(early, {
    onSecure: (certificate, binding) => {
      if (certificate !== undefined && 'peerName' in encryption)
        notePeerCertificate(encryption, encryption.peerName, certificate);
      end(() => waiter.onEncrypted(stream, binding));
    },
    onFailed: (error) => {
      const isWrongSecret = 'secret' in encryption && error?.isWrongKey === true;
      end(() => waiter.onNotEncrypted(error?.message ?? 'the peer closed the connection', isWrongSecret));
    },
  });
  credentialsOf(encryption).then(
    (credentials) => queue.input(() => stream.shakeHands(credentials, encryption.isServer)),
    (error: unknown) => giveUp(errorMessage(error)),
  );
}
