/**
 * The process that does the commands of a host which is asked often (docs/internals/resident.md). It is the supervisor's child, started
 * between two commands, and ends with the supervisor, or when nobody has needed it for a while.
 */
import path from 'node:path';
import { type Started, startProgram } from '../../program/run-to-end';

/** So many commands within so many milliseconds spare more than the start takes. */
const COMMANDS = 5;
const WITHIN_MS = 60_000;

export class ResidentTools {
  private child: Started | undefined;
  private useless = false;
  /** When the last commands ended. */
  private recent: number[] = [];

  /** `launcher` is our own drbdadm. */
  constructor(
    private readonly launcher: string,
    private readonly runDirectory: string,
    private readonly environment: NodeJS.ProcessEnv,
  ) {}

  onCommandEnded(): void {
    if (this.child !== undefined || this.useless) return;
    const now = performance.now();
    this.recent = [...this.recent, now].slice(-COMMANDS);
    if (this.recent.length === COMMANDS && now - (this.recent[0] ?? now) < WITHIN_MS) this.start();
  }

  private start(): void {
    this.recent = [];
    // Launchers that have such options do not ask it.
    const env = { ...this.environment, NODE_OPTIONS: undefined, NODE_EXTRA_CA_CERTS: undefined };
    const starter = path.join(path.dirname(this.launcher), 'start.cjs');
    const words = [starter, 'drbdadm-resident', this.launcher, path.join(this.runDirectory, 'resident')];
    // It holds the other end of the pipe: however the daemon ends, it knows.
    const child = startProgram([process.execPath, ...words], {
      cwd: '/',
      stdio: ['pipe', 'ignore', 'inherit'],
      env,
    });
    this.child = child;
    // It exits with 0, or by a signal, unless it cannot do its work here or nobody may use it.
    void child.ended.then(({ code = 0, error }) => {
      this.child = undefined;
      this.useless = code !== 0 || error !== undefined;
    });
    child.unref();
  }
}
