/** An earlier release, built from this clone's history. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Version 0.3.0: the one from which a running cluster can be upgraded. */
export const LAST_RELEASE = 'a6b02348';

/** `folder` must be there. */
export async function buildRelease(commit: string, folder: string): Promise<void> {
  const build = `git -C "$1/.." archive ${commit} | tar -x; npm run -s build`;
  // A folder that has each commit built already, under its name.
  const script = process.env.UDRBD_EARLIER ? `cp -a "$UDRBD_EARLIER/${commit}/." .` : build;
  await promisify(execFile)('bash', ['-ec', script, 'bash', __dirname], { cwd: folder });
}
