/** What `up` has to know of resources that the daemon has brought back by itself (host-files/brought-back.ts). */
import fs from 'node:fs';
import { type Config } from '../../config/model';
import { broughtBack, forgetBroughtBack } from '../../host-files/brought-back';
import { runDirectoryPath, SUPERVISOR_SOCKET } from '../../host-files/run-directory';
import { ownTool } from '../back-ends/own-tools';
import { type CommandLine } from '../command-line/command-line';
import { type Plan } from '../planning/plan';
import { type DrbdadmIo } from '../run';
import { furtherWorkers } from '../../host-files/worker-files';

/** A worker that has just been killed may not have been missed yet: the list is complete when one answers. */
async function untilAnswered(io: DrbdadmIo, seconds: number): Promise<void> {
  const quiet = { stdout: () => undefined, stderr: () => undefined, env: io.env, programName: 'drbdsetup' };
  const asked = ownTool(
    'drbdsetup',
    io.env.PATH,
    io.ownDirectory,
  )?.(['show', ...(furtherWorkers(runDirectoryPath(io.env)).length > 0 ? [] : ['no resource'])], quiet);
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise(
    (resolve) => (timer = seconds > 0 ? setTimeout(resolve, seconds * 1000) : undefined),
  );
  await Promise.race([asked, late]);
  clearTimeout(timer);
}

export async function broughtBackOnHost(
  line: CommandLine,
  { global }: Config,
  io: DrbdadmIo,
): Promise<readonly string[]> {
  const directory = runDirectoryPath(io.env);
  if (!fs.existsSync(`${directory}/${SUPERVISOR_SOCKET}`)) return [];
  if (!line.dryRun) await untilAnswered(io, global.cmdTimeoutShort);
  return broughtBack(directory);
}

export function noteBroughtUp(runDirectory: string, { groups }: Plan): void {
  const names = new Set(broughtBack(runDirectory));
  for (const { resource = '' } of groups) if (names.has(resource)) forgetBroughtBack(runDirectory, resource);
}
