/** Where labs live: the usual one, those with a name beside it, or any folder that the user names. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { LabError } from './lab-error';

export const stateFile = 'lab.json';
/** Longer ones would leave no room for the sockets. */
const NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/;

function stateDirectory(env: NodeJS.ProcessEnv): string {
  const state = env.XDG_STATE_HOME?.startsWith('/')
    ? env.XDG_STATE_HOME
    : path.join(os.homedir(), '.local/state');
  return path.join(state, 'udrbd');
}
/** `$XDG_STATE_HOME/udrbd/lab`, or the place that the standard gives without it. */
export const defaultDirectory = (env: NodeJS.ProcessEnv): string => path.join(stateDirectory(env), 'lab');
const namedDirectory = (env: NodeJS.ProcessEnv): string => path.join(stateDirectory(env), 'labs');

export interface LabChoice {
  readonly lab?: string | undefined;
  readonly dir?: string | undefined;
}
/** The folder that is meant by the command line, or by `UDRBD_LAB`: a name, or a folder. */
export function chosenDirectory({ lab, dir }: LabChoice, env: NodeJS.ProcessEnv): string {
  if (dir !== undefined) return path.resolve(dir);
  const name = lab ?? env.UDRBD_LAB;
  if (name === undefined || name === '') return defaultDirectory(env);
  if (lab === undefined && name.startsWith('/')) return name;
  if (!NAME.test(name))
    throw new LabError(`'${name}' cannot be the name of a lab: up to 32 letters, digits, '.', '_' and '-'.`);
  return path.join(namedDirectory(env), name);
}

/** Undefined for the unnamed lab, and for one in a folder of the user's choice. */
export const labName = (directory: string, env: NodeJS.ProcessEnv): string | undefined =>
  path.dirname(directory) === namedDirectory(env) ? path.basename(directory) : undefined;

/** How messages call the lab in that folder. */
export function labTitle(directory: string, env: NodeJS.ProcessEnv): string {
  if (directory === defaultDirectory(env)) return 'the lab';
  const isNamed = path.dirname(directory) === namedDirectory(env);
  return isNamed ? `the lab '${path.basename(directory)}'` : `the lab in ${directory}`;
}
/** How the user names that lab behind `lab up` and `lab down`. */
export function labWords(directory: string, env: NodeJS.ProcessEnv): string {
  if (directory === defaultDirectory(env)) return '';
  const isNamed = path.dirname(directory) === namedDirectory(env);
  return isNamed ? ` ${path.basename(directory)}` : ` --dir ${directory}`;
}
/** The same for commands that name hosts. */
export const labOption = (directory: string, env: NodeJS.ProcessEnv): string =>
  labWords(directory, env).replace(/^ (?!--)/, ' --lab ');

/** Folders of the labs of this user that have no place of their own. */
export function usualLabs(env: NodeJS.ProcessEnv): readonly string[] {
  const named = namedDirectory(env);
  const names = fs.existsSync(named) ? fs.readdirSync(named).sort() : [];
  return [defaultDirectory(env), ...names.map((name) => path.join(named, name))].filter((directory) =>
    fs.existsSync(path.join(directory, stateFile)),
  );
}

/**
 * Makes a folder and those above it; the value is the topmost that was missing. One after the other: asked for all at once,
 * Node tries for ever in places such as /proc.
 */
export function makeFolders(directory: string): string | undefined {
  const missing: string[] = [];
  for (let folder = directory; !fs.existsSync(folder); folder = path.dirname(folder)) missing.unshift(folder);
  for (const folder of missing) {
    try {
      fs.mkdirSync(folder, { mode: 0o700 });
    } catch (error) {
      // Another lab of this user came up at the same time.
      if (!fs.existsSync(folder)) throw error;
    }
  }
  return missing[0];
}
