/** The daemon on a node without systemd: a process beside process 1, which the pod starts again after a boot. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isServed } from '../../host-files/host-lock';
import { runningPid } from '../../host-files/run-directory';
import { type Mount, readMounts } from '../../system/mount-table';
import { RUN_DIRECTORY } from '../node-facts';
import { run, type Service } from './service';

/** Milliseconds. */
const [LOOK, STOP_PATIENCE] = [100, 60_000];

/** The folder of each mounted hierarchy's cgroup. `cgroups` is /proc/PID/cgroup. */
export function cgroupFolders(cgroups: string, mounts: readonly Mount[]): string[] {
  return [...cgroups.matchAll(/^\d+:([^:]*):(.*)$/gm)].flatMap(([, names = '', cgroup = '']) => {
    const found = mounts.find(({ type, options }) =>
      names === '' ? type === 'cgroup2' : type === 'cgroup' && options.includes(names.split(',')[0] ?? ''),
    );
    return found === undefined ? [] : [`${found.point}${cgroup}`];
  });
}

/** What stays in the pod's cgroups shares its limits, and is killed with it. */
function leavePod(): void {
  const folders = cgroupFolders(fs.readFileSync('/proc/1/cgroup', 'utf8'), readMounts());
  if (folders.length === 0)
    throw new Error('The node has no cgroups mounted: the daemon could not leave the pod.');
  for (const folder of folders) fs.writeFileSync(`${folder}/cgroup.procs`, String(process.pid));
}

export const plainProcess: Service = {
  define: () => undefined,
  start(release, environment) {
    leavePod();
    // As CPUWeight in the unit. Without SYS_NICE, `nice` only warns.
    run(['nice', '-n', '-10', `${release}/bin/node`, `${release}/bin/drbdd`, '--detach'], environment);
  },
  async remove() {
    const pid = isServed(RUN_DIRECTORY) ? runningPid(RUN_DIRECTORY) : undefined;
    if (pid !== undefined) process.kill(pid, 'SIGTERM');
    for (const deadline = performance.now() + STOP_PATIENCE; isServed(RUN_DIRECTORY); await pause(LOOK))
      if (performance.now() > deadline)
        throw new Error(`The daemon does not end: see ${RUN_DIRECTORY}/drbdd.log`);
  },
};
