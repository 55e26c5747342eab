/** A restic repository as the place of backups, written `restic:REPOSITORY`. Its password is in a file of each node. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseEnv } from 'node:util';
import { runToEnd } from '../program/run-to-end';
import { say } from '../program/write-line';
import { mainConfigFile } from './main-config';
import { isInstalled } from './programs';
import { SetupError } from './setup-error';

const PREFIX = 'restic:';
/** Milliseconds to wait for a lock, which the backup of another resource may hold, and between two tries. */
const [LOCK_PATIENCE, LOCK_RETRY] = [6 * 3_600_000, 10_000];

/** Undefined for a file or a folder. */
export const repositoryIn = (place: string): string | undefined =>
  place.startsWith(PREFIX) ? place.slice(PREFIX.length) : undefined;

/** A unit can name it as it is, and it has no password in it, since `udrbd status` shows it. */
export const isPlainRepository = (place: string): boolean =>
  /^restic:(\/|[a-z\d]+:)[\w./:@+-]+$/.test(place) && !/\/\/[^/]*:[^/]*@/.test(place);

export const settingsFile = (): string => path.join(path.dirname(mainConfigFile()), 'drbd.d', 'restic.env');

/** The variables in that file; none if there is no such file. */
export function resticSettings(): NodeJS.Dict<string> {
  const file = settingsFile();
  const status = fs.statSync(file, { throwIfNoEntry: false });
  if (status === undefined) return {};
  if ((status.mode & 0o077) !== 0 || status.uid !== process.geteuid?.())
    throw new SetupError(`${file} has passwords, so it must be yours alone: chown it, and chmod 600 ${file}`);
  return parseEnv(fs.readFileSync(file, 'utf8').replace(/^\uFEFF/, ''));
}

export const hasPassword = (variables: NodeJS.Dict<string>): boolean =>
  ['', '_FILE', '_COMMAND'].some((suffix) => variables[`RESTIC_PASSWORD${suffix}`]);

export class Restic {
  /** A service has no HOME, where restic would keep its cache. */
  readonly env: NodeJS.ProcessEnv = {
    ...(process.env['HOME'] === undefined && { XDG_CACHE_HOME: '/var/cache' }),
    ...process.env,
    ...resticSettings(),
  };

  constructor(readonly repository: string) {
    if (!isInstalled('restic'))
      throw new SetupError(`${PREFIX}${repository} needs restic: install that package`);
    if (!hasPassword(this.env))
      throw new SetupError(`restic needs its password: write RESTIC_PASSWORD=... into ${settingsFile()}`);
  }

  command(...words: readonly string[]): string[] {
    return ['restic', `--repo=${this.repository}`, ...words];
  }

  /** What it prints. restic waits for a lock by itself only from 0.16 on. */
  async run(...words: readonly string[]): Promise<string> {
    const deadline = performance.now() + LOCK_PATIENCE;
    for (let tries = 0; ; tries++) {
      const { exitCode, stdout, stderr } = await runToEnd(this.command(...words), { env: this.env });
      if (exitCode === 0) return stdout;
      if (!stderr.includes('already locked') || performance.now() > deadline)
        throw new SetupError(
          `'restic ${words[0]}' failed: ${stderr.trim().split('\n').slice(-6).join('\n')}`,
        );
      if (tries === 0) say(2, `Waiting for another restic to unlock ${this.repository}.`);
      else await pause(LOCK_RETRY);
      // It removes only the locks of programs that have died.
      await runToEnd(this.command('unlock'), { env: this.env });
    }
  }
}
