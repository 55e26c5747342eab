/** Ending what runs on the hosts of a lab. Only our own programs that serve or use one of its run directories are touched. */
import fs from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isServed } from '../host-files/host-lock';
import { noRestartFile } from '../host-files/run-directory';
import { type LabHost } from './lab-host';

/** Milliseconds a daemon gets to take its resources down. */
const PATIENCE = 15_000;
const POLL = 20;
/** Milliseconds after which a daemon that waits for users of its devices is asked again: it waits no longer then. */
const ASK_AGAIN = 1_000;
/** Looks that must find nobody: who is just being started has no environment to be known by for a moment. */
const LOOKS = 4;

type Place = Pick<LabHost, 'runDirectory'>;

const usesRunDirectory = (pid: number, host: Place): boolean => {
  try {
    // A process that ended, or another user's, has no readable environment.
    const environment = fs.readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
    return environment.includes(`UDRBD_RUN_DIR=${host.runDirectory}`);
  } catch {
    return false;
  }
};

/** Process id of the daemon of that host; undefined if none runs. */
export function daemonOf(host: LabHost): number | undefined {
  try {
    const pid = Number(fs.readFileSync(path.join(host.runDirectory, 'drbdd.pid'), 'latin1'));
    // The number may belong to somebody else by now.
    return usesRunDirectory(pid, host) ? pid : undefined;
  } catch {
    return undefined;
  }
}

/** `off`: the lab has ended it, and nothing may start there but by `lab start`. */
export type HostState = 'up' | 'stopped' | 'off' | 'down';

const offFile = (host: LabHost): string => path.join(host.directory, 'off');

export function hostState(host: LabHost): HostState {
  if (fs.existsSync(offFile(host))) return 'off';
  const pid = daemonOf(host);
  if (pid === undefined) return 'down';
  return /^State:\s*T/m.test(statusOf(pid)) ? 'stopped' : 'up';
}
function statusOf(pid: number): string {
  try {
    return fs.readFileSync(`/proc/${pid}/status`, 'latin1');
  } catch {
    return '';
  }
}
/** From now on the host is off, or may be started. */
export function markOff(host: LabHost, isOff: boolean): void {
  if (!isOff) return fs.rmSync(offFile(host), { force: true });
  fs.writeFileSync(offFile(host), '');
  if (fs.existsSync(host.runDirectory)) fs.writeFileSync(noRestartFile(host.runDirectory), '');
}

const PROGRAMS = /drbd(d|adm|setup|meta|-proxy)\b/;
const SUPERVISOR = /udrbd-supervisor/;
const ALL_PROGRAMS = new RegExp(`${PROGRAMS.source}|${SUPERVISOR.source}`);

function isOurProgram(pid: number, names: RegExp): boolean {
  try {
    return names.test(fs.readFileSync(`/proc/${pid}/cmdline`, 'latin1'));
  } catch {
    return false;
  }
}

/** Our programs on that host: the daemon, one that is just starting, commands that may start one. */
function programsOf(host: Place, names = PROGRAMS): readonly number[] {
  return fs
    .readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter((pid) => pid !== process.pid && usesRunDirectory(pid, host) && isOurProgram(pid, names));
}

function send(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch {
      // It ended by itself.
    }
  }
}

/** To the daemon and to commands that run on that host, all at once. */
export function signalHost(host: LabHost, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void {
  send(programsOf(host), signal);
}
/** A dying process loses its environment first. Its sockets and locks go with its last thread. */
export function holdsFiles(pid: number): boolean {
  const status = statusOf(pid);
  return status !== '' && !/^State:\s*Z[^]*^Threads:\s*1$/m.test(status);
}

/** Ends what runs on that host, at once. A daemon can be started there as soon as this returns. */
export async function killPrograms(host: LabHost): Promise<void> {
  const killed = new Set<number>();
  for (let running = programsOf(host); running.length > 0; running = programsOf(host)) {
    send(running, 'SIGKILL');
    for (const pid of running) killed.add(pid);
    await pause(1);
  }
  const deadline = performance.now() + PATIENCE;
  while (([...killed].some(holdsFiles) || isServed(host.runDirectory)) && performance.now() < deadline)
    await pause(1);
  // This process must see its own connections to the daemon close.
  await pause(1);
}

/** The supervisor outlives a worker, but not its host: I/O that waits for the next daemon fails. */
export async function killSupervisor(host: LabHost): Promise<void> {
  for (let left = programsOf(host, SUPERVISOR); left.length > 0; left = programsOf(host, SUPERVISOR)) {
    send(left, 'SIGKILL');
    await pause(1);
  }
}

async function stopPrograms(host: Place, patience: number): Promise<void> {
  const deadline = performance.now() + patience;
  const asked = new Map<number, number>();
  for (let quiet = 0; quiet < LOOKS;) {
    const running = programsOf(host, ALL_PROGRAMS);
    quiet = running.length > 0 ? 0 : quiet + 1;
    if (performance.now() >= deadline) send(running, 'SIGKILL');
    else {
      const now = performance.now();
      const due = running.filter((pid) => now - (asked.get(pid) ?? -Infinity) >= ASK_AGAIN);
      send(due, 'SIGTERM');
      for (const pid of due) asked.set(pid, now);
    }
    await pause(POLL);
  }
}

/** Ends the daemons in order; one that does not end in time is killed. Returns when none runs any more. */
export async function stopDaemons(hosts: readonly LabHost[]): Promise<void> {
  // In turn: the last one has nobody left to talk to, the others leave in peace.
  for (const host of hosts) await stopPrograms(host, PATIENCE);
}
/** Ends them at once, with all that they would still have had to do. */
export async function dropDaemons(hosts: readonly Place[]): Promise<void> {
  await Promise.all(hosts.map((host) => stopPrograms(host, 0)));
}
