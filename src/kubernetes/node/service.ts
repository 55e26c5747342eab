/** How the daemon is kept on a node. */
import { spawnSync } from 'node:child_process';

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
export function run([program = '', ...words]: readonly string[], env: NodeJS.ProcessEnv = process.env): void {
  const { status, stderr, error } = spawnSync(program, words, { env, cwd: '/', encoding: 'utf8' });
  if (status !== 0) throw new Error(`${program} ${words.join(' ')}: ${error?.message ?? stderr.trim()}`);
}
