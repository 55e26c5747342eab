/*
 * The program: streams of this process around runDrbdmeta(). Output is written synchronously and completely; the stream
 * layer of Node would cost more than the whole command.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ignoreAgain } from '../program/ignored-signals';
import { errorMessage } from '../program/system-error';
import { isTerminal, readTypedLine } from '../program/terminal';
import { writeOutput } from '../program/write-output';
import { runDrbdmeta } from './run';

// As the reference: standard output is collected, standard error is not.
const SPILL = 1 << 16;
let pending: Uint8Array[] = [];
let pendingBytes = 0;

function flushOutput(): void {
  for (const piece of pending) writeOutput(1, piece);
  pending = [];
  pendingBytes = 0;
}

function output(bytes: Uint8Array): void {
  pending.push(bytes);
  pendingBytes += bytes.length;
  if (pendingBytes >= SPILL) flushOutput();
}

function readLine(): string {
  flushOutput();
  return readTypedLine(0);
}

async function main(): Promise<number> {
  ignoreAgain();
  const terminal = isTerminal(0);
  try {
    return await runDrbdmeta(process.argv.slice(2), {
      stdout: (text) => output(Buffer.from(text, 'latin1')),
      stdoutBytes: (bytes) => {
        flushOutput();
        writeOutput(1, bytes);
      },
      stderr: (text) => writeOutput(2, Buffer.from(text, 'latin1')),
      stdin: () => fs.readFileSync(0, 'latin1'),
      ...(terminal ? { readLine } : {}),
      stdoutIsTerminal: isTerminal(1),
      env: process.env,
      programName: path.basename(process.argv[1] ?? 'drbdmeta'),
    });
  } catch (error) {
    writeOutput(2, Buffer.from(`drbdmeta: ${errorMessage(error)}\n`));
    return 111;
  } finally {
    flushOutput();
  }
}

void main().then((status) => (process.exitCode = status));
