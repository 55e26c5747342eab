/**
 * What travels over the control socket: one JSON text a line, in both directions (no message holds a raw line
 * break). The client pipelines; the server answers each `id` exactly once with `reply`, `disk-state`, `journal`, `facts`, `openers`, `dump-end` or `skipped`, in any order.
 */
import { type WorkerQuestion } from './between-workers';
import { type ControlEvent } from './events';
import { type JournalEntry } from './journal';
import { type DeviceOpener } from './openers';
import { type ControlReply, type ControlRequest } from './requests';
import { type ResourceSnapshot } from './snapshot';
import { type ResourceFacts } from './refusals';

/** Raised when a message changes its meaning; both sides refuse another version. */
export const CONTRACT_VERSION = 2;

/** Longest message in bytes, without its line break. A dump is split by resource to stay below. */
export const MAX_CLIENT_MESSAGE = 64 * 1024;
export const MAX_SERVER_MESSAGE = 16 * 1024 * 1024;

/** Which resources a dump is about: a name, or the one with a minor. */
export type DumpScope = string | { readonly minor: number };

/**
 * The place of a message in a chain, which lets a client ask for what depends on answers that it does not have yet. A
 * message is attended to when everything on lower levels has been answered, and answered with `skipped` if one of these
 * failed. The client sends everything on a level before anything on a higher one. Another chain begins anew.
 */
export interface ChainPlace {
  readonly chain: number;
  readonly level: number;
}

export type ClientMessage =
  | {
      readonly type: 'request';
      readonly id: number;
      readonly place?: ChainPlace;
      readonly request: ControlRequest;
      /** From the first worker to a further one: the inode of the caller's network namespace. */
      readonly namespace?: number;
    }
  /** From the first worker to a further one; answered with `worker`. */
  | { readonly type: 'worker'; readonly id: number; readonly question: WorkerQuestion }
  /** State of one resource (by name or a minor of it), or of all: answered by `part` messages and a `dump-end`. */
  | {
      readonly type: 'dump';
      readonly id: number;
      readonly place?: ChainPlace;
      readonly resource?: string;
      readonly minor?: number;
    }
  /** The disk state of a minor alone; answered with `disk-state`. */
  | {
      readonly type: 'disk-state';
      readonly id: number;
      readonly place?: ChainPlace;
      readonly minor: number;
    }
  /** What happened to a resource; answered with `journal`. */
  | { readonly type: 'journal'; readonly id: number; readonly resource: string }
  /** Reasons for refusals, of one resource or of all; answered with `facts`. */
  | { readonly type: 'facts'; readonly id: number; readonly resource?: string }
  /** The daemon is to become the one that this command starts; answered with `reply`, by whichever serves afterwards. */
  | { readonly type: 'reload'; readonly id: number; readonly command: readonly string[] }
  /** Who has the devices of one resource open, or of all; answered with `openers`. */
  | { readonly type: 'openers'; readonly id: number; readonly resource?: string }
  /**
   * State as `exists` events and a `dump-end`; with `live` followed by every later event, without a gap. May be
   * sent again on the same connection for a fresh dump.
   */
  | { readonly type: 'events'; readonly id: number; readonly live: boolean };

export type ServerMessage =
  /** First message on every connection. */
  | {
      readonly type: 'hello';
      readonly version: number;
      readonly pid: number;
      readonly nodeName: string;
      /** Release of the daemon. */
      readonly release: string;
    }
  | { readonly type: 'reply'; readonly id: number; readonly reply: ControlReply }
  /** Without `disk`: no such minor. */
  | { readonly type: 'disk-state'; readonly id: number; readonly disk?: number }
  | { readonly type: 'worker'; readonly id: number; readonly answer: readonly object[] }
  /** Oldest first. */
  | { readonly type: 'journal'; readonly id: number; readonly entries: readonly JournalEntry[] }
  | { readonly type: 'facts'; readonly id: number; readonly facts: readonly ResourceFacts[] }
  /** Of each device the newest ones. */
  | { readonly type: 'openers'; readonly id: number; readonly openers: readonly DeviceOpener[] }
  | { readonly type: 'part'; readonly id: number; readonly snapshot: ResourceSnapshot }
  /** `seq` counts the live events that this client is sent, without a gap; events of a dump have seq 0. */
  | { readonly type: 'event'; readonly seq: number; readonly event: ControlEvent }
  | { readonly type: 'dump-end'; readonly id: number }
  /** Nothing was done: what comes before it in its chain failed. */
  | { readonly type: 'skipped'; readonly id: number }
  /** At least so many events have not reached the reader. It gets no more until it asks for a fresh dump. */
  | { readonly type: 'overrun'; readonly lost: number }
  /** The server is about to close this connection, and why. */
  | { readonly type: 'closing'; readonly reason: string };
