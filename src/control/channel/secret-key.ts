import { hkdfSync } from 'node:crypto';

/** A pre-shared key for TLS. It tells nothing about the secret, or about the key for another purpose. */
export const keyFromSecret = (secret: string, purpose: string): Uint8Array =>
  new Uint8Array(hkdfSync('sha256', Buffer.from(secret, 'latin1'), 'udrbd TLS key', purpose, 32));
