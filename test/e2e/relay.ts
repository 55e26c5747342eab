/** A network between the hosts of a lab that shows what crosses it, and damages handshakes on demand. */
import { once } from 'node:events';
import net from 'node:net';
import { type LabHost } from '../../src/lab/lab-host';
import { type Cluster } from './cluster';

/** Where the other hosts see this one. */
const frontOf = ({ address }: LabHost): string =>
  address.replace(/\d+$/, (last) => String(Number(last) + 100));

export class Relay {
  /** Called with each piece, and the number of bytes before it in its direction. It may change the piece. */
  onPiece: (piece: Buffer, offset: number) => void = () => undefined;
  private readonly servers: net.Server[] = [];
  private readonly sockets = new Set<net.Socket>();

  /** Leads all links of r0, r1, ... through a relay. They stay so until `drbdadm adjust`. */
  static async between(cluster: Cluster, resources = 1): Promise<Relay> {
    const relay = new Relay();
    const { hosts } = cluster.lab;
    for (let number = 0; number < resources; number++)
      for (const host of hosts) {
        await relay.listen(host, host.port + number, hosts);
        for (const [id, peer] of hosts.entries()) {
          if (peer === host) continue;
          const run = (command: string, ...words: string[]) =>
            cluster.run(host, 'drbdsetup', command, `r${number}`, String(id), ...words);
          const local = `ipv4:${host.address}:${host.port + number}`;
          await run('disconnect', '--force');
          await run('del-path', local, `ipv4:${peer.address}:${peer.port + number}`);
          await run('new-path', local, `ipv4:${frontOf(peer)}:${peer.port + number}`);
          await run('connect');
        }
      }
    return relay;
  }

  private async listen(host: LabHost, port: number, hosts: readonly LabHost[]): Promise<void> {
    const server = net.createServer({ noDelay: true }, (near) => {
      const from = hosts.find(({ address }) => address === near.remoteAddress);
      if (from === undefined) return void near.destroy();
      const far = net.connect({ host: host.address, port, localAddress: frontOf(from), noDelay: true });
      this.pump(near, far);
      this.pump(far, near);
    });
    this.servers.push(server);
    await once(server.listen(port, frontOf(host)), 'listening');
  }
  private pump(from: net.Socket, to: net.Socket): void {
    let offset = 0;
    this.sockets.add(from);
    from.on('data', (piece: Buffer) => {
      this.onPiece(piece, offset);
      offset += piece.length;
      to.write(piece);
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.sockets.delete(from);
      to.destroySoon();
    });
  }

  /** Breaks all connections. */
  cut(): void {
    for (const socket of this.sockets) socket.destroy();
  }
  close(): void {
    for (const server of this.servers) server.close();
    this.cut();
  }
}
