/** What a worker and its supervisor say to each other. A supervisor meets the workers of later releases: fields are only added. */

/** In the environment of a worker that the supervisor has started: the descriptors of lock and control socket, if it has them. */
export const STARTED_BY_SUPERVISOR = 'UDRBD_SUPERVISED';

/** In the environment of a supervisor, as JSON. */
export const SUPERVISOR_START = 'UDRBD_SUPERVISOR';
export interface SupervisorStart {
  /** Descriptor of its socket; it makes one if there is none. */
  readonly listening?: number;
  /** After a reload: the descriptor of a file with its `SupervisorState`. */
  readonly state?: number;
  /** It is the process that a service manager or a container has started, and begins by running this as its worker. */
  readonly firstWorker?: readonly string[];
  readonly isMainProcess?: boolean;
  /** The number of its worker, if that is not the first. */
  readonly worker?: number;
}

/** What a supervisor leaves to the program that it becomes. */
export interface SupervisorState {
  /** Descriptor of the connection to the worker, whose messages wait there meanwhile. */
  readonly link: number;
  readonly settings: WorkerSettings;
  readonly things: readonly { readonly kept: Kept; readonly fd: number | undefined }[];
}

/** The names under which lock and control socket are kept. */
export const PLACE = ['place/lock', 'place/listener'] as const;
/** What the names of the records of resources begin with. */
export const RESOURCE = 'resource/';

export interface WorkerSettings {
  readonly pid: number;
  /** How the next worker is started. */
  readonly command: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Milliseconds for which I/O waits for the next worker. */
  readonly wait: number;
  /** Undefined: no block devices. */
  readonly deviceDirectory?: string | undefined;
}

/** A text, or the descriptor that travels with the message. */
export interface Kept {
  readonly type: 'keep';
  readonly name: string;
  readonly text?: string;
  /** Of a resource whose block devices are open: what waits with it for a daemon that somebody else starts. */
  readonly needs?: readonly string[] | undefined;
}

export type ToSupervisor =
  /** Comes first, from who has the lock of the run directory. */
  | { readonly type: 'worker'; readonly settings: WorkerSettings }
  | Kept
  | { readonly type: 'drop'; readonly name: string }
  /** All is served again: after the next crash the wait begins anew. */
  | { readonly type: 'serving' }
  /** No worker is to follow this one. */
  | { readonly type: 'ending'; readonly status: number }
  | {
      readonly type: 'call';
      readonly id: string;
      readonly service: string;
      readonly args: readonly unknown[];
    }
  /** The supervisor becomes this program. No call may be under way. */
  | { readonly type: 'replace'; readonly command: readonly string[] };

export type ToWorker =
  /** To a new worker: all that is kept, and last the milliseconds for which I/O still waits. */
  | Kept
  | { readonly type: 'left'; readonly milliseconds: number }
  | { readonly type: 'result'; readonly id: string; readonly value?: unknown; readonly error?: string };
