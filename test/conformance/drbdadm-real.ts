/** The real drbdadm of Debian's drbd-utils, for comparison. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { type GeneratedConfig } from './drbdadm-generator';

export const realDrbdadm = '/usr/sbin/drbdadm';

export interface RealAnswer {
  readonly exit: number;
  readonly stdout: string;
  readonly stderr: string;
  /** It crashed. */
  readonly crashed: boolean;
}

/** Runs the real tool in `directory`. Its back ends are called by bare name, as ours are. */
export function runReal(
  directory: string,
  node: string,
  args: readonly string[],
  programs = '/usr/sbin',
  env: NodeJS.ProcessEnv = {},
): RealAnswer {
  const result = spawnSync('drbdadm', [...args], {
    cwd: directory,
    encoding: 'latin1',
    stdio: ['ignore', 'pipe', 'pipe'],
    env: {
      PATH: `${programs}:/usr/bin:/sbin:/bin`,
      ...env,
      __DRBD_NODE__: node,
      DRBD_DRIVER_VERSION_OVERRIDE: '9.0.0',
    },
  });
  return {
    exit: result.status ?? -1,
    stdout: result.stdout,
    stderr: result.stderr,
    crashed: result.signal !== null,
  };
}

/** What 9.22 does not print although 9.36 does (drbdadm.md section 17). */
export function withoutNewCommands(stdout: string): string {
  return stdout
    .split('\n')
    .filter((line) => !/^drbdmeta .* repair-md( |$)/.test(line))
    .join('\n');
}

/** The real tool leaves out the device of a stacked section, but for some (docs/internals/differences.md). */
export function withoutStackedDevices(stdout: string): string {
  return stdout.replace(/( {4}stacked-on-top-of .*\n(?: {8}.*\n)*?) {8}device .*\n/g, '$1');
}

export function writeConfig(config: GeneratedConfig): void {
  fs.rmSync('res.d', { recursive: true, force: true });
  fs.mkdirSync('res.d');
  fs.writeFileSync('drbd.conf', config.text);
  for (const [name, text] of config.files) fs.writeFileSync(name, text);
}
