/** The programs that the resident stands in for, and which of their commands want a process of their own. */
import fs from 'node:fs';
import tty from 'node:tty';
import { readTypedLine } from '../../program/terminal';
import { runDrbdmeta, runDrbdsetup } from '../bundles/in-process-tools';
import { findLiveCommand } from '../command-line/own-command-table';
import { NotHere } from './not-here';
import { runDrbdadm } from '../run';
import { type Answer } from './answer';
import { pointToWhy } from '../why/point-to-why';
import { type Caller, INPUT, OUTPUT, waits } from './caller';

const { O_NOCTTY, O_NONBLOCK, O_RDONLY, O_WRONLY } = fs.constants;
const DEFAULT_COLUMNS = 80;

/** A command for which this is too small a world: it reads files of its own process. */
const OWN_FILES = /^(?:-[a-zA-Z]|--[a-z-]+=)?(?:-|\/dev\/stdin|\/dev\/fd\/.*|\/proc\/.*)$/;
/** They wait for as long as it takes. */
const WAITING = /^(?:events2?|wait-.*)$/;
/** Pacemaker's agent asks this in each of its actions. */
const isStateQuery = ([command, option, ...names]: readonly string[]): boolean =>
  command === 'events2' && option === '--now' && !names.some((name) => name.startsWith('-'));
/** They read or write more than text. */
const DUMPS = ['dump-md', 'dump-superblock', 'restore-md'];

/** A line typed at the launcher's terminal, without its newline. */
function readLine(pid: number, answerPath: string): string {
  const fd = fs.openSync(`/proc/${pid}/fd/${INPUT}`, O_RDONLY | O_NOCTTY | O_NONBLOCK);
  try {
    return readTypedLine(fd, () => waits(pid, answerPath));
  } finally {
    fs.closeSync(fd);
  }
}

/** Width of the launcher's terminal. */
function columnsOf(pid: number): number {
  const stream = new tty.WriteStream(
    fs.openSync(`/proc/${pid}/fd/${OUTPUT}`, O_WRONLY | O_NOCTTY | O_NONBLOCK),
  );
  const { columns } = stream;
  stream.destroy();
  return columns || DEFAULT_COLUMNS;
}

/** Runs the caller's command. Throws NotHere, and has done nothing then. */
export async function runProgram(
  program: string,
  programName: string,
  caller: Caller,
  answer: Answer,
  { launchers, answerPath }: { readonly launchers: string; readonly answerPath: string },
): Promise<number> {
  const { words, env, typed, shown } = caller;
  const ask = (): string => {
    answer.flush();
    return readLine(caller.pid, answerPath);
  };
  const io = {
    stdout: (text: string): void => answer.say('stdout', text),
    stderr: (text: string): void => answer.say('stderr', text),
    env,
    programName,
    ...(typed ? { readLine: ask } : {}),
  };
  switch (program) {
    case 'drbdadm': {
      if ([...words, env.UDRBD_CONFIG ?? ''].some((word) => OWN_FILES.test(word))) throw new NotHere();
      if (findLiveCommand(words) !== undefined) throw new NotHere();
      const beforeRunning = (ownProcess: boolean): void => {
        if (ownProcess) throw new NotHere();
        answer.begin();
      };
      const columns = (): number | undefined => (shown ? columnsOf(caller.pid) : undefined);
      const world = {
        terminal: typed && shown,
        columns,
        ownDirectory: launchers,
        excerpts: true,
        beforeRunning,
      };
      let status = '';
      const stdout = (text: string): void => {
        status += text;
        io.stdout(text);
      };
      const isShown = words.includes('status') && shown && caller.told;
      const code = await runDrbdadm(words, { ...io, ...world, stdout: isShown ? stdout : io.stdout });
      if (isShown) io.stderr(pointToWhy(status));
      return code;
    }
    case 'drbdsetup':
      // A query changes nothing, so the launcher can repeat it if this process ends meanwhile.
      if (!isStateQuery(words)) {
        if (words.some((word) => WAITING.test(word))) throw new NotHere();
        answer.begin();
      }
      return await runDrbdsetup(words, shown ? { ...io, terminalColumns: columnsOf(caller.pid) } : io);
    case 'drbdmeta':
      if (words.some((word) => DUMPS.includes(word))) throw new NotHere();
      answer.begin();
      return await runDrbdmeta(words, { ...io, stdoutIsTerminal: shown });
    default:
      throw new NotHere();
  }
}
