/** A protocol violation by a peer, as one value that goes from the handler that finds it to the log and to any listener. */
import { type LogLevel } from '../ports';
import { type LoggedObject } from './object-log';

export type PeerFaultKind =
  /** Bytes that are no packet, lengths and values that no engine sends. */
  | 'malformed'
  /** A packet that does not belong there, or not in this state. */
  | 'unexpected-packet'
  | 'unknown-volume'
  /** An answer or an acknowledgement to something that was not asked for, or was answered already. */
  | 'unknown-request'
  /** Blocks outside of the device, or of an impossible size. */
  | 'bad-range'
  | 'wrong-digest'
  /** A confirmation that does not fit the epoch, or names writes that nobody knows. */
  | 'wrong-confirmation'
  | 'bad-bitmap'
  | 'concurrent-writes'
  /** The peer answers pings, but has not answered a write, read or barrier within ko-count times timeout. */
  | 'no-answer'
  /** The two nodes' sizes are incompatible. An operator's changes to disks can cause that, too. */
  | 'sizes';

export interface PeerFault {
  readonly kind: PeerFaultKind;
  /** The log line, without its prefix. */
  readonly text: string;
  readonly level: LogLevel;
  readonly on: LoggedObject;
}

export const peerFault = (
  on: LoggedObject,
  kind: PeerFaultKind,
  text: string,
  level: LogLevel = 'error',
): PeerFault => ({ kind, text, level, on });
