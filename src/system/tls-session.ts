/**
 * TLS 1.3 on bytes in memory, by the public functions of the OpenSSL that Node contains. Node's own TLS allocates a buffer and runs
 * its streams for each record, which costs several times as much as the cipher.
 */
import { type SecureContext } from 'node:tls';
import { cFunction, checked, ffi } from './libc';

type Address = number;
const onSsl = (name: string) => cFunction<[Address]>(`int ${name}(uintptr_t)`);
const withNumber = (name: string) => cFunction<[Address, number]>(`int ${name}(uintptr_t, int)`);
const withAddress = (name: string) =>
  cFunction<[Address, Address | bigint]>(`void ${name}(uintptr_t, uintptr_t)`);
const withText = (name: string) => cFunction<[Address, string]>(`int ${name}(uintptr_t, const char *)`);
const withBytes = (name: string) =>
  cFunction<[Address, Uint8Array, number]>(`int ${name}(uintptr_t, void *, int)`);
const control = (name: string) =>
  cFunction<[Address, number, number, null]>(`long ${name}(uintptr_t, int, long, void *)`);

const c = {
  newSlot: cFunction<[number, number, null, bigint, null, null]>(
    'int CRYPTO_get_ex_new_index(int, long, void *, void *, void *, void *)',
  ),
  method: cFunction<[]>('uintptr_t TLS_method()'),
  newContext: cFunction<[Address]>('uintptr_t SSL_CTX_new(uintptr_t)'),
  setCiphers: withText('SSL_CTX_set_ciphersuites'),
  setClientKey: withAddress('SSL_CTX_set_psk_client_callback'),
  setServerKey: withAddress('SSL_CTX_set_psk_server_callback'),
  newSsl: cFunction<[Address]>('uintptr_t SSL_new(uintptr_t)'),
  free: cFunction<[Address]>('void SSL_free(uintptr_t)'),
  control: control('SSL_ctrl'),
  setTickets: cFunction<[Address, number]>('int SSL_set_num_tickets(uintptr_t, size_t)'),
  setVerify: cFunction<[Address, number, null]>('void SSL_set_verify(uintptr_t, int, void *)'),
  setHost: withText('SSL_set1_host'),
  setInput: withAddress('SSL_set0_rbio'),
  setOutput: withAddress('SSL_set0_wbio'),
  accept: onSsl('SSL_accept'),
  connect: onSsl('SSL_connect'),
  read: withBytes('SSL_read'),
  write: withBytes('SSL_write'),
  shutdown: onSsl('SSL_shutdown'),
  updateKey: withNumber('SSL_key_update'),
  exportKey: cFunction<[Address, Uint8Array, number, string, number, null, number, number]>(
    'int SSL_export_keying_material(uintptr_t, void *, size_t, const char *, size_t, void *, size_t, int)',
  ),
  errorKind: withNumber('SSL_get_error'),
  verifyResult: cFunction<[Address]>('long SSL_get_verify_result(uintptr_t)'),
  peerCertificate: cFunction<[Address]>('uintptr_t SSL_get0_peer_certificate(uintptr_t)'),
  encode: cFunction<[Address, BigUint64Array]>('int i2d_X509(uintptr_t, void *)'),
  release: cFunction<[bigint, null, number]>('void CRYPTO_free(uintptr_t, void *, int)'),
  clearErrors: cFunction<[]>('void ERR_clear_error()'),
  firstError: cFunction<[]>('unsigned long ERR_get_error()'),
  errorText: cFunction<[number]>('uintptr_t ERR_reason_error_string(unsigned long)'),
  verifyText: cFunction<[number]>('uintptr_t X509_verify_cert_error_string(long)'),
  newReader: cFunction<[Uint8Array, number]>('uintptr_t BIO_new_mem_buf(void *, int)'),
  newPair: cFunction<[BigUint64Array, number, BigUint64Array, number]>(
    'int BIO_new_bio_pair(void *, size_t, void *, size_t)',
  ),
  share: onSsl('BIO_up_ref'),
  bioControl: control('BIO_ctrl'),
  room: cFunction<[Address, BigUint64Array]>('int BIO_nwrite0(uintptr_t, void *)'),
  take: cFunction<[Address, BigUint64Array, number]>('int BIO_nread(uintptr_t, void *, int)'),
};

const CRYPTO_EX_INDEX_SSL_CTX = 1;
const [SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION] = [123, 0x304];
const [SSL_VERIFY_PEER, SSL_VERIFY_FAIL_IF_NO_PEER_CERT] = [1, 2];
const [SSL_ERROR_WANT_READ, SSL_ERROR_ZERO_RETURN] = [2, 6];
const BIO_C_SET_BUF_MEM_EOF_RETURN = 130;

