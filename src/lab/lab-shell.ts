/** A program or a shell on a host of the lab, as if one had logged in there. */
import fs from 'node:fs';
import path from 'node:path';
import { shellStatus, startProgram } from '../program/run-to-end';
import { errorCode } from '../program/system-error';
import { hostState } from './daemons';
import { type Lab, LabError } from './lab';
import { hostAddresses, hostEnvironment, type LabHost } from './lab-host';

/** As shells have them. */
const NOT_FOUND = 127;
const NOT_EXECUTABLE = 126;

function shellOf(host: LabHost): readonly string[] {
  const shell = process.env.SHELL ?? '/bin/sh';
  if (path.basename(shell) !== 'bash') return [shell];
  const file = path.join(host.directory, 'bashrc');
  fs.writeFileSync(file, `[ ! -f ~/.bashrc ] || . ~/.bashrc\nPS1='${host.name}:\\w\\$ '\n`);
  return [shell, '--rcfile', file];
}

function mustBeUp(host: LabHost): void {
  const state = hostState(host);
  if (state === 'off') throw new LabError(`${host.name} is off: 'udrbd lab start ${host.name}' starts it.`);
  if (state === 'stopped')
    throw new LabError(`${host.name} is stopped: 'udrbd lab continue ${host.name}' resumes it.`);
}

/** Runs it with our own terminal; the result is its exit code, as a shell would show it. */
export function runThere(lab: Lab, host: LabHost, words: readonly string[]): Promise<number> {
  mustBeUp(host);
  const env = { ...hostEnvironment(host, lab.configFile), UDRBD_HOSTS: hostAddresses(lab.hosts) };
  if (words.length > 0) return runProgram(words, env);
  return runProgram(shellOf(host), { ...env, PS1: `${host.name}:\\w\\$ ` });
}

export async function runProgram(
  command: readonly string[],
  env: NodeJS.ProcessEnv,
  onStarted: (pid: number) => void = () => undefined,
): Promise<number> {
  const child = startProgram(command, { env, stdio: 'inherit' });
  // The terminal sends its signals to both of us; the child decides what they mean.
  const wait = (): void => undefined;
  const pass = (signal: NodeJS.Signals): void => void child.kill(signal);
  process.on('SIGINT', wait).on('SIGTERM', pass).on('SIGHUP', pass);
  if (child.pid !== undefined) onStarted(child.pid);
  const exit = await child.ended;
  process.off('SIGINT', wait).off('SIGTERM', pass).off('SIGHUP', pass);
  if (exit.error === undefined) return shellStatus(exit);
  const code = errorCode(exit.error);
  if (code !== 'ENOENT' && code !== 'EACCES') throw exit.error;
  fs.writeSync(
    2,
    `udrbd: ${command[0]}: ${code === 'ENOENT' ? 'command not found' : 'cannot be executed'}\n`,
  );
  return code === 'ENOENT' ? NOT_FOUND : NOT_EXECUTABLE;
}
