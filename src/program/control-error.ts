/** Why the daemon cannot be reached or was left; `message` is ready to be shown. */
export type ControlFailure =
  /** Nothing listens, and nothing was to be started. */
  | 'no-daemon'
  /** A daemon lives and cannot be asked. */
  | 'unreachable'
  /** The user has no daemon, and root has one. */
  | 'needs-root'
  /** The daemon could not be started. */
  | 'start-failed'
  /** Run directory or socket belong to somebody else, or access was denied. */
  | 'not-permitted'
  /** The daemon runs but does not take another client. */
  | 'refused'
  /** The run directory cannot be used. */
  | 'run-directory'
  /** The other side does not speak our contract. */
  | 'protocol'
  /** The connection ended while an answer was due. */
  | 'closed'
  | 'timeout';

export class ControlError extends Error {
  constructor(
    readonly kind: ControlFailure,
    message: string,
  ) {
    super(message);
    this.name = 'ControlError';
  }
}

/** The daemon did nothing, since something before it in its chain had failed. */
export class RequestSkipped extends Error {
  constructor() {
    super('skipped, because an earlier request failed');
    this.name = 'RequestSkipped';
  }
}