/** Bytes that one call of `seal` takes. They and their records stay in the processor's cache. */
export const MOST_SEALED = 256 * 1024;
const OUTPUT_BYTES = MOST_SEALED + 16 * 1024;
const RECORD_BYTES = 16 * 1024;
/** RFC 8446, 5.5, allows a key of AES-GCM 2^24.5 records. */
const RECORDS_PER_KEY = 2 ** 23;
const NO_BYTES = new Uint8Array(1).subarray(1);
/** Gets the address of what was taken from the ring, which is known already. */
const TAKEN = new BigUint64Array(1);

const textAt = (address: Address): string =>
  address === 0 ? 'unknown error' : String(ffi().decode(BigInt(address), 'char', -1));

/** All sessions write into one ring, which is emptied after each call. An empty ring begins at its start again. */
let ring: { readonly into: Address; readonly from: Address; readonly memory: ArrayBuffer } | undefined;
function outputRing(): NonNullable<typeof ring> {
  if (ring !== undefined) return ring;
  const [into, from, start] = [new BigUint64Array(1), new BigUint64Array(1), new BigUint64Array(1)];
  if (c.newPair(into, OUTPUT_BYTES, from, 1) !== 1) throw new Error('no memory for TLS');
  c.room(Number(into[0]), start);
  return (ring = {
    into: Number(into[0]),
    from: Number(from[0]),
    memory: ffi().view(start[0], OUTPUT_BYTES),
  });
}

/** Of the session whose handshake is in OpenSSL at this moment. */
let presentKey: Uint8Array | undefined;
let keyContext: Address | undefined;
function giveKey(into: number | bigint, room: number): number {
  if (presentKey === undefined || presentKey.length > room) return 0;
  new Uint8Array(ffi().view(BigInt(into), room)).set(presentKey);
  return presentKey.length;
}
/** It trusts no certificate. OpenSSL combines a pre-shared key with a fresh key exchange, unless it is told otherwise. */
function contextForKeys(): Address {
  if (keyContext !== undefined) return keyContext;
  const koffi = ffi();
  const callback = (parameters: string[], run: (...values: number[]) => number): bigint =>
    koffi.register(run, koffi.pointer(koffi.proto('unsigned int', parameters)));
  const [pointer, size] = ['uintptr_t', 'unsigned int'];
  const asClient = (...[, , identity = 0, , key = 0, room = 0]: number[]): number => {
    new Uint8Array(koffi.view(BigInt(identity), 6)).set(Buffer.from('udrbd\0'));
    return giveKey(key, room);
  };
  const asServer = (...[, , key = 0, room = 0]: number[]): number => giveKey(key, room);
  keyContext = c.newContext(c.method());
  c.setCiphers(keyContext, 'TLS_AES_128_GCM_SHA256');
  c.setClientKey(keyContext, callback([pointer, pointer, pointer, size, pointer, size], asClient));
  c.setServerKey(keyContext, callback([pointer, pointer, pointer, size], asServer));
  return keyContext;
}

/** Certificates and keys that Node has loaded. */
export interface Certificates {
  readonly address: Address;
  /** OpenSSL calls back into it, so it has to live as long as the session. */
  readonly owner: SecureContext;
}
let lastContext = 0;
let slot: number | undefined;
/** OpenSSL tells the address of each new context to whoever has asked for a slot of application data in it. */
function watchContexts(): number {
  const koffi = ffi();
  const signature = koffi.proto('void', ['uintptr_t', 'void *', 'void *', 'int', 'long', 'void *']);
  const onNew = (context: number | bigint): void => void (lastContext = Number(context));
  const callback = koffi.register(onNew, koffi.pointer(signature));
  return checked(
    c.newSlot(CRYPTO_EX_INDEX_SSL_CTX, 0, null, callback, null, null),
    'CRYPTO_get_ex_new_index',
  );
}
export function certificatesOf(create: () => SecureContext): Certificates {
  slot ??= watchContexts();
  lastContext = 0;
  const owner = create();
  if (lastContext === 0) throw new Error("this Node does not show its OpenSSL's functions");
  return { address: lastContext, owner };
}

export type Credentials =
  | { readonly key: Uint8Array }
  /** The peer's certificate has to name `peerName`, unless that is empty. `mayChangeKeys` is asked when a key is used up. */
  | { readonly certificates: Certificates; readonly peerName: string; readonly mayChangeKeys: () => boolean };

export class TlsError extends Error {
  /** The two sides have different pre-shared keys. */
  get isWrongKey(): boolean {
    return /binder does not verify|alert (decrypt error|illegal parameter)/.test(this.message);
  }
}

/** What `shake`, `seal` and `close` give to `send` is valid until the next call of any session. */
export class TlsSession {
  private ssl: Address;
  /** OpenSSL reads from this memory. */
  private input: Uint8Array = NO_BYTES;
  private records = 0;

