/**
 * The settings that a reload gives to the next worker. They travel on its command line, which the daemons of all releases
 * pass on, also to the trial start.
 */
import { ControlError } from '../../program/control-error';
import { readMetricsPlace } from '../../metrics/metrics-place';
import { readNetworkSettings } from '../nbd/network-settings';
import { NOT_ON_TRIAL } from './trial-start';

type Settings = Readonly<Record<string, string | undefined>>;

/** What one of our processes tells the next. */
const NO_SETTING = /^UDRBD_(RUN_DIR|INHERITANCE|SUPERVISED|SUPERVISOR|STARTED_BY)$/;
/** Running resources depend on these. */
const FIXED = ['UDRBD_VOTES_DIR', 'UDRBD_BLOCK_DEVICES', 'UDRBD_DEVICE_DIR'];

const settingsIn = (env: NodeJS.ProcessEnv): Settings =>
  Object.fromEntries(
    Object.entries(env).filter(([name]) => name.startsWith('UDRBD_') && !NO_SETTING.test(name)),
  );

/** The words that hand those of `env` on. Throws ControlError for a wrong value that the trial start would not see. */
export function settingsWords(env: NodeJS.ProcessEnv): readonly string[] {
  readMetricsPlace(env);
  readNetworkSettings(env);
  return ['--settings', JSON.stringify(settingsIn(env))];
}

/** Those that `settingsWords` has put into a command. */
export const settingsOf = (command: readonly string[]): Settings =>
  command.includes('--settings') ? JSON.parse(command[command.indexOf('--settings') + 1] ?? '{}') : {};

/** Replaces those of `env`. Throws ControlError. */
export function applySettings(text: string, env: NodeJS.ProcessEnv, isTrial: boolean): void {
  const wanted = JSON.parse(text) as Settings;
  const fixed = FIXED.find((name) => (wanted[name] ?? '') !== (env[name] ?? ''));
  if (fixed !== undefined)
    throw new ControlError(
      'not-permitted',
      `a reload cannot change ${fixed}. Take all resources down, then restart the daemon`,
    );
  for (const name of Object.keys(settingsIn(env))) delete env[name];
  for (const [name, value] of Object.entries(wanted))
    if (!isTrial || !NOT_ON_TRIAL.includes(name)) env[name] = value;
}
