/** How many workers a host may have. */
import fs from 'node:fs';
import os from 'node:os';
import { type Environment, supervisorSocketPath } from '../../host-files/run-directory';
import { workerFolder } from '../../host-files/worker-files';
import { ControlError } from '../../program/control-error';
import { failureDirectory } from '../lab-failures/failure-files';
import { memoryOfHost } from '../process/memory-limit';

const MOST = 256;
/** Bytes of the memory limit for each worker: docs/memory.md promises that one with many volumes fits in there. */
const MEMORY_FOR_EACH = 512 * 1024 * 1024;
/** The hosts of a lab share the machine's processors and memory. */
const IN_A_LAB = 2;

/** What one process has to serve for all volumes. */
const FOR_ONE_WORKER = ['UDRBD_NBD_LISTEN', 'UDRBD_MODULE_PARAMETERS', 'UDRBD_DEBUG_DIRECTORY'];

export const settingForOneWorker = (env: Environment): string | undefined =>
  FOR_ONE_WORKER.find((name) => Boolean(env[name]));

/** `text` is UDRBD_WORKERS. */
export function readWorkers(text: string | undefined): number | undefined {
  if (!text) return undefined;
  if (!/^[1-9]\d{0,2}$/.test(text) || Number(text) > MOST)
    throw new ControlError('not-permitted', `UDRBD_WORKERS is not a number from 1 to ${MOST}: ${text}`);
  return Number(text);
}

function hasRoomForSockets(runDirectory: string, workers: number): boolean {
  try {
    supervisorSocketPath(workerFolder(runDirectory, workers));
    return true;
  } catch {
    return false;
  }
}

/** Asked for each new resource, since limits change. */
export function mostWorkers(
  runDirectory: string,
  env: Environment,
  machine = { processors: os.availableParallelism(), memory: memoryOfHost() },
): number {
  const fitting = Math.min(machine.processors, Math.floor(machine.memory / MEMORY_FOR_EACH), MOST);
  const usual = fs.existsSync(failureDirectory(runDirectory)) ? Math.min(fitting, IN_A_LAB) : fitting;
  const most = Math.max(1, readWorkers(env.UDRBD_WORKERS) ?? usual);
  return settingForOneWorker(env) === undefined && hasRoomForSockets(runDirectory, most) ? most : 1;
}
