/** Whoever kills the process in `drbdd.pid` to simulate a failed host means all of its workers (docs/restarts.md). */
import fs from 'node:fs';
import { isServed } from '../../host-files/host-lock';
import { noRestartFile } from '../../host-files/run-directory';

/** Milliseconds between two looks: just after a client has left, since a killed process keeps its lock a moment longer; and otherwise. */
const [SOON, SELDOM] = [2, 3000];
const LOOKS = 250;

/** For a further worker. Call the result whenever a client has left. `restartWait`: UDRBD_RESTART_WAIT. */
export function dieWithHost(runDirectory: string, restartWait: number): () => void {
  const staysDead = (): boolean =>
    restartWait === 0 || fs.existsSync(noRestartFile(runDirectory)) || !fs.existsSync(runDirectory);
  const look = (more: number): void => {
    if (!staysDead()) return;
    if (!isServed(runDirectory)) process.kill(process.pid, 'SIGKILL');
    if (more > 0) setTimeout(look, SOON, more - 1).unref();
  };
  setInterval(look, SELDOM, 0).unref();
  return () => look(LOOKS);
}
