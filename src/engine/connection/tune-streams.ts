import { logLine } from '../model/object-log';
import { type Connection } from '../model/objects';

/** Applies sndbuf-size, rcvbuf-size, tcp-cork and the protocol to the streams of a connection: when they are new, and when the options are. */
export function tuneStreams(connection: Connection): void {
  for (const warning of connection.link.tune(connection.options)) logLine(connection, 'warning', warning);
}
