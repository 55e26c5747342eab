/** `status --short`: one line a resource; `status --watch`: status again and again, on one screen. */
import { ControlError } from '../../program/control-error';
import { type runDrbdsetup } from '../../drbdsetup/run';
import { HostQuestions, type LocalHost } from '../why/ask-host';
import { rowsOf, sorted, tableOf } from './overview';
import { Screen } from './screen';

export interface StatusWorld {
  readonly env: NodeJS.ProcessEnv;
  readonly host: string;
  readonly load: NonNullable<LocalHost['load']>;
  /** Undefined where it goes to no terminal. */
  readonly columns: number | undefined;
  readonly short: boolean;
  readonly watch: boolean;
  readonly drbdsetup: typeof runDrbdsetup;
  stdout(text: string): void;
  stderr(text: string): void;
}

const LOOK = 1000;
const PLAIN_COLUMNS = 1000;

/** Sorted by name: the order of lines means nothing to a script, and stays. */
async function shortText(
  names: readonly string[],
  { env, host, load, columns }: StatusWorld,
): Promise<string> {
  const questions = new HostQuestions({ name: host, env, load });
  const states = await questions.states(names).finally(() => questions.close());
  const missing = names.find((name) => !states.some((state) => state.resource?.name === name));
  if (missing !== undefined) throw new ControlError('refused', `${missing} does not run on this host`);
  const rows = sorted(rowsOf(states), 'name');
  const table = tableOf(rows, columns ?? PLAIN_COLUMNS, false);
  return [table.head, ...rows.map((row) => table.line(row))].map((line) => `${line}\n`).join('');
}

async function longText(
  names: readonly string[],
  { env, columns = 80, drbdsetup }: StatusWorld,
): Promise<string> {
  let text = '';
  const say = (more: string): void => {
    text += Buffer.from(more, 'latin1').toString('utf8');
  };
  const io = { stdout: say, stderr: say, env, programName: 'drbdsetup', terminalColumns: columns };
  for (const name of names.length === 0 ? [undefined] : names)
    await drbdsetup(name === undefined ? ['status'] : ['status', name], io);
  return text;
}

async function watch(text: () => Promise<string>): Promise<number> {
  const screen = new Screen(process.stdin, process.stdout);
  let lines: readonly string[] = [];
  let ended = false;
  let wake: () => void = () => undefined;
  const draw = (): void => screen.draw(lines.slice(0, screen.rows));
  screen.open((key) => {
    ended = key.text === 'q' || key.name === 'escape' || (key.ctrl && key.name === 'c');
    if (ended) wake();
  }, draw);
  while (!ended) {
    lines = (await text()).split('\n');
    draw();
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, LOOK);
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
  screen.suspend();
  return 0;
}

export async function runStatus(names: readonly string[], world: StatusWorld): Promise<number> {
  const text = (): Promise<string> => (world.short ? shortText(names, world) : longText(names, world));
  if (world.watch && world.columns === undefined) {
    world.stderr(
      "drbdadm status --watch needs a terminal; programs can follow changes with 'drbdsetup events2'\n",
    );
    return 1;
  }
  try {
    if (world.watch) return await watch(text);
    world.stdout(await text());
    return 0;
  } catch (error) {
    if (!(error instanceof ControlError)) throw error;
    world.stderr(`drbdadm status: ${error.message}\n`);
    return 1;
  }
}
