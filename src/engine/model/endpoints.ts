/** An index of connections by address, so that adding a path does not search the paths of thousands of resources. */
import { type SocketAddress } from '../../control/contract/snapshot';
import { type Path } from '../ports';

const nameOf = ({ family, host, port }: SocketAddress): string => `${family} ${host} ${port}`;

export class Endpoints<Connection> {
  /** By address; a connection is there once for each of its paths. */
  private readonly locals = new Map<string, Connection[]>();
  private readonly remotes = new Map<string, Connection[]>();

  add(connection: Connection, { local, remote }: Path): void {
    this.join(this.locals, local, connection);
    this.join(this.remotes, remote, connection);
  }
  remove(connection: Connection, { local, remote }: Path): void {
    this.leave(this.locals, local, connection);
    this.leave(this.remotes, remote, connection);
  }
  /** Those with a path from `local`, and those with one to `remote`. */
  users(local: SocketAddress, remote: SocketAddress): ReadonlySet<Connection> {
    return new Set([...(this.locals.get(nameOf(local)) ?? []), ...(this.remotes.get(nameOf(remote)) ?? [])]);
  }

  private join(users: Map<string, Connection[]>, address: SocketAddress, connection: Connection): void {
    const name = nameOf(address);
    const others = users.get(name);
    if (others === undefined) users.set(name, [connection]);
    else others.push(connection);
  }
  private leave(users: Map<string, Connection[]>, address: SocketAddress, connection: Connection): void {
    const name = nameOf(address);
    const all = users.get(name) ?? [];
    const left = all.filter((_, index) => index !== all.indexOf(connection));
    if (left.length > 0) users.set(name, left);
    else users.delete(name);
  }
}
