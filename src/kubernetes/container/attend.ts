/** Runs the program of a container that is not ours, and beside it what the node's daemon cannot do from outside. */
import fs from 'node:fs';
import path from 'node:path';
import { runDirectoryPath } from '../../host-files/run-directory';
import { shellStatus, startProgram } from '../../program/run-to-end';
import { serveHandlers } from '../../daemon/handlers/container-handlers';
import { HandlerPrograms, ownHelper } from '../../daemon/handlers/handler-programs';
import { isModuleLoaded, say } from '../node-facts';
import { OWN_ROOT } from '../release';

/** Milliseconds. */
const [LOOK, RESIDENT_AGAIN] = [2000, 1000];

interface Options {
  readonly configures?: boolean;
  /** The node has the kernel module, and the program uses its image's tools. */
  readonly module?: boolean;
}

/** Why only a new container can see the node's resources. The HA controller would report none, and no error. */
function whyBlind(directory: string, { module }: Options): string | undefined {
  if (module === true) return isModuleLoaded() ? undefined : 'The DRBD kernel module was unloaded.';
  if (!fs.existsSync('/proc/self')) return 'The server of /proc/drbd has ended.';
  const isThere = (fs.statSync(directory, { throwIfNoEntry: false })?.nlink ?? 0) > 0;
  return isThere ? undefined : `${directory} is not mounted from the node, or was removed there.`;
}

/** LINSTOR calls drbdmeta 32 times for each new disk, the HA controller drbdsetup twice in 5 s (docs/internals/resident.md). */
function keepResident(directory: string): void {
  const [starter, launcher] = [`${OWN_ROOT}/bin/start.cjs`, `${OWN_ROOT}/bin/drbdadm`];
  const words = [starter, 'drbdadm-resident', launcher, path.join(OWN_ROOT, 'resident'), directory];
  const child = startProgram([process.execPath, ...words], {
    cwd: '/',
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  void child.ended.then(({ error }) => {
    if (error === undefined) setTimeout(() => keepResident(directory), RESIDENT_AGAIN);
    else say(`No resident process: ${error.message}`);
  });
}

export function attend(command: readonly string[], options: Options): Promise<never> {
  const directory = runDirectoryPath(process.env);
  const reason = whyBlind(directory, options);
  if (reason !== undefined) throw new Error(reason);
  const own = ownHelper(directory, process.env);
  if (options.configures === true && options.module !== true && own !== undefined)
    serveHandlers(own, new HandlerPrograms(own));
  if (options.module !== true && process.env.UDRBD_RESIDENT !== 'no') keepResident(directory);
  const child = startProgram(command, { stdio: 'inherit' });
  process.on('SIGTERM', () => child.kill()).on('SIGINT', () => child.kill('SIGINT'));
  return new Promise((_, reject) => {
    void child.ended.then((exit) => {
      if (exit.error === undefined) process.exit(shellStatus(exit));
      reject(new Error(`Cannot run ${command[0]}: ${exit.error.message}`));
    });
    setInterval(() => {
      const found = whyBlind(directory, options);
      if (found === undefined) return;
      child.kill();
      reject(new Error(`${found} This container ends, to be started again.`));
    }, LOOK);
  });
}
