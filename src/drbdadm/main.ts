/** The program: streams of this process around runDrbdadm(). */
import fs from 'node:fs';
import path from 'node:path';
import { ignoreAgain } from '../program/ignored-signals';
import { isTerminal, readTypedLine } from '../program/terminal';
import { writeOutput } from '../program/write-output';
import { findLiveCommand } from './command-line/own-command-table';
import { inProcessTools, moreCommands } from './bundles/other-bundles';
import { type LiveIo } from './own-commands/status-commands';
import { launcherDirectory, runDrbdadm } from './run';
import { pointToWhy } from './why/point-to-why';

const DEFAULT_COLUMNS = 80;
const spill = 1 << 16;
let pending = '';

function flush(): void {
  const text = pending;
  pending = '';
  if (text !== '') writeOutput(1, Buffer.from(text, 'latin1'));
}

function output(text: string): void {
  pending += text;
  if (pending.length >= spill) flush();
}

let columns: number | undefined | 'unknown' = 'unknown';
/** Loading Node's streams takes time: only a back end that writes to a terminal asks. */
function terminalColumns(): number | undefined {
  if (columns === 'unknown') columns = isTerminal(1) ? process.stdout.columns || DEFAULT_COLUMNS : undefined;
  return columns;
}

function readLine(): string {
  flush();
  return readTypedLine(0);
}

const runSetup: LiveIo['drbdsetup'] = (words, io) => inProcessTools().runDrbdsetup(words, io);
const runMeta: LiveIo['drbdmeta'] = (words, io) => inProcessTools().runDrbdmeta(words, io);

async function main(): Promise<number> {
  ignoreAgain();
  const script = process.argv[1];
  const typed = isTerminal(0);
  const words = process.argv.slice(2);
  const io = {
    stdout: output,
    stderr: (text: string): void => writeOutput(2, Buffer.from(text, 'latin1')),
    // Looking into that of Node is slow, and each call copies it.
    env: { ...process.env },
    programName: path.basename(script ?? 'drbdadm'),
    columns: terminalColumns,
  };
  const live = findLiveCommand(words);
  if (live !== undefined)
    return moreCommands().runLiveCommand(live, { ...io, drbdsetup: runSetup, drbdmeta: runMeta });
  let status = '';
  const isShown = words.includes('status') && isTerminal(1) && isTerminal(2);
  const heard = (text: string): void => {
    status += text;
    output(text);
  };
  const code = await runDrbdadm(words, {
    ...io,
    stdout: isShown ? heard : output,
    terminal: typed && isTerminal(1),
    stdin: () => fs.readFileSync(0, 'latin1'),
    ...(typed ? { readLine } : {}),
    ownDirectory: launcherDirectory(script),
    excerpts: true,
    flush,
  });
  if (isShown) {
    flush();
    io.stderr(pointToWhy(status));
  }
  return code;
}

main()
  .then((code) => {
    flush();
    // Nothing is left to do, and Node takes longer to find that out and to take itself apart.
    process.exit(code);
  })
  .catch((error: unknown) => {
    flush();
    const reason = error instanceof Error ? (error.stack ?? error.message) : String(error);
    writeOutput(2, Buffer.from(`drbdadm: internal error: ${reason}\n`));
    process.exit(42);
  });
