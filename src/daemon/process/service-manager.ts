/** Tells systemd, or whoever else sets NOTIFY_SOCKET, when the daemon serves and what it waits for (sd_notify(3)). */
import { errorMessage } from '../../program/system-error';
import { type Log } from '../../engine/ports';
import { sendDatagram } from '../../system/message-socket';

/** Microseconds that a daemon which waits for others may take longer than its unit says, from each message on. */
const EXTENSION = 60_000_000;

export const notify = (socket: string, text: string): void => sendDatagram(socket.replace(/^@/, '\0'), text);

export class ServiceManager {
  /** A service manager may listen only to the process that it has started: `send` does it from there. */
  constructor(
    private readonly send: (text: string) => Promise<void>,
    private readonly log: Log,
  ) {}

  ready(): void {
    this.tell('READY=1', 'STATUS=serves');
  }
  /** The daemon has been asked to end, and is at work on it. */
  stopping(status: string): void {
    this.tell('STOPPING=1', `STATUS=${status.replaceAll('\n', ' ')}`, `EXTEND_TIMEOUT_USEC=${EXTENSION}`);
  }
  private tell(...messages: readonly string[]): void {
    this.send(messages.join('\n')).catch((error: unknown) =>
      this.log.write(
        'warning',
        `drbdd cannot tell the service manager ${messages[0]}: ${errorMessage(error)}`,
      ),
    );
  }
}
