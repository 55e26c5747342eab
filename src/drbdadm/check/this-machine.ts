/** What the review of a configuration asks of the machine it stands on. */
import fs from 'node:fs';
import { ipv4Bytes, ipv6Bytes } from '../../config/rules/ip-bytes';

/** What is asked of this machine. */
export interface Machine {
  /** The file behind a path, links resolved. */
  realPath(path: string): string;
  /** The system takes ports of outgoing connections from here. */
  outgoingPorts(): { readonly from: number; readonly to: number; readonly reserved: readonly number[] };
  /** Who listens on a port; our own daemon is nobody. */
  holderOf(host: string, port: number): string | undefined;
}

function read(file: string): string {
  try {
    return fs.readFileSync(file, 'latin1');
  } catch {
    return '';
  }
}

function numbers(text: string): readonly number[] {
  return text.split(/[\s,]+/).flatMap((part) => {
    const [first = NaN, last = first] = part.split('-').map(Number);
    if (part === '' || Number.isNaN(first)) return [];
    return Array.from({ length: last - first + 1 }, (_, at) => first + at);
  });
}

/** The address of a socket as /proc/net writes it: words of four bytes, the last byte first. */
function addressText(bytes: readonly number[]): string {
  const words = Array.from({ length: bytes.length / 4 }, (_, at) =>
    bytes.slice(at * 4, at * 4 + 4).reverse(),
  );
  return Buffer.from(words.flat()).toString('hex').toUpperCase();
}

/** Where a socket is listed that would be in the way of one of ours, and with which addresses. */
function inTheWay(host: string): readonly (readonly [file: string, address: string])[] {
  if (host.includes(':')) return [['/proc/net/tcp6', addressText(ipv6Bytes(host) ?? [])]];
  return [
    ['/proc/net/tcp', addressText(ipv4Bytes(host) ?? [])],
    ['/proc/net/tcp6', addressText(ipv6Bytes(`::ffff:${host}`) ?? [])],
  ];
}

const LISTENING = '0A';

/** Sockets that listen on this address or on all, by inode. */
function listeners(host: string, port: number): ReadonlySet<string> {
  const wanted = port.toString(16).toUpperCase().padStart(4, '0');
  const inodes = inTheWay(host).flatMap(([file, address]) =>
    read(file)
      .split('\n')
      .flatMap((line) => {
        const [, local = '', , state, , , , , , inode = ''] = line.trim().split(/\s+/);
        const [where = '', on] = local.split(':');
        const isOurs = /^0+$/.test(where) || where === address;
        return state === LISTENING && on === wanted && isOurs ? [inode] : [];
      }),
  );
  return new Set(inodes);
}

function isOpenIn(process: string, inodes: ReadonlySet<string>): boolean {
  const directory = `/proc/${process}/fd`;
  try {
    return fs.readdirSync(directory).some((fd) => {
      const [, inode = ''] = /^socket:\[(\d+)\]$/.exec(fs.readlinkSync(`${directory}/${fd}`)) ?? [];
      return inodes.has(inode);
    });
  } catch {
    // It has ended, or is somebody else's.
    return false;
  }
}

function holderOf(host: string, port: number): string | undefined {
  const inodes = listeners(host, port);
  if (inodes.size === 0) return undefined;
  const processes = fs.readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  const holder = processes.find((process) => isOpenIn(process, inodes));
  // A kernel module's sockets belong to no process.
  if (holder === undefined || read(`/proc/${holder}/cmdline`).includes('drbdd')) return undefined;
  return `${read(`/proc/${holder}/comm`).trim()} (process ${holder})`;
}

function outgoingPorts(): ReturnType<Machine['outgoingPorts']> {
  const [from = 0, to = 0] = read('/proc/sys/net/ipv4/ip_local_port_range').trim().split(/\s+/).map(Number);
  return { from, to, reserved: numbers(read('/proc/sys/net/ipv4/ip_local_reserved_ports')) };
}

function realPath(file: string): string {
  try {
    return fs.realpathSync.native(Buffer.from(file, 'latin1'), 'latin1');
  } catch {
    return file;
  }
}

export const thisMachine: Machine = { realPath, outgoingPorts, holderOf };
