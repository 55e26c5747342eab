/** Keys for NBD over TLS, in the files that qemu-nbd and nbdkit read: certificates in a folder, or pre-shared keys. */
import fs from 'node:fs';
import path from 'node:path';
import tls from 'node:tls';
import { ControlError } from '../../program/control-error';
import { errorMessage, errorText } from '../../program/system-error';
import { revocationLists } from '../network/revocation-lists';

export type Environment = Readonly<Record<string, string | undefined>>;

/** GnuTLS, which both clients use, has these. */
const PSK_CIPHERS =
  'ECDHE-PSK-CHACHA20-POLY1305:ECDHE-PSK-AES256-CBC-SHA384:DHE-PSK-AES256-GCM-SHA384:DHE-PSK-AES128-GCM-SHA256:PSK-AES256-GCM-SHA384:PSK-AES128-GCM-SHA256';

function readKeyFile(file: string): Buffer {
  let text: Buffer;
  try {
    text = fs.readFileSync(file);
  } catch (error) {
    throw new ControlError('run-directory', `Cannot read ${file} for NBD over TLS: ${errorText(error)}`);
  }
  return text;
}

/** Who can read a key can be its owner. */
function readPrivateFile(file: string): Buffer {
  const text = readKeyFile(file);
  if ((fs.statSync(file).mode & 0o004) !== 0)
    throw new ControlError('run-directory', `Everybody can read ${file}: make it private with chmod o-r.`);
  return text;
}

/** The file is optional. One that is there and unusable is an error: ignoring it would let revoked clients in. */
function readRevocations(file: string): string[] {
  if (fs.lstatSync(file, { throwIfNoEntry: false }) === undefined) return [];
  const lists = revocationLists(readKeyFile(file));
  if (lists.length > 0) return lists;
  throw new ControlError(
    'run-directory',
    `${file} has no revocation list in PEM format. Convert one in DER format with 'openssl crl -inform DER'.`,
  );
}

/** Unless `verify` is false, only clients of `ca-cert.pem` that `ca-crl.pem` does not revoke are let in. */
function certificates(folder: string, verify: boolean): tls.TlsOptions {
  return {
    cert: readKeyFile(path.join(folder, 'server-cert.pem')),
    key: readPrivateFile(path.join(folder, 'server-key.pem')),
    ca: readKeyFile(path.join(folder, 'ca-cert.pem')),
    crl: readRevocations(path.join(folder, 'ca-crl.pem')),
    requestCert: verify,
    rejectUnauthorized: verify,
    minVersion: 'TLSv1.2',
  };
}

/** Lines of `NAME:KEY`, the key in hexadecimal digits, as psktool(1) writes them. */
function preSharedKeys(file: string): tls.TlsOptions {
  const keys = new Map<string, Buffer>();
  for (const [index, line] of readPrivateFile(file).toString('utf8').split(/\r?\n/).entries()) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    const [, name, key] = /^([^:]+):((?:[0-9a-f]{2}){16,})\s*$/i.exec(line) ?? [];
    if (name === undefined || key === undefined)
      throw new ControlError(
        'run-directory',
        `${file}:${index + 1} is not NAME:KEY with 32 hexadecimal digits or more.`,
      );
    keys.set(name, Buffer.from(key, 'hex'));
  }
  if (keys.size === 0) throw new ControlError('run-directory', `${file} has no key.`);
  return {
    pskCallback: (_socket, identity) => keys.get(identity) ?? null,
    ciphers: PSK_CIPHERS,
    minVersion: 'TLSv1.2',
    // OpenSSL's way to use such keys with 1.3 is not that of GnuTLS.
    maxVersion: 'TLSv1.2',
  };
}

function checked(options: tls.TlsOptions, folder: string): tls.TlsOptions {
  try {
    tls.createSecureContext(options);
  } catch (error) {
    throw new ControlError(
      'run-directory',
      `Cannot use the certificates in ${folder}: ${errorMessage(error)}`,
    );
  }
  return options;
}

/** Reads the files anew, so that a renewal or a revocation needs no restart. Throws ControlError. */
export type TlsKeys = () => tls.TlsOptions;

/** Undefined: no TLS. Throws ControlError, also for what is wrong with the files now. */
export function readTlsSettings(env: Environment): TlsKeys | undefined {
  const { UDRBD_NBD_TLS_CERTIFICATES: folder, UDRBD_NBD_TLS_PSK: file, UDRBD_NBD_TLS_VERIFY: verify } = env;
  if (folder && file)
    throw new ControlError('run-directory', 'Set UDRBD_NBD_TLS_CERTIFICATES or UDRBD_NBD_TLS_PSK, not both.');
  let keys: TlsKeys;
  if (folder) keys = () => checked(certificates(folder, verify !== 'no'), folder);
  else if (file) keys = () => preSharedKeys(file);
  else return undefined;
  keys();
  return keys;
}
