/** The program udrbd-supervisor, which only drbdd starts (docs/restarts.md). */
import fs from 'node:fs';
import { runDirectoryPath } from '../../host-files/run-directory';
import { closeOnExec } from '../../system/descriptors';
import { leaveSession, reap, setIoFlusher } from '../../system/processes';
import { enlargeThreadPool } from '../disk/thread-share';
import { allowOomKill } from '../process/memory-protection';
import { SUPERVISOR_START, type SupervisorStart } from './messages';
import { Supervisor } from './supervisor';
import { FIRST_WORKER, workerFolder } from '../../host-files/worker-files';

/** Node collects only the children that it has started itself, not those of the program that this process was before. */
function reapFormerChildren(): void {
  const isChild = (pid: string): boolean => {
    try {
      return fs.readFileSync(`/proc/${pid}/status`, 'latin1').includes(`\nPPid:\t${process.pid}\n`);
    } catch {
      return false;
    }
  };
  let children = fs
    .readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && isChild(name))
    .map(Number);
  const collect = (): void => void (children = children.filter((pid) => !reap(pid)));
  process.on('SIGCHLD', collect);
  collect();
}

const start = JSON.parse(process.env[SUPERVISOR_START] ?? '{}') as SupervisorStart;
delete process.env[SUPERVISOR_START];
const directory = runDirectoryPath(process.env);
process.title = `udrbd-supervisor ${workerFolder(directory, start.worker ?? FIRST_WORKER)}`;
process.umask(0o077);
if (start.isMainProcess !== true) leaveSession();
if (start.listening !== undefined) closeOnExec([start.listening], true);
// Handlers would inherit both from the worker.
setIoFlusher(false);
allowOomKill();
enlargeThreadPool();
if (start.state !== undefined) reapFormerChildren();

const supervisor = new Supervisor(directory, start);
for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => supervisor.onSignal(signal));
process.on('SIGHUP', () => undefined);
process.stderr.on('error', () => undefined);
