/** The arguments of `init`, each checked by itself. What passes here can stand in any of the files without escapes. */
import net from 'node:net';
import path from 'node:path';
import { canonicalHost } from '../../contract/host-address';
import { parseSize } from '../../lab/size-text';
import { kindOfTarget } from '../../status/notify/targets';
import { type Filesystem, type Manager, type Timeouts } from '../cluster';
import { isFloatingAddress, PLAIN_FOLDER } from '../join-notes';
import { SetupError } from '../../command/setup-error';
import { isPlainRepository, repositoryIn, settingsFile } from '../../command/restic';

export interface InitArguments {
  readonly name?: string | undefined;
  readonly node: readonly string[];
  readonly tiebreaker: readonly string[];
  readonly disk: readonly string[];
  readonly service: readonly string[];
  readonly remove: readonly string[];
  readonly option?: readonly string[];
  readonly size?: string | undefined;
  readonly mount?: string | undefined;
  readonly filesystem?: Filesystem;
  readonly address?: string;
  readonly notify?: string | false;
  readonly manager?: Manager;
  readonly timeouts?: Timeouts | undefined;
  readonly minor?: string;
  readonly port?: string;
  readonly thin?: boolean;
  readonly tls?: boolean;
  readonly scrub?: boolean;
  readonly backup?: string | false;
  readonly newCertificates?: boolean;
  readonly newSecret?: boolean;
  readonly from?: string;
  readonly output?: string;
}

const MIN_SIZE = 4 * 1024 ** 2;
const MAX_SIZE = 2 ** 50;

export function resourceName(text: string): string {
  if (/^\w[\w.-]{0,47}$/.test(text) && text !== 'all') return text;
  throw new SetupError(
    `'${text}' cannot name a resource: use up to 48 letters, digits, '_', '.' and '-', such as r0 ('all' is reserved)`,
  );
}

export function hostAndAddress(text: string): { name: string; address: string } {
  const [, name, written] = /^(\w[\w.-]{0,63})=(.+)$/.exec(text) ?? [];
  if (name === undefined || written === undefined)
    throw new SetupError(
      `'${text}' is not HOST=ADDRESS, such as n1=10.0.0.1; HOST is what 'uname -n' prints there`,
    );
  const address = written.replace(/^\[(.*)\]$/, '$1');
  if (net.isIP(address) === 0 || address.includes('%'))
    throw new SetupError(
      `${name}: '${written}' is not an IP address (host names and IPv6 zones are not accepted; set the port with --port)`,
    );
  if (/^(0\.|2(2[4-9]|[3-5]\d)\.|::$|ff..:|fe80:)/.test(canonicalHost(address)))
    throw new SetupError(
      `${name}: other nodes cannot connect to ${address}; give an address of its network interface`,
    );
  return { name, address: canonicalHost(address) };
}

/** `PATH` for all nodes, or `HOST=PATH`. */
export function hostAndDisk(text: string): { host: string | undefined; disk: string } {
  const [, host, disk = ''] = /^(?:([\w.-]+)=)?(.*)$/s.exec(text) ?? [];
  if (!disk.startsWith('/') || disk.endsWith('/'))
    throw new SetupError(`the disk '${disk}' is not a full path, such as /dev/sdb or /var/lib/r0.img`);
  if (/[\p{Cc}"\\]/u.test(disk) || Buffer.byteLength(disk) > 127)
    throw new SetupError(
      `the path of a disk has at most 127 bytes, and no quote, backslash or control character`,
    );
  if (/^\/dev\/drbd/.test(disk))
    throw new SetupError(`${disk} is a replicated device; --disk is the storage below it, such as /dev/sdb`);
  return { host, disk };
}

export function diskSize(text: string): number {
  const bytes = parseSize(text);
  if (bytes === undefined || bytes < MIN_SIZE || bytes > MAX_SIZE)
    throw new SetupError(
      `'${text}' is not a size from 4M to 1024T: write a whole number with M, G or T, such as 10G`,
    );
  return Math.ceil(bytes / 4096) * 4096;
}

export const mountPoint = (text: string): string => plainFolder(text, 'mount on');

export function backupPlace(text: string): string {
  if (repositoryIn(text) === undefined) return plainFolder(text, 'back up to');
  if (isPlainRepository(text)) return text;
  throw new SetupError(
    `--backup: write the repository as restic does, without a password, in letters, digits and _ . / : @ + -, such as restic:s3:https://s3.example.com/bucket. Passwords go into ${settingsFile()}`,
  );
}

/** `use`: for the message. */
function plainFolder(text: string, use: string): string {
  const folder = path.normalize(text).replace(/\/$/, '');
  if (PLAIN_FOLDER.test(folder)) return folder;
  throw new SetupError(
    `cannot ${use} '${text}': give a full path other than /, of letters, digits and _ . + @ -, such as /srv`,
  );
}

export function serviceUnit(text: string): string {
  if (!/^\w[\w.@-]*$/.test(text) || /\.(target|socket|timer|mount|path)$/.test(text))
    throw new SetupError(`'${text}' is not the name of a systemd service, such as postgresql@17-main`);
  return text.endsWith('.service') ? text : `${text}.service`;
}

export function floatingAddress(text: string): string {
  if (!isFloatingAddress(text))
    throw new SetupError(`--address: '${text}' is not an IP address, such as 10.0.0.100 or 10.0.0.100/24`);
  return text.replace(/^[^/]+/, (address) => hostAndAddress(`address=${address}`).address);
}

export function notifyTarget(text: string): string {
  if (kindOfTarget(text) !== undefined) return text;
  throw new SetupError(
    '--notify takes a mail address (admin@example.com), a webhook (https://...), or a command on one line that begins with its full path',
  );
}
