/** The module parameter usermode_helper: a file in the run directory that shows the helper program and changes it. */
import fs from 'node:fs';
import path from 'node:path';
import { writeWhole } from '../../host-files/write-whole';

export const helperParameterPath = (runDirectory: string): string =>
  path.join(runDirectory, 'usermode_helper');

/** Writes `program` there. The result gives what the file says now; undefined if it is empty or gone. */
export function publishHelper(runDirectory: string, program: string | undefined): () => string | undefined {
  const file = helperParameterPath(runDirectory);
  if (program !== undefined) writeWhole(file, `${program}\n`);
  return () => {
    try {
      return fs.readFileSync(file, 'utf8').trim() || undefined;
    } catch {
      return undefined;
    }
  };
}
