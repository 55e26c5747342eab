/** NBD for other machines: where, for whom, and how (UDRBD_NBD_...). */
import net from 'node:net';
import { ControlError } from '../../program/control-error';
import { type Environment, readTlsSettings, type TlsKeys } from './tls-settings';

export interface NetworkSettings {
  readonly host: string;
  readonly port: number;
  /** Undefined: everybody whom TLS accepts. */
  readonly allowed: net.BlockList | undefined;
  readonly readOnly: boolean;
  /** Nobody is served without it. */
  readonly tls: TlsKeys | undefined;
}

function refuse(text: string): never {
  throw new ControlError('run-directory', text);
}

/** `HOST:PORT`, an IPv6 host in brackets. */
function readAddress(text: string): { readonly host: string; readonly port: number } {
  const match = /^(?:\[(.+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port < 1 || port > 65535) refuse(`UDRBD_NBD_LISTEN is not HOST:PORT: ${text}`);
  return { host: match[1] ?? match[2] ?? '', port };
}

/** Addresses and networks (`10.0.0.0/8`), with commas or blanks between them. */
function readAllowed(text: string): net.BlockList {
  const list = new net.BlockList();
  for (const word of text.split(/[\s,]+/).filter((each) => each !== '')) {
    const [address = '', bits, more] = word.split('/');
    const version = net.isIP(address);
    const longest = version === 4 ? 32 : 128;
    const prefix = bits === undefined ? longest : /^\d{1,3}$/.test(bits) ? Number(bits) : NaN;
    if (version === 0 || more !== undefined || !(prefix <= longest))
      refuse(`UDRBD_NBD_ALLOW: ${word} is neither an address nor a network such as 10.0.0.0/8.`);
    list.addSubnet(address, prefix, version === 4 ? 'ipv4' : 'ipv6');
  }
  return list;
}

function readYes(env: Environment, name: string): boolean {
  const value = env[name] || 'no';
  if (value !== 'yes' && value !== 'no') refuse(`${name} is neither yes nor no: ${value}`);
  return value === 'yes';
}

/** Undefined: other machines are not served. Throws ControlError. */
export function readNetworkSettings(env: Environment): NetworkSettings | undefined {
  if (!env.UDRBD_NBD_LISTEN) return undefined;
  return {
    ...readAddress(env.UDRBD_NBD_LISTEN),
    allowed: env.UDRBD_NBD_ALLOW === undefined ? undefined : readAllowed(env.UDRBD_NBD_ALLOW),
    readOnly: readYes(env, 'UDRBD_NBD_READ_ONLY'),
    tls: readTlsSettings(env),
  };
}

export function isAllowed(
  { allowed }: Pick<NetworkSettings, 'allowed'>,
  address: string | undefined,
): boolean {
  if (allowed === undefined) return true;
  if (address === undefined) return false;
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, '').replace(/%.*$/, '');
  return allowed.check(plain, net.isIPv6(plain) ? 'ipv6' : 'ipv4');
}

/** Why nobody is served; undefined if the settings say who may connect. */
export function whyNotServed({ host, port, allowed, tls }: NetworkSettings): string | undefined {
  if (tls !== undefined || allowed !== undefined) return undefined;
  return (
    `NBD is not served on ${host}:${port}, since anyone who reaches it could use all volumes. ` +
    'Set UDRBD_NBD_TLS_CERTIFICATES or UDRBD_NBD_TLS_PSK, or list the clients in UDRBD_NBD_ALLOW'
  );
}

/** What an administrator should know of how open this is; undefined if there is nothing to say. */
export function warningOf({ host, port, readOnly, tls }: NetworkSettings): string | undefined {
  if (tls !== undefined) return undefined;
  return (
    `NBD on ${host}:${port} lets any client in UDRBD_NBD_ALLOW read${readOnly ? '' : ' and write'} all devices, without encryption ` +
    'or authentication: set UDRBD_NBD_TLS_CERTIFICATES or UDRBD_NBD_TLS_PSK'
  );
}
