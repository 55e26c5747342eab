import { runningPid } from '../src/host-files/run-directory';
import { holdsFiles } from '../src/lab/daemons';
import { until } from './until';

/** Stops the daemons of these run directories. When it resolves they write nothing more, so their folders can be removed. */
export async function endDaemons(...runDirectories: readonly string[]): Promise<void> {
  const pids = runDirectories.flatMap((directory) => runningPid(directory) ?? []);
  for (const pid of pids) process.kill(pid);
  await until('the daemons have ended', () => !pids.some(holdsFiles));
}
