/**
 * A further worker cannot be reached without the first. Whoever kills that one to simulate a failed host means all workers
 * (docs/restarts.md). If it was killed with its supervisor otherwise, a further worker starts the next.
 */
import fs from 'node:fs';
import { daemonCommand } from '../../channel/start-daemon';
import { type Log } from '../../engine/ports';
import { isServed } from '../../host-files/host-lock';
import { noRestartFile } from '../../host-files/run-directory';
import { errorMessage } from '../../program/system-error';
import { reap, startProgram } from '../../system/processes';
import { hasSupervisor } from '../process/main-process';
import { type RestartSettings } from '../restart/restarts';

/** Milliseconds between two looks: just after a client has left, since a killed process keeps its lock a moment longer; and otherwise. */
const [SOON, SELDOM] = [4, 3000];
const LOOKS = 100;

/** Call the result whenever a client has left. */
export function watchFirstWorker(
  runDirectory: string,
  { wait, environment }: RestartSettings,
  log: Log,
): () => void {
  const staysDead = (): boolean =>
    wait === 0 || fs.existsSync(noRestartFile(runDirectory)) || !fs.existsSync(runDirectory);
  let started: number | undefined;
  const start = (): void => {
    log.write('warning', 'drbdd has lost its first worker with its supervisor, and starts another');
    try {
      started = startProgram(daemonCommand({}), { ...environment, UDRBD_STARTED_BY: 'starter' }, []);
    } catch (error) {
      log.write('error', `drbdd cannot start its first worker: ${errorMessage(error)}`);
    }
  };
  const look = (more: number): void => {
    if (isServed(runDirectory)) return void (more > 0 && setTimeout(look, SOON, more - 1).unref());
    if (staysDead()) process.kill(process.pid, 'SIGKILL');
    else if ((started === undefined || reap(started)) && !hasSupervisor(runDirectory)) start();
  };
  setInterval(look, SELDOM, 0).unref();
  return () => look(LOOKS);
}
