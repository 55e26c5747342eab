/** Connections that are to be made as soon as they are StandAlone. */
import { type Connection } from '../model/objects';
import { type WaiterHandle } from '../model/waiters';

const wishes = new WeakMap<Connection, WaiterHandle>();

/** The latest request counts. */
export function forgetWish(connection: Connection): void {
  wishes.get(connection)?.remove();
  wishes.delete(connection);
}

export function rememberWish(connection: Connection, waiter: WaiterHandle): void {
  forgetWish(connection);
  wishes.set(connection, waiter);
}
