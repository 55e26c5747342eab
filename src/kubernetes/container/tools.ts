/** The init container of a pod whose image is not ours. */
import fs from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { isServed } from '../../host-files/host-lock';
import { runDirectoryPath } from '../../host-files/run-directory';
import { isModuleLoaded, say } from '../node-facts';
import { copyRelease } from '../release';

/** Milliseconds. */
const LOOK = 500;

export async function provideTools(directory: string): Promise<void> {
  copyRelease(directory, ['bin/drbdd', 'dist/drbdd.cjs']);
  // An emptyDir is everybody's to change: no cache and no pipe in it would be trusted.
  fs.chmodSync(directory, 0o755);
  // LINSTOR looks for DRBD only when it starts.
  const hasDrbd = (): boolean => isModuleLoaded() || isServed(runDirectoryPath(process.env));
  if (!hasDrbd()) say("This node has no udrbd daemon yet: see the log of the node's udrbd pod. Waiting.");
  while (!hasDrbd()) await pause(LOOK);
}
