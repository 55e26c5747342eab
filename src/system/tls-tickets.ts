/** Turns off the session tickets of TLS 1.3, for which Node has no option, by public functions of its OpenSSL. */
import { cFunction, checked, ffi } from './libc';

const CRYPTO_EX_INDEX_SSL_CTX = 1;

const newSlot = cFunction<[number, number, null, bigint, null, null]>(
  'int CRYPTO_get_ex_new_index(int, long, void *, void *, void *, void *)',
);
const setTickets = cFunction<[bigint, number]>('int SSL_CTX_set_num_tickets(void *, size_t)');

/** Collects the addresses of new contexts, while somebody wants them. */
let contexts: bigint[] | undefined;
let slot: number | undefined;

/** OpenSSL tells the address of each new context to whoever has asked for a slot of application data in it. */
function watchContexts(): number {
  const koffi = ffi();
  const signature = koffi.proto('void', ['uintptr_t', 'void *', 'void *', 'int', 'long', 'void *']);
  const onNew = (context: number | bigint): void => void contexts?.push(BigInt(context));
  const callback = koffi.register(onNew, koffi.pointer(signature));
  return checked(newSlot(CRYPTO_EX_INDEX_SSL_CTX, 0, null, callback, null, null), 'CRYPTO_get_ex_new_index');
}

/** What `create` returns; the one secure context that it makes sends no tickets. */
export function withoutSessionTickets<T>(create: () => T): T {
  slot ??= watchContexts();
  const made: bigint[] = (contexts = []);
  try {
    const result = create();
    const [context] = made;
    if (context === undefined || made.length > 1)
      throw new Error('cannot turn off session tickets in this Node');
    setTickets(context, 0);
    return result;
  } finally {
    contexts = undefined;
  }
}
