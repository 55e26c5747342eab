/** How back ends are run: in this process when they are our own, as programs otherwise (architecture.md section 2). */
import { type BackEndCall, type ErrorOutput } from '../planning/plan';
import { type TextOutput } from '../text-output';
import { otherPrograms } from '../bundles/other-bundles';
import { wasDaemonStarting } from '../execution/daemon-start';
import { Patience, within } from '../execution/time-limits';

/** What became of a call. */
export interface CallResult {
  /** It has succeeded only in part: what follows is done, and drbdadm fails at its end. */
  readonly isIncomplete?: boolean;
  /** Exit status; 128 and more: killed by a signal; 256: ran out of time with its messages suppressed. */
  readonly code: number;
  /** Standard error, if it was held. */
  readonly errors: string;
  /** Standard output, if it was held. */
  readonly output: string;
  /** It did not finish within its time limit and nothing was suppressed: the program ends. */
  readonly timedOut: boolean;
}

/**
 * The place of a call that runs ahead: it is asked for before it is known whether everything before it succeeds, and does
 * nothing if not.
 */
export interface CallOrder {
  /** Stands for all calls that run ahead together. */
  readonly chain: object;
  /** Calls on lower levels come before. */
  readonly level: number;
  /** Stands for the calls of one entry, which follow each other. */
  readonly entry: object;
  /** Resolves when everything on lower levels has ended: time limits count from then on. Never rejects. */
  readonly before: Promise<unknown>;
  /** A request has gone out. */
  onSent(): void;
  /** Something before it failed, and the call has done nothing; its result is to be ignored. */
  onSkipped(): void;
  /** Has something done when the calls of the same entry have ended, too. */
  atEnd(action: () => void): void;
}

export interface RunSettings {
  readonly errors: ErrorOutput;
  /** Time limit; 0: none. */
  readonly seconds: number;
  /** Keep standard output instead of showing it. */
  readonly holdOutput?: boolean;
  /** Where a back end in this process writes; the program's own streams by default. */
  readonly output?: TextOutput;
  /** Only for our own tools. */
  readonly order?: CallOrder;
}

/** Runs one call. */
export type CallRunner = (call: BackEndCall, settings: RunSettings) => Promise<CallResult>;

/** What an in-process back end is given. Texts are byte strings. */
export interface InProcessIo {
  stdout(text: string): void;
  stderr(text: string): void;
  stdin?(): string;
  readLine?(): string;
  env: NodeJS.ProcessEnv;
  programName: string;
  /** Width of the terminal that shows standard output; undefined if none does. drbdsetup colours what it says there. */
  terminalColumns?: number;
  order?: CallOrder;
}

export type InProcessTool = (words: readonly string[], io: InProcessIo) => Promise<number>;

/** Words of a call as the JavaScript strings that other programs and modules want. */
export function decodeWords(words: readonly string[]): readonly string[] {
  // ASCII is the same in both.
  if (!/[\x80-\xff]/.test(words.join(' '))) return words;
  return words.map((word) => Buffer.from(word, 'latin1').toString('utf8'));
}

/** Our environment with a call's additions. Nobody changes it: without additions it is the one given. */
export function callEnvironment(
  base: NodeJS.ProcessEnv,
  additions: Readonly<Record<string, string | undefined>>,
): NodeJS.ProcessEnv {
  const added = Object.entries(additions);
  if (added.length === 0) return base;
  const environment: NodeJS.ProcessEnv = { ...base };
  for (const [name, value] of added) {
    if (value === undefined) delete environment[name];
    else environment[name] = Buffer.from(value, 'latin1').toString('utf8');
  }
  return environment;
}

