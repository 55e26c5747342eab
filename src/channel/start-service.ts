/**
 * Where systemd looks after this host's own daemon, commands have it started as that service: it is not in the session of
 * whoever typed the first command then, is ended in order at a shutdown, and two never start at a time.
 */
import fs from 'node:fs';
import { startProgram } from '../program/run-to-end';
import { type Environment } from '../host-files/run-directory';

/** As the unit has it. */
const RUN_DIRECTORY = '/run/udrbd';
/** Milliseconds. At boot the service may have to wait for what waits for this command. */
const PATIENCE = 5_000;

/** The service has an environment of its own: what the caller's says to the daemon would be lost. */
const speaksToDaemon = (name: string): boolean =>
  name === '__DRBD_NODE__' || (name.startsWith('UDRBD_') && name !== 'UDRBD_RUN_DIR');

export function isServiceOfSystemd(directory: string, env: Environment): boolean {
  return (
    directory === RUN_DIRECTORY &&
    process.geteuid?.() === 0 &&
    fs.existsSync('/run/systemd/system') &&
    !Object.keys(env).some(speaksToDaemon)
  );
}

/** Calls `onRefused` if there is no such unit, or it does not start. */
export function startService(unit: string, onRefused: () => void): void {
  const child = startProgram(['systemctl', 'start', unit], { stdio: 'ignore', timeout: PATIENCE, cwd: '/' });
  void child.ended.then(({ code }) => code !== 0 && onRefused());
  child.unref();
}
