import { type Connection } from '../objects';
import { logLine } from '../state/object-log';

/** Applies sndbuf-size, rcvbuf-size and tcp-cork to the streams of a connection: when they are new, and when the options are. */
export function tuneStreams(connection: Connection): void {
  for (const warning of connection.link.tune(connection.options)) logLine(connection, 'warning', warning);
}
