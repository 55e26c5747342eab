/** What a program says on standard output and error. Node's stream layer would cost more than most commands. */
import fs from 'node:fs';
import path from 'node:path';
import { errorCode, errorMessage } from './system-error';

const RETRY_MS = 1;
const STANDARD_ERROR = 2;
const OUTPUT_LOST = 20;
let complained = false;

/** The real tools go on, too, but say nothing and exit with 0. */
function complain(descriptor: number, error: unknown): void {
  if (descriptor === STANDARD_ERROR) return;
  if (complained) return;
  complained = true;
  process.on('exit', (code) => void (process.exitCode = code || OUTPUT_LOST));
  const program = path.basename(process.argv[1] ?? 'drbd');
  try {
    fs.writeSync(STANDARD_ERROR, `${program}: not all output could be written: ${errorMessage(error)}\n`);
  } catch {
    // That is part of it.
  }
}

/**
 * Writes everything at once: short writes and full pipes are retried. A reader that has gone away ends the program as
 * SIGPIPE would, unless `needsReader` is false. Where nothing can be written (a full disk) the program goes on, so that
 * nothing is left half done, and fails at its end.
 */
export function writeOutput(descriptor: number, bytes: Uint8Array, needsReader = true): void {
  for (let done = 0; done < bytes.length;) {
    try {
      done += fs.writeSync(descriptor, bytes, done);
    } catch (error) {
      const code = errorCode(error);
      if (code === 'EPIPE') return needsReader ? process.exit(141) : undefined;
      if (code !== 'EAGAIN') return complain(descriptor, error);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS);
    }
  }
}
