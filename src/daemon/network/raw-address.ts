/** Socket addresses as bytes: DRBD decides by memory comparison who opens which stream (engine.md 5.2). */
import { isIPv4, isIPv6 } from 'node:net';
import { type Endpoint } from '../../engine/ports';
import { ipv4Bytes, ipv6Bytes } from '../../system/socket-address';

/** The bytes of sockaddr_in or sockaddr_in6 up to the address: family (host order), port, [flow information,] address. */
export function rawSocketAddress(endpoint: Endpoint): Uint8Array {
  const port = [endpoint.port >> 8, endpoint.port & 0xff];
  if (isIPv6(endpoint.host))
    return Uint8Array.from([10, 0, ...port, 0, 0, 0, 0, ...ipv6Bytes(endpoint.host)]);
  if (isIPv4(endpoint.host)) return Uint8Array.from([2, 0, ...port, ...ipv4Bytes(endpoint.host)]);
  return Uint8Array.from([2, 0, ...port]);
}

export const isGreaterAddress = (one: Endpoint, two: Endpoint): boolean =>
  Buffer.compare(rawSocketAddress(one), rawSocketAddress(two)) > 0;
