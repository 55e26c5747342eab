/** The hosts of a lab, for the commands that look at all of them. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';

export interface WatchedHost {
  readonly name: string;
  /** What a command on that host finds in its environment. */
  readonly env: NodeJS.ProcessEnv;
}

/** The folder of a lab that is named as for `udrbd lab`: by its name or folder, by UDRBD_LAB, or not at all. */
export function labDirectory(word: string | undefined, env: NodeJS.ProcessEnv): string {
  const state = env.XDG_STATE_HOME?.startsWith('/')
    ? env.XDG_STATE_HOME
    : path.join(os.homedir(), '.local/state');
  const name = word ?? env.UDRBD_LAB;
  if (name === undefined || name === '') return path.join(state, 'udrbd/lab');
  const named = path.join(state, 'udrbd/labs', name);
  return name.includes('/') || !fs.existsSync(named) ? path.resolve(name) : named;
}

/** The hosts of the lab in that directory; undefined if there is none. */
export function labHosts(directory: string, env: NodeJS.ProcessEnv): readonly WatchedHost[] | undefined {
  const file = path.join(directory, 'lab.json');
  if (!fs.existsSync(file)) return undefined;
  const lab: unknown = JSON.parse(fs.readFileSync(file, 'utf8'));
  const { hosts, configFile } = Object.assign({ hosts: [] as unknown[], configFile: '' }, lab);
  return hosts.flatMap((host) => {
    if (typeof host !== 'object' || host === null || !('name' in host) || !('runDirectory' in host))
      return [];
    const name = String(host.name);
    const own = {
      UDRBD_RUN_DIR: String(host.runDirectory),
      __DRBD_NODE__: name,
      UDRBD_CONFIG: 'configFile' in host ? String(host.configFile) : configFile,
    };
    return [{ name, env: { ...env, ...own } }];
  });
}
