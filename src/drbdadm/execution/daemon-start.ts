/** Tells a daemon that is slow to start from one that does not answer. */
import fs from 'node:fs';
import {
  controlSocketPath,
  type Environment,
  runDirectoryPath,
  runningPid,
  START_PATIENCE,
} from '../../host-files/run-directory';
import { usesDaemonOfNode } from '../../channel/start-daemon';

/** Milliseconds; the start fails by itself before that. */
const LONGEST_START = START_PATIENCE + 5000;

/** No daemon listens yet, or it has begun to after `since`. */
export function wasDaemonStarting(env: Environment, since: number, waited: number): boolean {
  if (usesDaemonOfNode(env)) return false;
  const directory = runDirectoryPath(env);
  const socket = fs.statSync(controlSocketPath(directory), { throwIfNoEntry: false });
  const isStale = socket === undefined || runningPid(directory) === undefined;
  return waited < LONGEST_START && (isStale || socket.mtimeMs >= since);
}
