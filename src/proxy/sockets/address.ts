/** Addresses as drbdadm passes them: `10.0.0.1:7789` or `[fd00::1]:7789`. */
import net from 'node:net';
import { ProxyError } from '../../options/proxy/proxy-error';

export interface Address {
  readonly host: string;
  readonly port: number;
}

const familyOf = (host: string): 'ipv4' | 'ipv6' => (host.includes(':') ? 'ipv6' : 'ipv4');

export function parseAddress(text: string): Address {
  // Older releases of drbdadm leave the brackets out.
  const [, bracketed, bare, digits] = /^(?:\[(.+)\]|(.+)):(\d{1,5})$/.exec(text) ?? [];
  const [host, port] = [bracketed ?? bare ?? '', Number(digits)];
  if (net.isIP(host) === 0 || port < 1 || port > 65535)
    throw new ProxyError(`'${text}' is not an IP address with a port, such as 10.0.0.1:7789.`);
  return { host, port };
}

export const addressText = ({ host, port }: Address): string =>
  familyOf(host) === 'ipv6' ? `[${host}]:${port}` : `${host}:${port}`;

/** An IPv6 address can be written in many ways. */
const canonical = (host: string): string =>
  new net.SocketAddress({ address: host.replace(/%.*/, ''), family: familyOf(host) }).address;

export const isSameHost = (one: string, other: string): boolean =>
  net.isIP(one) !== 0 && canonical(one) === canonical(other);

export const isSameFamily = (one: Address, other: Address): boolean =>
  familyOf(one.host) === familyOf(other.host);
