/** What drbdsetup and drbdadm do and say on a host, in this process: starting programs takes longer than most of what they do. */
import { STARTS_ONLY } from '../control/channel/start-daemon';
import { runDrbdadm } from '../drbdadm/run';
import { sharedConnections } from '../drbdsetup/connections';
import { runDrbdsetup } from '../drbdsetup/run';
import { type Lab } from './lab';
import { hostEnvironment, type LabHost, programDirectory } from './lab-host';
import { type Answer, unlessEnding } from './run-on-host';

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
