/**
 * How two udrbd nodes with a shared secret agree on TLS: by a reserved field of P_CONNECTION_FEATURES, which a kernel module sends as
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

/** "udrbtls" and a byte with the wish. */
const MARK = 0x75_6472_6274_6c73n;
/** A proxy sets it in the packet that it hands to its DRBD, if the link to the far proxy is encrypted. */
const BY_PROXIES = 0x80;

export const encryptionField = (wish: EncryptionWish): bigint =>
  wish === 'unable' ? 0n : (MARK << 8n) | BigInt(WISHES.indexOf(wish));

/** `proxies` and `none`: the nodes themselves speak clear text. `refused`: our wish cannot be met. */
export type EncryptionAgreement = 'shared-secret' | 'proxies' | 'none' | 'refused';

/** `wasEncrypted`: this node remembers that the peer has encrypted. */
export function agreeOnEncryption(
  own: EncryptionWish,
  field: bigint,
  wasEncrypted: boolean,
): EncryptionAgreement {
  const byte = field >> 8n === MARK ? Number(field & 0xffn) : 0;
  const wishes = [own, WISHES[byte & 3]];
  if (wishes.includes('unable')) return wasEncrypted ? 'refused' : 'none';
  if (wishes.includes('required')) return 'shared-secret';
  if ((byte & BY_PROXIES) !== 0) return 'proxies';
  return wishes.includes('wanted') ? 'shared-secret' : 'none';
}

/** Of the field in a data stream, after its initial packet: behind a header of 8 bytes. */
const FIELD_AT = 8 + 56;
const OFFER_END = FIELD_AT + 8;

/** A proxy passes all of a data stream through it, in any pieces. It marks the offer, if there is one, in a copy of its piece. */
export class OfferMarker {
  private readonly start = new Uint8Array(OFFER_END);
  private seen = 0;

  pass(bytes: Uint8Array): Uint8Array {
    const missing = OFFER_END - this.seen;
    if (missing <= 0) return bytes;
    this.start.set(bytes.subarray(0, missing), this.seen);
    this.seen += bytes.length;
    const field = new DataView(this.start.buffer).getBigUint64(FIELD_AT);
    if (bytes.length < missing || field >> 8n !== MARK) return bytes;
    return Uint8Array.from(bytes).fill(Number(field & 0xffn) | BY_PROXIES, missing - 1, missing);
  }
}
