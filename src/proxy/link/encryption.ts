/** TLS 1.3 between proxies. Each shows a certificate that names its outside address. */
import fs from 'node:fs';
import type net from 'node:net';
import path from 'node:path';
import tls from 'node:tls';
import { errorCode, errorMessage, errorText } from '../../program/system-error';
import { revocationLists } from '../../daemon/network/revocation-lists';
import { ProxyError } from '../../options/proxy/proxy-error';
import { reasonOf } from '../sockets/tcp';

/** Read for each socket: certificates are renewed. Throws ProxyError. */
export function readKeys(directory: string): tls.SecureContextOptions {
  const read = (name: string): Buffer => {
    try {
      return fs.readFileSync(path.join(directory, name));
    } catch (error) {
      throw new ProxyError(`TLS: cannot read ${path.join(directory, name)}: ${errorText(error)}.`);
    }
  };
  const [ca, cert, key] = [read('ca.pem'), read('cert.pem'), read('key.pem')];
  const keyFile = path.join(directory, 'key.pem');
  if ((fs.statSync(keyFile).mode & 0o004) !== 0)
    throw new ProxyError(`TLS: every user can read ${keyFile}. Make it private with chmod o-r.`);
  const keys = { ca, cert, key, crl: revocationLists(ca), minVersion: 'TLSv1.3' } as const;
  try {
    tls.createSecureContext(keys);
  } catch (error) {
    throw new ProxyError(`TLS: cert.pem and key.pem in ${directory} are unusable: ${errorMessage(error)}.`);
  }
  return keys;
}

function whyRefused(socket: tls.TLSSocket, peerHost: string): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return 'it shows no certificate';
  if (!socket.authorized) return `its certificate is refused: ${errorMessage(socket.authorizationError)}`;
  const address = peerHost.replace(/%.*/, '');
  if (certificate.checkIP(address) !== undefined) return undefined;
  return `its certificate is not for ${address}: it needs subjectAltName=IP:${address}`;
}

const failureOf = (error: unknown): string =>
  errorCode(error) === 'ERR_SSL_WRONG_VERSION_NUMBER'
    ? 'it does not use TLS, and this proxy does'
    : `TLS failed: ${errorCode(error).startsWith('ERR_SSL') ? errorCode(error) : reasonOf(error)}`;

/** Rejects with the reason; the caller closes `plain` then. */
export function encrypt(
  plain: net.Socket,
  directory: string,
  peerHost: string,
  isServer: boolean,
): Promise<tls.TLSSocket> {
  return new Promise((resolve, reject) => {
    const fail = (error: unknown): void => reject(new Error(failureOf(error)));
    const onSecure = (socket: tls.TLSSocket): void => {
      socket.on('error', fail);
      const reason = whyRefused(socket, peerHost);
      if (reason === undefined) resolve(socket);
      else reject(new Error(reason));
    };
    plain.on('error', fail);
    // Not left to Node (rejectUnauthorized), which hangs up before it tells why.
    const options = { ...readKeys(directory), rejectUnauthorized: false };
    if (isServer) {
      const server = tls.createServer({ ...options, requestCert: true }, onSecure);
      server.on('tlsClientError', fail).emit('connection', plain);
    } else {
      const socket = tls.connect({ ...options, socket: plain, checkServerIdentity: () => undefined });
      socket.on('secureConnect', () => onSecure(socket)).on('error', fail);
    }
  });
}
