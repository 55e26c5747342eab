/** How the daemon is kept on a node. */
import { runNow } from '../../program/run-to-end';

type Variables = Readonly<Record<string, string>>;

/** `release`: the folder with bin/node and bin/drbdd. */
export interface Service {
  /** Settles what the next start uses. */
  define(release: string, environment: Variables): void;
  /** Returns when the daemon serves. */
  start(release: string, environment: Variables): void;
  /** Stops the daemon if it runs, and undoes `define`. */
  remove(): Promise<void>;
}

/** Throws what the program has said. */
export function run(command: readonly string[], env: NodeJS.ProcessEnv = process.env): void {
  const { exitCode, stderr, error } = runNow(command, { env, cwd: '/' });
  if (exitCode !== 0) throw new Error(`${command.join(' ')}: ${error?.message ?? stderr.trim()}`);
}
