/** The ordinary commands that `join` runs. Those that change something are printed first. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { runNow } from '../program/run-to-end';
import { shellWord } from '../program/shell';
import { errorCode, errorText } from '../program/system-error';
import { programDirectory } from '../lab/lab-host';
import { nodeFolders } from '../program/node-folder';
import { say } from '../program/write-line';
import { SetupError } from './setup-error';

type CommandLine = readonly [program: string, ...words: string[]];

/** Ours first: drbd-utils may have its own. */
const searchPath = (): string[] => [
  programDirectory(),
  ...nodeFolders(),
  ...(process.env.PATH ?? '').split(':').filter((folder) => folder !== ''),
  ...['/usr/sbin', '/usr/bin', '/sbin', '/bin'],
];

export const isInstalled = (program: string): boolean =>
  searchPath().some((folder) => fs.existsSync(path.resolve(folder, program)));

const MINUTE = 60_000;

/** Milliseconds after which a program counts as hanging. Some take time in proportion to the data. */
function limitOf([program, ...words]: CommandLine): number {
  if (/^(mkfs|resize2fs|xfs_growfs|btrfs|drbdmeta|umount|rm$)/.test(program) || words[0] === 'create-md')
    return 360 * MINUTE;
  return /^(corosync-cfgtool|cibadmin|crm_node|crm_attribute)$/.test(program) ? MINUTE : 10 * MINUTE;
}

function spawn(command: CommandLine): ReturnType<typeof runNow> {
  const env = { ...process.env, PATH: searchPath().join(':') };
  return runNow(command, { env, timeout: limitOf(command), killSignal: 'SIGKILL' });
}

/** What a command that changes nothing prints; undefined if it fails. */
export function ask(...command: CommandLine): string | undefined {
  const { exitCode, stdout } = spawn(command);
  return exitCode === 0 ? stdout.trim() : undefined;
}

export function run(...command: CommandLine): void {
  const line = command.map(shellWord).join(' ');
  say(1, `+ ${line}`);
  const { exitCode, signal, stdout, stderr, error } = spawn(command);
  if (error !== undefined && errorCode(error) === 'ETIMEDOUT')
    throw new SetupError(`'${line}' did not end within ${limitOf(command) / 1000} seconds, and was killed`);
  if (error !== undefined) throw new SetupError(`cannot run ${command[0]}: ${errorText(error)}`);
  if (exitCode !== 0)
    throw new SetupError(`'${line}' failed (${signal ?? exitCode}):\n${stdout}${stderr}`.trim());
}

export const isEnabled = (unit: string): boolean => ask('systemctl', 'is-enabled', unit) === 'enabled';
export const isActive = (unit: string): boolean => ask('systemctl', 'is-active', unit) !== undefined;

/** `systemctl enable` takes seconds, also when there is nothing to do. */
export function enableAndStart(...units: readonly string[]): void {
  if (!units.every(isEnabled)) run('systemctl', 'enable', '--now', ...units);
  else if (!units.every(isActive)) run('systemctl', 'start', ...units);
}

/** For what is refused for a moment, while another node connects or its manager tries to promote it. */
export async function insist(...command: CommandLine): Promise<void> {
  for (const deadline = performance.now() + 60_000; ; await pause(500)) {
    try {
      return run(...command);
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}
