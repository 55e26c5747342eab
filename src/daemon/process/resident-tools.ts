/**
 * The process that does the commands of a host which is asked often (docs/internals/resident.md). It is the supervisor's child, started
 * between two commands, and ends with the supervisor, or when nobody has needed it for a while.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import path from 'node:path';

/** So many commands within so many milliseconds spare more than the start takes. */
const COMMANDS = 5;
const WITHIN_MS = 60_000;

export class ResidentTools {
  private child: ChildProcess | undefined;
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
    const child = spawn(process.execPath, words, {
      cwd: '/',
      stdio: ['pipe', 'ignore', 'inherit'],
      env,
    });
    this.child = child;
    child.on('error', () => (this.useless = true));
    // Its status is 0, or null after a signal, unless it cannot do its work here or nobody may use it.
    child.on('exit', (status) => {
      this.child = undefined;
      this.useless = (status ?? 0) !== 0;
    });
    child.unref();
  }
}