/** Runs one of our own tools in this process. */
export async function runInProcess(
  tool: InProcessTool,
  call: BackEndCall,
  settings: RunSettings,
  io: Omit<InProcessIo, 'programName' | 'terminalColumns'> & { columns?(): number | undefined },
): Promise<CallResult> {
  let held = '';
  const shown = settings.output ?? io;
  const stderr = (text: string): void => {
    if (settings.errors === 'shown') shown.stderr(text);
    else if (settings.errors === 'held') held += text;
  };
  const env = callEnvironment(io.env, call.environment);
  let output = '';
  const stdout = (text: string): void => {
    if (settings.holdOutput === true) output += text;
    else shown.stdout(text);
  };
  const { stdin, readLine } = io;
  const world: InProcessIo = { stdout, stderr, env, programName: call.tool };
  if (stdin !== undefined) world.stdin = stdin;
  if (readLine !== undefined) world.readLine = readLine;
  if (settings.order !== undefined) world.order = settings.order;
  const isShown = settings.holdOutput !== true && settings.output === undefined;
  const columns = isShown && call.tool === 'drbdsetup' ? io.columns?.() : undefined;
  if (columns !== undefined) world.terminalColumns = columns;
  const work = tool(decodeWords(call.words), world);
  const began = performance.now();
  let since = Date.now();
  let result = await within(work, settings.seconds, settings.order?.before);
  // The time that a daemon takes to start does not count; that wait has a limit of its own.
  while (
    result === 'expired' &&
    call.tool === 'drbdsetup' &&
    wasDaemonStarting(env, since, performance.now() - began)
  ) {
    since = Date.now();
    result = await within(work, settings.seconds, undefined);
  }
  if (result !== 'expired') return { code: result, errors: held, output, timedOut: false };
  return { code: 256, errors: held, output, timedOut: settings.errors === 'shown' };
}

const PRINTING = /^(status|show|role|cstate|dstate|get-gi|show-gi|cbt-status|cbt-dump|dump-md)$/;
/** drbdmeta's command follows the minor, the format, the device and the index. */
const onlyPrints = ({ tool, words }: BackEndCall): boolean =>
  PRINTING.test(words[tool === 'drbdmeta' ? 4 : 0] ?? '');

/** Runs a program, found through PATH unless `file` has a slash. Its standard output is ours. */
export async function runProgram(
  file: string,
  call: BackEndCall,
  settings: RunSettings,
  io: { readonly stderr: (text: string) => void; readonly env: NodeJS.ProcessEnv },
): Promise<CallResult> {
  const { execa, shellStatus } = otherPrograms();
  const shown = settings.errors === 'shown';
  const running = execa(file, decodeWords(call.words), {
    stdin: 'inherit',
    stdout: settings.holdOutput === true ? 'pipe' : 'inherit',
    stderr: shown ? 'inherit' : settings.errors === 'held' ? 'pipe' : 'ignore',
    env: callEnvironment(io.env, call.environment),
    extendEnv: false,
    reject: false,
    stripFinalNewline: false,
    encoding: 'latin1',
  });
  const patience = new Patience(running.nodeChildProcess, settings.seconds);
  const result = await running;
  patience.end();
  const errors = typeof result.stderr === 'string' ? result.stderr : '';
  const output = typeof result.stdout === 'string' ? result.stdout : '';
  const ended = { errors, output, timedOut: false };
  if (patience.ranOut) return { ...ended, code: 256, timedOut: shown };
  if (result.exitCode !== undefined) return { ...ended, code: result.exitCode };
  if (result.signal !== undefined && call.tool === '/bin/sh') {
    io.stderr(`The handler was ended by ${result.signal}\n`);
    return { ...ended, code: shellStatus({ signal: result.signal }) };
  }
  // As in `drbdadm status | head`: the reader has what it wanted.
  if (result.signal === 'SIGPIPE' && onlyPrints(call)) return { ...ended, code: 0 };
  if (result.signal !== undefined) return { ...ended, code: shellStatus({ signal: result.signal }) };
  if (shown) io.stderr('Can not exec\n');
  return { ...ended, code: 20 };
}
