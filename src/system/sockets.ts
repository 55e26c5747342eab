/**
 * Stream sockets as descriptors. Node tells the descriptor of no socket that it has made, and offers few of their options;
 * `new net.Socket({ fd })` takes one that was made here. Functions throw as Node's own do.
 */
import fs from 'node:fs';
import { cFunction, checked } from './libc';
import { processor } from './processor';

export const Family = { unix: 1, ipv4: 2, ipv6: 10 } as const;

const [SOCK_STREAM, SOCK_NONBLOCK, SOCK_CLOEXEC] = [1, 0x800, 0x80000];
const EINPROGRESS = 115;
const [SOL_SOCKET, SOL_TCP, SOL_IPV6] = [1, 6, 41];
/** Bytes of a struct sockaddr_storage. */
const LONGEST_ADDRESS = 128;

/** Level and number of each option. */
const OPTIONS = {
  SO_REUSEADDR: [SOL_SOCKET, 2],
  SO_ERROR: [SOL_SOCKET, 4],
  SO_SNDBUF: [SOL_SOCKET, 7],
  SO_RCVBUF: [SOL_SOCKET, 8],
  get SO_RCVLOWAT() {
    return [SOL_SOCKET, processor().socketOptions.SO_RCVLOWAT] as const;
  },
  SO_SNDBUFFORCE: [SOL_SOCKET, 32],
  SO_RCVBUFFORCE: [SOL_SOCKET, 33],
  SO_BUF_LOCK: [SOL_SOCKET, 72],
  TCP_WINDOW_CLAMP: [SOL_TCP, 10],
  IPV6_V6ONLY: [SOL_IPV6, 26],
} as const;
type SocketOption = keyof typeof OPTIONS;
const SO_NETNS_COOKIE = 71;

const c = {
  socket: cFunction<[number, number, number]>('int socket(int, int, int)'),
  bind: cFunction<[number, Uint8Array, number]>('int bind(int, void *, uint32_t)'),
  connect: cFunction<[number, Uint8Array, number]>('int connect(int, void *, uint32_t)'),
  listen: cFunction<[number, number]>('int listen(int, int)'),
  accept4: cFunction<[number, Uint8Array, Uint32Array, number]>('int accept4(int, void *, void *, int)'),
  setsockopt: cFunction<[number, number, number, Int32Array, number]>(
    'int setsockopt(int, int, int, void *, uint32_t)',
  ),
  getsockopt: cFunction<[number, number, number, Int32Array, Uint32Array]>(
    'int getsockopt(int, int, int, void *, void *)',
  ),
};

/** No program that is started inherits it. */
export function openSocket(family: keyof typeof Family, mode?: 'blocking'): number {
  const flags = SOCK_CLOEXEC | (mode === 'blocking' ? 0 : SOCK_NONBLOCK);
  return checked(c.socket(Family[family], SOCK_STREAM | flags, 0), 'socket');
}

/** Returns `fd` when `prepare` has worked on it; closes it if that throws. */
export function prepared(fd: number, prepare: (fd: number) => void): number {
  try {
    prepare(fd);
    return fd;
  } catch (error) {
    fs.closeSync(fd);
    throw error;
  }
}

export const bind = (fd: number, address: Uint8Array): void =>
  void checked(c.bind(fd, address, address.length), 'bind');

export const listen = (fd: number, backlog: number): void => void checked(c.listen(fd, backlog), 'listen');

/** A socket that does not block becomes writable when the attempt has ended; SO_ERROR then tells how. */
export function connect(fd: number, address: Uint8Array): void {
  const result = c.connect(fd, address, address.length);
  if (result !== -EINPROGRESS) checked(result, 'connect');
}

export interface Accepted {
  readonly fd: number;
  /** The struct sockaddr of the other end. */
  readonly from: Uint8Array;
}
/** The next connection, or a negative errno. */
export function accept(listening: number): Accepted | number {
  const from = new Uint8Array(LONGEST_ADDRESS);
  const fd = c.accept4(listening, from, Uint32Array.of(from.length), SOCK_NONBLOCK | SOCK_CLOEXEC);
  return fd < 0 ? fd : { fd, from };
}

/** False if the kernel refuses. */
export function setOption(fd: number, option: SocketOption, value: number): boolean {
  const [level, name] = OPTIONS[option];
  return c.setsockopt(fd, level, name, Int32Array.of(value), 4) === 0;
}

function readOption(fd: number, level: number, name: number, words: number): Int32Array {
  const value = new Int32Array(words);
  checked(c.getsockopt(fd, level, name, value, Uint32Array.of(value.byteLength)), 'getsockopt');
  return value;
}
export function optionOf(fd: number, option: SocketOption): number {
  const [level, name] = OPTIONS[option];
  return readOption(fd, level, name, 1)[0] ?? 0;
}

/** The process that connected a unix socket; 0 if it is outside our pid namespace. */
export const peerProcessOf = (fd: number): number =>
  readOption(fd, SOL_SOCKET, processor().socketOptions.SO_PEERCRED, 3)[0] ?? 0;

/** A number that no other network namespace has had since the machine started. Undefined before Linux 5.14. */
export function networkNamespaceOf(fd: number): string | undefined {
  const value = new Int32Array(2);
  const result = c.getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, value, Uint32Array.of(value.byteLength));
  return result < 0 ? undefined : value.join('.');
}
