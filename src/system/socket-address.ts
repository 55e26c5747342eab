/** Socket addresses as the kernel has them: struct sockaddr_un, sockaddr_in and sockaddr_in6. */
import net from 'node:net';
import { cFunction, systemError } from './libc';
import { Family } from './sockets';

const [EINVAL, ENAMETOOLONG] = [22, 36];
/** Bytes of sun_path. */
export const UNIX_PATH_BYTES = 108;

const interfaceIndex = cFunction<[string]>('int if_nametoindex(const char *)');

const hostOrder = (number: Uint16Array | Uint32Array): Uint8Array => new Uint8Array(number.buffer);
const joined = (...parts: readonly (Uint8Array | readonly number[])[]): Uint8Array =>
  Uint8Array.from(parts.flatMap((part) => [...part]));

/** A name that begins with a zero byte is abstract. */
export function unixAddress(name: string): Uint8Array {
  const bytes = Buffer.from(name);
  if (bytes.length > UNIX_PATH_BYTES) throw systemError(-ENAMETOOLONG, 'socket address', name);
  return joined(hostOrder(Uint16Array.of(Family.unix)), bytes);
}

export const ipv4Bytes = (host: string): number[] => host.split('.').map(Number);

/** 16 bytes of a numeric IPv6 address; a `%scope` is left out. */
export function ipv6Bytes(host: string): number[] {
  const [address = ''] = host.split('%');
  const [head = '', tail] = address.split('::');
  const groups = (text: string): number[] =>
    text === ''
      ? []
      : text.split(':').flatMap((group) => (group.includes('.') ? ipv4Bytes(group) : pair(group)));
  const pair = (group: string): number[] => {
    const value = Number.parseInt(group, 16);
    return [value >> 8, value & 0xff];
  };
  const left = groups(head);
  const right = tail === undefined ? [] : groups(tail);
  const gap = Array<number>(Math.max(0, 16 - left.length - right.length)).fill(0);
  return [...left, ...gap, ...right];
}

/** `host` is numeric. The interface after a `%` is looked up in the present network namespace. */
export function ipAddress(host: string, port: number): Uint8Array {
  const [address = '', scope = '0'] = host.split('%');
  const head = (family: number): Uint8Array =>
    joined(hostOrder(Uint16Array.of(family)), [port >> 8, port & 0xff]);
  if (net.isIPv4(host)) return joined(head(Family.ipv4), ipv4Bytes(host), new Uint8Array(8));
  if (!net.isIPv6(address)) throw systemError(-EINVAL, 'socket address', host);
  const index = /^\d+$/.test(scope) ? Number(scope) : interfaceIndex(scope);
  return joined(head(Family.ipv6), new Uint8Array(4), ipv6Bytes(address), hostOrder(Uint32Array.of(index)));
}

/** Undefined for a unix socket. An IPv4 client of an IPv6 socket is given as IPv4; a scope is left out. */
export function readIpAddress(raw: Uint8Array): { readonly host: string; readonly port: number } | undefined {
  const bytes = Buffer.from(raw);
  const [family] = new Uint16Array(raw.slice(0, 2).buffer);
  const port = bytes.readUInt16BE(2);
  if (family === Family.ipv4) return { host: bytes.subarray(4, 8).join('.'), port };
  if (family !== Family.ipv6) return undefined;
  const groups = Array.from({ length: 8 }, (_, index) => bytes.readUInt16BE(8 + 2 * index).toString(16));
  const { address } = new net.SocketAddress({ address: groups.join(':'), family: 'ipv6' });
  return { host: address.replace(/^::ffff:(?=\d+\.)/, ''), port };
}
