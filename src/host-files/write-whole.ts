/** Files of the run directory that others read at any moment. */
import fs from 'node:fs';
import { errorCode } from '../program/system-error';

const isOutOfSpace = (error: unknown): boolean => ['ENOSPC', 'EDQUOT'].includes(errorCode(error));

/**
 * Readers find the old text or the new one, never a part. For one writer a file, and a text of less than a block. A worker has to
 * start on a full file system, too: there the text goes into the old file's block, or else the file is removed.
 */
export function writeWhole(file: string, text: string): void {
  const draft = `${file}.new`;
  fs.rmSync(draft, { force: true });
  try {
    fs.writeFileSync(draft, text, { mode: 0o600, flag: 'wx' });
    fs.renameSync(draft, file);
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    fs.rmSync(draft, { force: true });
    overwrite(file, text);
  }
}

function overwrite(file: string, text: string): void {
  try {
    fs.writeFileSync(file, text, { flag: 'r+' });
    fs.truncateSync(file, Buffer.byteLength(text));
  } catch (error) {
    if (!isOutOfSpace(error) && errorCode(error) !== 'ENOENT') throw error;
    fs.rmSync(file, { force: true });
  }
}
