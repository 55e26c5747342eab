/** `drbdadm why` in the test's process. Tests that wait for its text would otherwise start dozens of programs. */
import { findLiveCommand } from '../../src/drbdadm/command-line/own-command-table';
import { runLiveCommand } from '../../src/drbdadm/own-commands/status-commands';
import { runDrbdmeta } from '../../src/drbdmeta/run';
import { runDrbdsetup } from '../../src/drbdsetup/run';
import { type Host, type LabDriver, untilMatches } from './lab-driver';

async function why(env: NodeJS.ProcessEnv, resource: string): Promise<string> {
  const command = findLiveCommand(['why', resource]);
  if (command === undefined) throw new Error('drbdadm has no command why');
  let bytes = '';
  const collect = (more: string): void => void (bytes += more);
  const io = { env, programName: 'drbdadm', stdout: collect, stderr: collect, columns: () => undefined };
  await runLiveCommand(command, { ...io, drbdsetup: runDrbdsetup, drbdmeta: runDrbdmeta });
  return Buffer.from(bytes, 'latin1').toString().replaceAll(/\s+/g, ' ');
}

/** Waits until it says that on the host, whatever its line breaks. */
export const untilWhySays = (lab: LabDriver, host: Host, resource: string, wanted: RegExp): Promise<void> =>
  untilMatches(wanted, () => why(lab.env(host), resource));
