/** An index of connections by address, so that adding a path does not search the paths of thousands of resources. */
import { type SocketAddress } from '../../contract/snapshot';
import { type Path } from '../ports';

export const addressKey = ({ family, host, port }: SocketAddress): string => `${family} ${host} ${port}`;

const keysOf = ({ local, remote }: Pick<Path, 'local' | 'remote'>): string[] => [
  `from ${addressKey(local)}`,
  `to ${addressKey(remote)}`,
];

export class Endpoints<Connection> {
  /** A connection is listed once for each of its paths. */
  private readonly byKey = new Map<string, readonly Connection[]>();

  add(connection: Connection, path: Path): void {
    for (const key of keysOf(path)) this.byKey.set(key, [...this.at(key), connection]);
  }

  remove(connection: Connection, path: Path): void {
    for (const key of keysOf(path)) {
      const left = this.at(key).filter((_, index, all) => index !== all.indexOf(connection));
      if (left.length > 0) this.byKey.set(key, left);
      else this.byKey.delete(key);
    }
  }

  /** Those with a path from `local`, and those with one to `remote`. */
  users(local: SocketAddress, remote: SocketAddress): ReadonlySet<Connection> {
    return new Set(keysOf({ local, remote }).flatMap((key) => this.at(key)));
  }

  private at(key: string): readonly Connection[] {
    return this.byKey.get(key) ?? [];
  }
}
