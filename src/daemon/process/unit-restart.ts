/**
 * `systemctl restart drbdd` must not take devices from their users. systemd only wants its main process to end, and the
 * worker does without that one: it starts another supervisor. The next main process then stands for the running daemon.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connectToDaemon } from '../../channel/client';
import { runNow } from '../../program/run-to-end';

/** Milliseconds. A daemon that does not answer is restarted in earnest. */
const PATIENCE = 30_000;

function signal(pid: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, name);
  } catch {
    return false;
  }
}

/** For `ExecStop` of `unit`. True if the daemon will outlive this stop. */
export async function leaveDaemonRunning(unit: string, env: NodeJS.ProcessEnv): Promise<boolean> {
  const main = Number(env.MAINPID);
  if (!(main > 1) || !/ restart /.test(runNow(['systemctl', 'list-jobs', '--no-legend', unit]).stdout))
    return false;
  const client = await connectToDaemon({ env, start: false });
  const resources = await client.dump(undefined, PATIENCE).finally(() => client.close());
  if (resources.length === 0) return false;
  signal(main, 'SIGUSR2');
  while (signal(main, 0)) await pause(10);
  return true;
}
