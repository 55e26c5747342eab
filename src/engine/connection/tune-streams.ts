import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';

/** Applies sndbuf-size, rcvbuf-size, tcp-cork and the protocol to a connection's streams, when they are new or the options change. */
export function tuneStreams(connection: Connection): void {
  for (const warning of connection.link.tune(connection.options)) logLine(connection, 'warning', warning);
}