  constructor(
    private readonly credentials: Credentials,
    private readonly isServer: boolean,
    private readonly send: (records: Uint8Array) => void,
    private readonly recordsPerKey = RECORDS_PER_KEY,
  ) {
    const { into } = outputRing();
    const ssl = (this.ssl = c.newSsl(
      'key' in credentials ? contextForKeys() : credentials.certificates.address,
    ));
    if (ssl === 0) throw new TlsError('no memory for TLS');
    c.control(ssl, SSL_CTRL_SET_MIN_PROTO_VERSION, TLS1_3_VERSION, null);
    // The kernel module ends a connection on which anything but data follows the handshake.
    c.setTickets(ssl, 0);
    // A server without a certificate can finish a handshake only by the key.
    if (!isServer || !('key' in credentials))
      c.setVerify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, null);
    c.share(into);
    c.setOutput(ssl, into);
    this.receive(NO_BYTES);
    if ('key' in credentials || credentials.peerName === '' || c.setHost(ssl, credentials.peerName) === 1)
      return;
    this.free();
    throw new TlsError(`no certificate can name ${credentials.peerName}`);
  }

  /** `bytes` have to stay as they are until `shake` has returned false, or `open` has returned 0. */
  receive(bytes: Uint8Array): void {
    // An empty array may have no address.
    this.input = bytes.length === 0 ? NO_BYTES : bytes;
    const reader = c.newReader(this.input, bytes.length);
    // Its end is not the end of the stream.
    c.bioControl(reader, BIO_C_SET_BUF_MEM_EOF_RETURN, -1, null);
    c.setInput(this.ssl, reader);
  }

  /** Goes on with the handshake. True: it is over, and `open` gives what has followed it. Throws TlsError. */
  shake(): boolean {
    c.clearErrors();
    presentKey = 'key' in this.credentials ? this.credentials.key : undefined;
    const result = this.isServer ? c.accept(this.ssl) : c.connect(this.ssl);
    presentKey = undefined;
    if (result !== 1) this.mustBeWaiting();
    this.sendOutput();
    return result === 1;
  }

  /** Decrypts as much as fits, and returns its length. Throws TlsError. */
  open(into: Uint8Array): number {
    c.clearErrors();
    let filled = 0;
    while (filled < into.length) {
      const length = c.read(this.ssl, filled === 0 ? into : into.subarray(filled), into.length - filled);
      if (length <= 0) {
        this.mustBeWaiting();
        break;
      }
      filled += length;
    }
    return filled;
  }

  /** Encrypts the first `length` bytes, `MOST_SEALED` at most. Throws TlsError. */
  seal(bytes: Uint8Array, length: number): void {
    this.records += Math.ceil(length / RECORD_BYTES);
    const { credentials } = this;
    if (this.records > this.recordsPerKey && ('key' in credentials || credentials.mayChangeKeys())) {
      c.updateKey(this.ssl, 0);
      this.records = 0;
    }
    if (c.write(this.ssl, bytes, length) !== length) this.fail();
    this.sendOutput();
  }

  /** Bytes that only the two ends of this session have (RFC 9266). Throws TlsError. */
  binding(): Uint8Array {
    const [bytes, label] = [new Uint8Array(32), 'EXPORTER-Channel-Binding'];
    if (c.exportKey(this.ssl, bytes, bytes.length, label, label.length, null, 0, 0) !== 1) this.fail();
    return bytes;
  }

  /** In DER. */
  peerCertificate(): Uint8Array | undefined {
    const certificate = c.peerCertificate(this.ssl);
    const place = new BigUint64Array(1);
    const length = certificate === 0 ? 0 : c.encode(certificate, place);
    const [address = 0n] = place;
    if (length <= 0) return undefined;
    const bytes = new Uint8Array(ffi().view(address, length)).slice();
    c.release(address, null, 0);
    return bytes;
  }

  /** Tells the peer that nothing follows. */
  close(): void {
    c.shutdown(this.ssl);
    c.clearErrors();
    this.sendOutput();
  }
  free(): void {
    c.free(this.ssl);
    this.ssl = 0;
  }

  private sendOutput(): void {
    const { from, memory } = outputRing();
    const length = c.take(from, TAKEN, OUTPUT_BYTES);
    if (length > 0) this.send(new Uint8Array(memory, 0, length));
  }
  private mustBeWaiting(): void {
    const kind = c.errorKind(this.ssl, -1);
    if (kind !== SSL_ERROR_WANT_READ && kind !== SSL_ERROR_ZERO_RETURN) this.fail();
  }
  private fail(): never {
    const verdict = c.verifyResult(this.ssl);
    const reason =
      verdict === 0
        ? textAt(c.errorText(c.firstError()))
        : `the peer's certificate is refused: ${textAt(c.verifyText(verdict))}`;
    c.clearErrors();
    // The alert that tells the peer why.
    this.sendOutput();
    throw new TlsError(reason);
  }
}
