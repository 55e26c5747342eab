/** The program: start.cjs drbdadm-resident LAUNCHER DIRECTORY [RUN-DIRECTORY]. It ends with whoever holds its standard input. */
import fs from 'node:fs';
import path from 'node:path';
import * as tools from '../bundles/in-process-tools';
import { fileIdentity } from '../host/file-identity';
import { NotHere } from './not-here';
import { loadBundlesWith } from '../bundles/other-bundles';
import { launcherDirectory } from '../run';
import { Resident } from './resident';

const PATIENCE_MS = 300_000;
/** The daemon starts no other one after an exit status that is not 0. */
const USELESS = 3;

const notHere = (): never => {
  throw new NotHere();
};

function main(): void {
  const [, script, directory = '', runDirectory = path.dirname(directory)] = process.argv;
  const launchers = launcherDirectory(script);
  const bundle = path.join(launchers, '../dist/drbdadm.cjs');
  const first = fileIdentity(bundle);
  const onEnd = (useless = false): never => {
    fs.rmSync(directory, { recursive: true, force: true });
    process.exit(useless ? USELESS : 0);
  };
  loadBundlesWith({ tools: () => tools, more: notHere, programs: notHere });
  const isCurrent = (): boolean => fileIdentity(bundle) === first;
  const resident = new Resident({
    directory,
    runDirectory,
    launchers,
    patience: PATIENCE_MS,
    isCurrent,
    onEnd,
  });
  process.stdin.on('end', () => resident.leaveWhenDone()).resume();
}

main();
