/**
 * Tests that need a program. Where it is missing they are skipped, and counted as skipped. CI as root installs every
 * such program (.ci/run), so there a missing one fails. Call these while tests are declared, not inside a test.
 */
import fs from 'node:fs';
import path from 'node:path';

const mustBeInstalled = process.env.CI === 'true' && process.getuid?.() === 0;

export function reportMissing(what: string): void {
  if (!mustBeInstalled) process.stderr.write(`SKIPPED: not installed: ${what}\n`);
  // A skipped test has .ci/run run this file again, with the programs.
  (mustBeInstalled ? test : test.skip)(`${what} is installed`, () => {
    throw new Error(`${what} is missing. Add its package to the list in .ci/run.`);
  });
}

function exists(program: string): boolean {
  const folders = path.isAbsolute(program) ? [''] : (process.env.PATH ?? '').split(':');
  return folders.some((folder) => fs.existsSync(path.join(folder, program)));
}

/** Each program is a name to look up in PATH, or an absolute path. */
export function areInstalled(...programs: readonly string[]): boolean {
  const missing = programs.filter((program) => !exists(program));
  for (const program of missing) reportMissing(program);
  return missing.length === 0;
}

/** `test`, or `test.skip` where one of the programs is missing. */
export function withPrograms(...programs: readonly string[]): jest.It {
  return areInstalled(...programs) ? test : test.skip;
}

/** Debian's Python with libnbd. */
export const hasPythonNbd = (): boolean =>
  areInstalled('/usr/bin/python3', '/usr/lib/python3/dist-packages/nbd.py');
