/** All connections between the nodes pass through the test process, which can cut or stall them. */
import net from 'node:net';
import { type Address } from './node';

/** Where a connection goes now, and from which address it seems to come. Port 0: nowhere. */
export type Route = () => { readonly to: Address; readonly from: string };

export class Network {
  private readonly servers: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();
  private isCut = false;
  private isStalled = false;

  /** Listens on a free port of `host`. */
  async relay(host: string, route: Route): Promise<Address> {
    const server = net.createServer({ noDelay: true }, (socket) => this.pass(socket, route));
    this.servers.push(server);
    await new Promise<void>((resolve) => server.listen({ host, port: 0 }, resolve));
    return { host, port: (server.address() as net.AddressInfo).port };
  }
  /** Resets all connections, and new ones until `repair`. */
  cut(): void {
    this.isCut = true;
    this.reset();
  }
  /** Resets all connections: a peer learns of a power cut without waiting for its timeouts. */
  reset(): void {
    for (const socket of this.sockets) socket.destroy();
  }
  /** No byte passes until `repair`, and none is lost. */
  stall(): void {
    this.isStalled = true;
    for (const socket of this.sockets) socket.pause();
  }
  repair(): void {
    this.isCut = this.isStalled = false;
    for (const socket of this.sockets) socket.resume();
  }
  async close(): Promise<void> {
    this.cut();
    await Promise.all(this.servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }

  private pass(incoming: net.Socket, route: Route): void {
    const { to, from } = route();
    if (this.isCut || to.port === 0) return void incoming.destroy();
    const outgoing = net.connect({ ...to, localAddress: from, noDelay: true });
    this.copy(incoming, outgoing);
    this.copy(outgoing, incoming);
  }
  private copy(source: net.Socket, target: net.Socket): void {
    this.sockets.add(source);
    source.on('data', (bytes) => target.write(bytes)).on('error', () => undefined);
    source.on('close', () => {
      this.sockets.delete(source);
      target.end(() => target.destroy());
    });
    if (this.isStalled) source.pause();
  }
}
