/** Signals that whoever called this program had it ignore: nohup(1), or a script that runs it in the background. */
import os from 'node:os';

const ENDING = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const;
type Ending = (typeof ENDING)[number];

const nothing = (): void => undefined;

/** Ignores again what Node forgot when it started; bin/ignored-signals.sh knows it. Programs that this one starts do not. */
export function ignoreAgain(): void {
  const { UDRBD_IGNORED_SIGNALS: told } = process.env;
  if (told === undefined) return;
  delete process.env.UDRBD_IGNORED_SIGNALS;
  for (const name of ENDING)
    if ((Number(told) & (1 << (os.constants.signals[name] - 1))) !== 0) process.on(name, nothing);
}

export const isIgnored = (name: Ending): boolean => process.listeners(name).includes(nothing);
