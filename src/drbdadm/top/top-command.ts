/** `drbdadm top`: a live overview in a terminal, of this host or of all hosts of a lab. */
import { runDirectoryPath } from '../../host-files/run-directory';
import { ControlError } from '../../program/control-error';
import { runNow } from '../../program/run-to-end';
import { HostQuestions, type LocalHost } from '../why/ask-host';
import { explainRunning } from '../why/why-command';
import { type WatchedHost } from './lab-hosts';
import { rowsOf } from './overview';
import { Screen } from './screen';
import { type HostView, Top } from './top';

/** Milliseconds between two looks; more where a look takes long, so that it never is a load. */
const LOOK = 1000;
const SHARE = 10;

class Watcher {
  private readonly questions: HostQuestions;

  constructor(readonly host: LocalHost) {
    this.questions = new HostQuestions(host);
  }

  async look(): Promise<HostView> {
    const { name } = this.host;
    try {
      const rows = rowsOf(await this.questions.states());
      return this.questions.hasDaemon
        ? { host: name, rows }
        : { host: name, rows, problem: 'no daemon runs' };
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      return { host: name, rows: [], problem: error.message };
    }
  }
  close(): void {
    this.questions.close();
  }
}

function runThere(host: WatchedHost, command: string, screen: Screen): void {
  screen.suspend();
  process.stdout.write(`$ ${command}\n`);
  runNow(['/bin/sh', '-c', `${command}\nprintf '\\nEnter: go back '\nread -r _`], {
    stdio: 'inherit',
    env: host.env,
  });
  screen.resume();
}

/** Until somebody ends it. */
export async function runTop(hosts: readonly LocalHost[], hasColors: boolean): Promise<number> {
  const screen = new Screen(process.stdin, process.stdout);
  const top = new Top(hasColors);
  const watchers = hosts.map((host) => new Watcher(host));
  const draw = (): void => screen.draw(top.lines(screen.columns, screen.rows));
  let wake: () => void = () => undefined;
  let ended = false;
  const onKey = (key: Parameters<Top['press']>[0]): void => {
    const wish = top.press(key, screen.rows);
    if (wish?.kind === 'quit') ended = true;
    if (wish?.kind === 'run') {
      const host = hosts.find(({ name }) => name === wish.host);
      if (host !== undefined) runThere(host, wish.command, screen);
    }
    draw();
    if (wish !== undefined || top.detail !== undefined) wake();
  };
  screen.open(onKey, draw);
  while (!ended) {
    const began = performance.now();
    top.update(await Promise.all(watchers.map((watcher) => watcher.look())));
    const { detail } = top;
    const host = hosts.find(({ name }) => name === detail?.host);
    if (detail !== undefined && host !== undefined)
      top.explain(await explainRunning(host, detail.resource.name, screen.columns));
    draw();
    const pause = Math.max(LOOK, SHARE * (performance.now() - began));
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, pause);
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
      if (ended) wake();
    });
  }
  for (const watcher of watchers) watcher.close();
  screen.suspend();
  return 0;
}

export const ownHost = (name: string, env: NodeJS.ProcessEnv): WatchedHost => ({
  name,
  env: { ...env, UDRBD_RUN_DIR: runDirectoryPath(env) },
});
