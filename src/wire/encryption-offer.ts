/**
 * How two udrbd nodes agree on TLS: by a reserved field of P_CONNECTION_FEATURES, which a kernel module sends as
 * zero and never reads. It does not depend on the version of the extensions, so that no upgrade is a step back to clear text.
 */

/** From the weakest to the strongest. */
const WISHES = [
  /** No shared secret, a kernel module, or udrbd 0.2. */
  'unable',
  /** Encryption is turned off, unless the peer wants it. */
  'able',
  /** Unless proxies encrypt the link. */
  'wanted',
  /** The peer has encrypted before, and a proxy's word could be forged on its way here. */
  'required',
] as const;
export type EncryptionWish = (typeof WISHES)[number];

export interface EncryptionOffer {
  readonly withSecret: EncryptionWish;
  /** For the case that one of the nodes has no secret. udrbd 0.3 is `unable`, and reads only `withSecret`. */
  readonly withoutSecret: EncryptionWish;
}
export const NO_ENCRYPTION: EncryptionOffer = { withSecret: 'unable', withoutSecret: 'unable' };

/** "udrbtls", and a byte with two bits for each wish. */
const MARK = 0x75_6472_6274_6c73n;
/** A proxy sets one of them in the packet that it hands to its DRBD, if the link to the far proxy is encrypted. */
const BY_PROXIES = { authenticated: 0x80, unauthenticated: 0x40 } as const;
export type ProxyEncryption = keyof typeof BY_PROXIES;

export function encryptionField({ withSecret, withoutSecret }: EncryptionOffer): bigint {
  const byte = WISHES.indexOf(withSecret) | (WISHES.indexOf(withoutSecret) << 2);
  return byte === 0 ? 0n : (MARK << 8n) | BigInt(byte);
}
const byteOf = (field: bigint): number => (field >> 8n === MARK ? Number(field & 0xffn) : 0);
const wishWithoutSecret = (byte: number): EncryptionWish | undefined => WISHES[(byte >> 2) & 3];

/** Whether the sender of this field knows P_SECRET_PROOF. */
export const checksSecret = (field: bigint): boolean => wishWithoutSecret(byteOf(field)) !== 'unable';

/** `proxies` and `none`: the nodes themselves speak clear text. `refused`: our wish cannot be met. */
export type EncryptionAgreement = 'shared-secret' | 'unauthenticated' | 'proxies' | 'none' | 'refused';

/** `wasEncrypted`: this node remembers that the peer has encrypted with the shared secret. */
export function agreeOnEncryption(
  own: EncryptionOffer,
  field: bigint,
  wasEncrypted: boolean,
): EncryptionAgreement {
  const byte = byteOf(field);
  const withSecret = [own.withSecret, WISHES[byte & 3]];
  if (!withSecret.includes('unable')) {
    if (withSecret.includes('required')) return 'shared-secret';
    if ((byte & BY_PROXIES.authenticated) !== 0) return 'proxies';
    return withSecret.includes('wanted') ? 'shared-secret' : 'none';
  }
  if (wasEncrypted) return 'refused';
  const withoutSecret = [own.withoutSecret, wishWithoutSecret(byte)];
  if (withoutSecret.includes('unable')) return 'none';
  if ((byte & (BY_PROXIES.authenticated | BY_PROXIES.unauthenticated)) !== 0) return 'proxies';
  return withoutSecret.includes('wanted') ? 'unauthenticated' : 'none';
}

/** Of the field in a data stream, after its initial packet: behind a header of 8 bytes. */
const FIELD_AT = 8 + 56;
const OFFER_END = FIELD_AT + 8;

/** A proxy passes all of a data stream through it, in any pieces. It marks the offer, if there is one, in a copy of its piece. */
export class OfferMarker {
  private readonly start = new Uint8Array(OFFER_END);
  private seen = 0;

  constructor(private readonly encryption: ProxyEncryption) {}

  pass(bytes: Uint8Array): Uint8Array {
    const missing = OFFER_END - this.seen;
    if (missing <= 0) return bytes;
    this.start.set(bytes.subarray(0, missing), this.seen);
    this.seen += bytes.length;
    const field = new DataView(this.start.buffer).getBigUint64(FIELD_AT);
    if (bytes.length < missing || field >> 8n !== MARK) return bytes;
    return Uint8Array.from(bytes).fill(
      Number(field & 0xffn) | BY_PROXIES[this.encryption],
      missing - 1,
      missing,
    );
  }
}
