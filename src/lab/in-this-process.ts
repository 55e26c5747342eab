/** What drbdsetup and drbdadm do and say on a host, in this process: starting programs takes longer than most of what they do. */
import { ControlError } from '../program/control-error';
import { STARTS_ONLY } from '../channel/start-daemon';
import { type ResourceSnapshot } from '../contract/snapshot';
import { runDrbdadm } from '../drbdadm/run';
import { sharedConnections } from '../drbdsetup/connections';
import { sortedForDisplay } from '../drbdsetup/display-order';
import { runDrbdsetup } from '../drbdsetup/run';
import { hostState } from './daemons';
import { type Lab } from './lab';
import { hostEnvironment, type LabHost, programDirectory } from './lab-host';
import { type Answer, unlessEnding } from './run-on-host';

/** Milliseconds. */
const DUMP_PATIENCE = 120_000;

type Streams = Record<'stdout' | 'stderr', (text: string) => void>;

async function collected(run: (streams: Streams) => Promise<number>): Promise<Answer> {
  const said = { stdout: '', stderr: '' };
  const exitCode = await run({
    stdout: (text) => (said.stdout += text),
    stderr: (text) => (said.stderr += text),
  });
  const text = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('utf8');
  return { exitCode, stdout: text(said.stdout), stderr: text(said.stderr) };
}

export function askDaemon(lab: Lab, host: LabHost, ...words: readonly string[]): Promise<Answer> {
  const env = hostEnvironment(host, lab.configFile);
  const io = { env, programName: 'drbdsetup', connections: sharedConnections(env) };
  return collected((streams) => runDrbdsetup(words, { ...io, ...streams }));
}

/** Undefined if the host cannot be asked: it is not up, or goes down in this moment. */
export async function resourcesOn(lab: Lab, host: LabHost): Promise<readonly ResourceSnapshot[] | undefined> {
  if (hostState(host) !== 'up') return undefined;
  try {
    const connection = await sharedConnections(hostEnvironment(host, lab.configFile)).connect(false);
    return connection && sortedForDisplay(await connection.dump(undefined, DUMP_PATIENCE));
  } catch (error) {
    if (error instanceof ControlError) return undefined;
    throw error;
  }
}

/** One at a time: what they remember belongs to the process. */
let last: Promise<unknown> = Promise.resolve();

export function drbdadm(lab: Lab, host: LabHost, ...words: readonly string[]): Promise<Answer> {
  const io = {
    env: hostEnvironment(host, lab.configFile),
    programName: 'drbdadm',
    terminal: false,
    ownDirectory: programDirectory(),
  };
  const run = last.then(() =>
    unlessEnding(() => collected((streams) => runDrbdadm(words, { ...io, ...streams }))),
  );
  last = run.catch(() => undefined);
  return run;
}

/** The daemon of each host, all at once. */
export async function startDaemons(lab: Lab): Promise<void> {
  const start = (host: LabHost): Promise<unknown> =>
    sharedConnections({ ...hostEnvironment(host, lab.configFile), ...STARTS_ONLY }).connect(true);
  await unlessEnding(() => Promise.all(lab.hosts.map(start)));
}
