/** Keys that are derived from a resource's shared secret. */

/** drbdadm gives drbd-proxy-ctl the key of a connection in this variable: arguments show in the list of processes. */
export const PROXY_KEY = 'UDRBD_PROXY_KEY';

/** A pre-shared key for TLS. It tells nothing about the secret, or about the key for another purpose. */
export function keyFromSecret(secret: string, purpose: string): Buffer {
  // Loading it would slow down every start of drbdadm.
  const { hkdfSync }: typeof import('node:crypto') = require('node:crypto');
  return Buffer.from(hkdfSync('sha256', Buffer.from(secret, 'latin1'), 'udrbd TLS key', purpose, 32));
}

export const proxyKeyOf = (secret: string): string => keyFromSecret(secret, 'proxies').toString('hex');

/** Shows whether a proxy has this key, without showing the key. */
export const fingerprintOf = (proxyKey: string | undefined): string =>
  proxyKey === undefined ? 'none' : keyFromSecret(proxyKey, 'fingerprint').toString('hex', 0, 8);
