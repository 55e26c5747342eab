/**
 * Tells systemd, or whoever else sets NOTIFY_SOCKET, when the daemon serves and what it waits for. Node cannot send on
 * such a socket: `systemd-notify` does.
 */
import { execFile } from 'node:child_process';
import { type Log } from '../../engine/ports';
import { findProgram } from '../block-device/run-program';

const PROGRAM = 'systemd-notify';
/** Milliseconds. */
const PATIENCE = 10_000;
/** Microseconds that a daemon which waits for others may take longer than its unit says, from each message on. */
const EXTENSION = 60_000_000;

export class ServiceManager {
  private constructor(
    private readonly socket: string,
    private readonly log: Log,
  ) {}

  /** Undefined if nobody wants to know. Takes the variable away: programs that the daemon starts are not the daemon. */
  static take(env: NodeJS.ProcessEnv, log: Log): ServiceManager | undefined {
    const { NOTIFY_SOCKET: socket } = env;
    delete env.NOTIFY_SOCKET;
    return socket ? new ServiceManager(socket, log) : undefined;
  }

  ready(): void {
    this.tell('READY=1', 'STATUS=serves');
  }
  /** The daemon has been asked to end, and is at work on it. */
  stopping(status: string): void {
    this.tell('STOPPING=1', `STATUS=${status}`, `EXTEND_TIMEOUT_USEC=${EXTENSION}`);
  }
  private tell(...messages: readonly string[]): void {
    const program = findProgram(PROGRAM);
    const complain = (reason: string): void =>
      this.log.write('warning', `drbdd cannot tell the service manager ${messages[0]}: ${reason}`);
    if (program === undefined) {
      complain(`${PROGRAM} is not installed`);
      return;
    }
    const env = { NOTIFY_SOCKET: this.socket, LC_ALL: 'C.UTF-8' };
    execFile(program, messages, { env, timeout: PATIENCE }, (error, _, complaint) => {
      if (error !== null) complain(complaint.trim() || error.message);
    });
  }
}
