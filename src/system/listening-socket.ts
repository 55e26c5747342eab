/** A socket that listens, and hands out the descriptor of each connection. */
import fs from 'node:fs';
import { ipAddress, unixAddress } from './socket-address';
import { accept, type Accepted, bind, listen, openSocket, prepared, setOption } from './sockets';
import { type DescriptorWatch, watchDescriptor } from './watch-descriptor';

/** As Node's own servers have it. */
const BACKLOG = 511;
/** Connections that are taken in one event-loop iteration. */
const AT_ONCE = 32;
const [ENFILE, EMFILE] = [23, 24];

/** Given up for a moment to turn a client away when no descriptor is left: else it would be reported without end. */
let spare: number | undefined;
function keepSpare(): void {
  try {
    spare ??= fs.openSync('/dev/null', 'r');
  } catch {
    // Tried again with the next client.
  }
}
function turnAway(listening: number): void {
  if (spare !== undefined) fs.closeSync(spare);
  spare = undefined;
  const client = accept(listening);
  if (typeof client !== 'number') fs.closeSync(client.fd);
  keepSpare();
}

export class ListeningSocket {
  private watch: DescriptorWatch | undefined;
  private closed = false;

  /** Takes over `fd`, which is bound. `file` is removed when it is closed. */
  constructor(
    readonly fd: number,
    private readonly onAccepted: (connection: Accepted) => void,
    private readonly file?: string,
  ) {
    prepared(fd, () => listen(fd, BACKLOG));
    keepSpare();
    this.resume();
  }

  /** Clients wait in the backlog meanwhile. */
  pause(): void {
    this.watch?.close();
    this.watch = undefined;
  }
  resume(): void {
    if (!this.closed) this.watch ??= watchDescriptor(this.fd, () => this.acceptSome());
  }

  private acceptSome(): void {
    for (let count = 0; count < AT_ONCE && this.watch !== undefined; count++) {
      const client = accept(this.fd);
      if (client === -EMFILE || client === -ENFILE) turnAway(this.fd);
      if (typeof client === 'number') return;
      this.onAccepted(client);
    }
  }

  /** Connections that were accepted stay. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.pause();
    try {
      if (this.file !== undefined) fs.unlinkSync(this.file);
    } catch {
      // Somebody else has removed it.
    }
    fs.closeSync(this.fd);
  }
}

/** Listens on a new unix socket to which only its owner can connect, even for a moment. */
export function listenPrivately(
  file: string,
  onAccepted: (connection: Accepted) => void,
  open = (): number => openSocket('unix'),
): ListeningSocket {
  const umask = process.umask(0o177);
  try {
    const bound = prepared(open(), (fd) => bind(fd, unixAddress(file)));
    return new ListeningSocket(bound, onAccepted, file);
  } finally {
    process.umask(umask);
  }
}

/** A TCP socket that is bound to a numeric address. `ipv6Only`: the address `::` does not stand for IPv4, too. */
export function boundTcpSocket(host: string, port: number, ipv6Only: boolean): number {
  const family = host.includes(':') ? 'ipv6' : 'ipv4';
  return prepared(openSocket(family), (fd) => {
    if (port !== 0) setOption(fd, 'SO_REUSEADDR', 1);
    if (family === 'ipv6') setOption(fd, 'IPV6_V6ONLY', Number(ipv6Only));
    bind(fd, ipAddress(host, port));
  });
}
