/** Before a reload the new program is started once, as the daemon of an empty host. */
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';

/** Milliseconds. */
const PATIENCE = 30_000;
/** What only one daemon at a time can have. */
export const NOT_ON_TRIAL = [
  'NBD_LISTEN',
  'METRICS',
  'MODULE_PARAMETERS',
  'DEBUG_DIRECTORY',
  'KERNEL_LOG',
].map((name) => `UDRBD_${name}`);

/** A daemon that is started with `--trial` prints this when it could serve, and ends. */
export const TRIAL_ANSWER = 'drbdd reads format 2\n';

/** Resolves with the reason if `command` does not come up. */
export async function whyItDoesNotStart(
  command: readonly string[],
  runDirectory: string,
  environment: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  const [program = '', ...words] = command;
  const directory = path.join(runDirectory, 'try');
  const without = Object.fromEntries(NOT_ON_TRIAL.map((name) => [name, undefined]));
  const env = { ...environment, ...without, UDRBD_RUN_DIR: directory };
  const options = { env, cwd: '/', timeout: PATIENCE, killSignal: 'SIGKILL' } as const;
  const reason = await new Promise<string | undefined>((resolve) =>
    execFile(program, [...words, '--trial'], options, (error, output, complaint) => {
      if (error === null && output.includes(TRIAL_ANSWER)) return resolve(undefined);
      const lines = complaint.trim().split('\n');
      const telling = lines.find((line) => /^\w*Error\b/.test(line)) ?? lines.at(-1);
      resolve(telling || (error?.message.trim() ?? "it cannot read this daemon's records"));
    }),
  );
  await fs.promises.rm(directory, { recursive: true, force: true });
  return reason;
}
