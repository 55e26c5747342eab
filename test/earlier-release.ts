/** An earlier release, built from this clone's history. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** `folder` must be there. `then`: commands to run in it afterwards. */
export async function buildRelease(commit: string, folder: string, then = ''): Promise<void> {
  const build = `git -C "$1/.." archive ${commit} | tar -x; npm run -s build; ${then}`;
  // A folder that has each commit built already, under its name.
  const script = process.env.UDRBD_EARLIER ? `cp -a "$UDRBD_EARLIER/${commit}/." .` : build;
  await promisify(execFile)('bash', ['-ec', script, 'bash', __dirname], { cwd: folder });
}
