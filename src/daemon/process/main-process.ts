/** A service or a container ends with the process that was started for it. So that one is the supervisor, and the worker is its child. */
import fs from 'node:fs';
import { isServed } from '../../host-files/host-lock';
import { supervisorSocketPath } from '../../host-files/run-directory';
import { replaceProgram } from '../../system/descriptors';
import { connectForMessages } from '../../system/message-socket';
import { supervisorCommand } from '../restart/own-programs';
import { SUPERVISOR_START, type SupervisorStart } from '../supervisor/messages';

export function hasSupervisor(directory: string): boolean {
  try {
    fs.closeSync(connectForMessages(supervisorSocketPath(directory), 'now'));
    return true;
  } catch {
    return false;
  }
}

/** Returns if this process is to be the worker, or to stand for a daemon that runs already. */
export function becomeSupervisorIfMain(directory: string, firstWorker: readonly string[]): void {
  const isMainProcess = Boolean(process.env.NOTIFY_SOCKET) || process.pid === 1;
  if (!isMainProcess || isServed(directory) || hasSupervisor(directory)) return;
  const start: SupervisorStart = { isMainProcess, firstWorker };
  replaceProgram(supervisorCommand(), { ...process.env, [SUPERVISOR_START]: JSON.stringify(start) }, []);
}
